// @ts-check
// A guest's serial console (xterm.js) and its screen (noVNC). Both are only loaded when they are opened.

const RETRY_MS = 3000;
const LEAVE = "Shift-Esc gives the keyboard back to the page.";

const area = /** @type {HTMLElement} */ (document.getElementById("console"));
const state = /** @type {HTMLElement} */ (document.getElementById("console-state"));
const ctrlAltDel = /** @type {HTMLButtonElement} */ (document.getElementById("ctrl-alt-del"));
const buttons = [.../** @type {NodeListOf<HTMLButtonElement>} */ (document.querySelectorAll("[data-console]"))];

/** @param {string} path */
const asset = (path) => new URL(`../${path}`, import.meta.url).href;

/** Ends the console that is open. */
let current = new AbortController();

/**
 * Opens a WebSocket, and a new one whenever it has closed: the VM may have moved, or been started.
 * @param {string} kind
 * @param {AbortSignal} signal
 * @param {(socket: WebSocket) => void} attach
 * @param {boolean} retries whether to try again by itself
 */
function connect(kind, signal, attach, retries) {
  if (signal.aborted) return;
  const socket = new WebSocket(`${location.origin.replace("http", "ws")}${location.pathname}/${kind}`);
  socket.binaryType = "arraybuffer";
  signal.addEventListener("abort", () => socket.close());
  socket.addEventListener("close", ({ reason }) => {
    if (signal.aborted) return;
    state.textContent = `${reason || "The connection has ended"}. ${retries ? "Trying again…" : "Press Enter in the console to connect again."}`;
    if (retries) setTimeout(() => connect(kind, signal, attach, retries), RETRY_MS);
  });
  attach(socket);
}

/** @typedef {(module: {exports: any}, exports: any, require: (path: string) => any) => void} CommonJs */

/** The class Terminal, of Debian 12's xterm.js 3 or of a later one. */
async function loadXterm() {
  /** @type {Record<string, CommonJs>} */
  const modules = (await import(asset("xterm/modules.js"))).default;
  /** @type {Record<string, {exports: any}>} */
  const loaded = {};
  /** @type {(from: string, path: string) => any} */
  const require = (from, path) => {
    const name = `${new URL(path, `file:///${from}`).pathname.slice(1)}.js`;
    if (!loaded[name]) {
      loaded[name] = { exports: {} };
      modules[name](loaded[name], loaded[name].exports, (next) => require(name, next));
    }
    return loaded[name].exports;
  };
  const style = Object.assign(document.createElement("link"), { rel: "stylesheet", href: asset("xterm/xterm.css") });
  await new Promise((resolve) => document.head.append(Object.assign(style, { onload: resolve, onerror: resolve })));
  // xterm.js adds style elements, and has no option for the nonce that the content security policy asks of them.
  const nonce = /** @type {HTMLElement} */ (document.querySelector("script[nonce]")).nonce;
  const create = document.createElement.bind(document);
  document.createElement = (/** @type {string} */ tag) => Object.assign(create(tag), tag === "style" ? { nonce } : {});
  const exported = require("", "./xterm");
  return exported.Terminal ?? exported;
}

/** @type {Promise<any> | undefined} */
let xterm;

/** @param {AbortSignal} signal */
async function openSerial(signal) {
  const Terminal = await (xterm ??= loadXterm());
  if (signal.aborted) return;
  const terminal = new Terminal({ cols: 80, rows: 24, fontSize: 14, fontFamily: "monospace", rendererType: "dom", screenReaderMode: true });
  terminal.open(area);
  signal.addEventListener("abort", () => terminal.dispose());
  /** @type {WebSocket} */
  let socket;
  const attach = (/** @type {WebSocket} */ opened) => {
    const decoder = new TextDecoder();
    socket = opened;
    socket.addEventListener("open", () => (state.textContent = LEAVE));
    socket.addEventListener("message", ({ data }) => terminal.write(decoder.decode(data, { stream: true })));
  };
  // The command at the other end follows the VM by itself. It ends for a reason that it has printed, or on request.
  const open = () => connect("serial", signal, attach, false);
  const send = (/** @type {string} */ keys) => {
    if (socket.readyState === WebSocket.OPEN) socket.send(keys);
    else if (socket.readyState === WebSocket.CLOSED && keys === "\r") open();
  };
  if (terminal.onData) terminal.onData(send);
  else terminal.on("data", send);
  open();
  terminal.focus();
}

/** @param {AbortSignal} signal */
async function openScreen(signal) {
  const RFB = (await import(asset("novnc/core/rfb.js"))).default;
  let isFirst = true;
  const attach = (/** @type {WebSocket} */ socket) => {
    const screen = new RFB(area, socket);
    screen.scaleViewport = true;
    screen.addEventListener("credentialsrequired", () => screen.sendCredentials({ password: prompt("The password of this screen") ?? "" }));
    screen.addEventListener("connect", () => {
      state.textContent = `Connected. ${LEAVE}`;
      if (isFirst || document.activeElement === document.body) screen.focus();
      isFirst = false;
    });
    ctrlAltDel.onclick = () => screen.sendCtrlAltDel();
  };
  connect("screen", signal, attach, true);
}

for (const button of buttons) {
  button.addEventListener("click", () => {
    const kind = button.getAttribute("aria-pressed") === "true" ? "" : (button.dataset.console ?? "");
    current.abort();
    current = new AbortController();
    for (const other of buttons) other.setAttribute("aria-pressed", String(other.dataset.console === kind));
    area.className = kind;
    ctrlAltDel.hidden = kind !== "screen";
    state.textContent = kind && "Connecting…";
    if (kind) (kind === "serial" ? openSerial : openScreen)(current.signal).catch((error) => (state.textContent = String(error)));
  });
}

// A console takes every key, Tab included.
area.addEventListener(
  "keydown",
  (event) => {
    if (event.key !== "Escape" || !event.shiftKey) return;
    event.preventDefault();
    event.stopPropagation();
    buttons.find((button) => button.getAttribute("aria-pressed") === "true")?.focus();
  },
  { capture: true },
);

// The run that has added a VM links to its console.
const wanted = buttons.find((button) => `#${button.dataset.console}` === location.hash);
wanted?.click();
wanted?.closest("section")?.scrollIntoView();
