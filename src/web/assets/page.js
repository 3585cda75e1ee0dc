// @ts-check
// Keeps the page up to date, and shows forms, previews and runs in a dialog. All HTML comes from the server, which escapes it.

// A node's own page shares its processors with the guests.
const INTERVAL_MS = document.getElementById("user") ? 2000 : 500;
const TIMEOUT_MS = 10000;

const dialog = /** @type {HTMLDialogElement} */ (document.querySelector("dialog"));
const offline = /** @type {HTMLElement} */ (document.getElementById("offline"));

/** Changes with each new content of the dialog, so that a late answer for an earlier one is dropped. */
let dialogNumber = 0;

/**
 * Makes `shown` equal to `wanted` in place, so that focus, selection, scrolling and open details are kept.
 * @param {Node} shown
 * @param {Node} wanted
 */
function morph(shown, wanted) {
  if (shown.isEqualNode(wanted)) return;
  if (!(shown instanceof Element && wanted instanceof Element) || shown.tagName !== wanted.tagName) {
    shown.parentNode?.replaceChild(wanted, shown);
    return;
  }
  for (const name of shown.getAttributeNames()) {
    if (name !== "open" && !wanted.hasAttribute(name)) shown.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) shown.setAttribute(name, value);
  const [old, children] = [[...shown.childNodes], [...wanted.childNodes]];
  children.forEach((child, index) => (index < old.length ? morph(old[index], child) : shown.append(child)));
  old.slice(children.length).forEach((child) => child.remove());
}

/** @param {string} html */
const parse = (html) => new DOMParser().parseFromString(html, "text/html");

/** @param {number} milliseconds */
const sleep = (milliseconds) => new Promise((resolve) => setTimeout(resolve, milliseconds));

/** @param {string} address */
async function load(address) {
  const response = await fetch(address, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  // The login has ended.
  if (response.redirected) location.assign(response.url);
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  return parse(text);
}

async function keepUpToDate() {
  let updated = new Date();
  for (;;) {
    await sleep(INTERVAL_MS);
    try {
      const page = await load(location.pathname + location.search);
      for (const part of document.querySelectorAll("[data-live]")) morph(part, page.getElementById(part.id) ?? part);
      document.title = page.title;
      offline.hidden = true;
      updated = new Date();
    } catch (error) {
      const why = error instanceof Error && error.name === "Error" ? error.message : "hapair web does not answer.";
      const text = `${why} This page is from ${updated.toLocaleString()}, and may no longer be true.`;
      if (offline.textContent !== text) offline.textContent = text;
      offline.hidden = false;
      document.title = "No connection to hapair web";
    }
  }
}

/**
 * @param {string} tag
 * @param {Record<string, string>} properties
 * @param {Node[]} children
 */
function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

function closeButton() {
  const button = element("button", { type: "button", textContent: "Close" });
  button.dataset.close = "";
  return element("div", { className: "actions end" }, button);
}

/** @param {Node[]} content */
function show(...content) {
  dialog.replaceChildren(...content);
  if (!dialog.open) dialog.showModal();
  // Never the button that runs something: an Enter too many must not skip the preview.
  /** @type {HTMLElement | null} */ (dialog.querySelector("input:not([type=hidden])") ?? dialog.querySelector(".log, [data-close]"))?.focus();
  return ++dialogNumber;
}

/** @param {string} text */
const showText = (text) => show(element("p", { id: "dialog-title", textContent: text }), closeButton());

/** @param {string} address */
async function followRun(address) {
  const fetchRun = async () => /** @type {HTMLElement} */ ((await load(address)).getElementById("run"));
  const shown = await fetchRun();
  const number = show(shown, closeButton());
  while (dialog.open && number === dialogNumber && shown.querySelector("progress")) {
    await sleep(INTERVAL_MS);
    morph(shown, await fetchRun().catch(() => shown));
  }
}

document.addEventListener("submit", async (event) => {
  event.preventDefault();
  const form = /** @type {HTMLFormElement} */ (event.target);
  const address = event.submitter?.getAttribute("formaction") ?? form.getAttribute("action") ?? "";
  const body = new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, String(value)]));
  const number = showText("Asking the nodes…");
  try {
    const response = await fetch(address, { method: "POST", body });
    const text = await response.text();
    if (!dialog.open || number !== dialogNumber) return;
    if (response.status === 201) await followRun(text);
    else if (response.status === 202) location.assign(text);
    else if (response.ok) show(...parse(text).body.childNodes);
    else showText(text);
  } catch {
    showText("hapair web does not answer. If you have just started something, the history tells whether it ran.");
  }
});

/**
 * Not with `fetch`, which tells no progress. Closing the dialog gives it up.
 * @param {File} file
 */
function upload(file) {
  const [request, bar] = [new XMLHttpRequest(), /** @type {HTMLProgressElement} */ (element("progress", { ariaLabel: "Progress" }))];
  show(element("p", { id: "dialog-title", textContent: `Sending ${file.name}… Closing this cancels it.` }), bar, closeButton());
  dialog.addEventListener("close", () => request.abort(), { once: true });
  request.upload.onprogress = ({ loaded, total }) => (bar.value = loaded / total);
  request.onload = () => (request.status === 201 ? dialog.close() : showText(request.responseText));
  request.onerror = () => showText("The connection has broken; nothing was kept.");
  request.open("PUT", `/api/uploads/${file.name.replace(/[^\w.+-]+/g, "_")}`);
  request.send(file);
}

document.addEventListener("change", ({ target }) => {
  if (!(target instanceof HTMLInputElement && target.files?.length)) return;
  upload(target.files[0]);
  target.value = "";
});

document.addEventListener("click", async ({ target }) => {
  if (!(target instanceof HTMLElement && target.dataset.delete)) return;
  const response = await fetch(`/api/uploads/${target.dataset.delete}`, { method: "DELETE" });
  if (!response.ok) showText(await response.text());
});

dialog.addEventListener("click", (event) => {
  if (event.target instanceof Element && event.target.closest("[data-close]")) dialog.close();
});

for (const link of document.querySelectorAll("nav a")) {
  if (link.getAttribute("href") === location.pathname) link.setAttribute("aria-current", "page");
}

if (offline) keepUpToDate();
