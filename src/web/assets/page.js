// @ts-check
// Keeps the page up to date, and shows forms, previews and runs in a dialog. All HTML comes from the server, which escapes it.

// A node's own page shares its processors with the guests.
const INTERVAL_MS = document.getElementById("user") ? 1000 : 500;
const TIMEOUT_MS = 10000;

const dialog = /** @type {HTMLDialogElement} */ (document.querySelector("dialog"));
const offline = /** @type {HTMLElement} */ (document.getElementById("offline"));

/** Changes with each new content of the dialog, so that a late answer for an earlier one is dropped. */
let dialogNumber = 0;

/**
 * The form that a preview came from, with all that was typed into it.
 * @type {Node[]}
 */
let previousDialog = [];

const FIELDS = "input:not([type=hidden]), select";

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
  if (response.redirected) location.assign(`${response.url}#${location.pathname}${location.search}`);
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
  /** @type {HTMLElement | null} */ (dialog.querySelector(FIELDS) ?? dialog.querySelector("#summary, .log, [data-close]"))?.focus();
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
  if (dialog.open && number === dialogNumber) document.getElementById("next-page")?.click();
}

/**
 * The values of a form, and those in the address of its button. A field that still has the pair's current value is left out.
 * @param {HTMLFormElement} form
 * @param {HTMLElement | null} button
 * @param {string} query
 */
function valuesOf(form, button, query) {
  const values = new URLSearchParams(query);
  for (const [name, value] of new FormData(form, button)) {
    if (form.querySelector(`[name="${name}"]`)?.getAttribute("data-current") === value) continue;
    values.set(name, [...values.getAll(name), value].join(","));
  }
  return values;
}

/**
 * Shows each line `FIELD: MESSAGE` beside its field, and all other lines above the form's buttons.
 * @param {HTMLFormElement} form
 * @param {string} text
 */
function showErrors(form, text) {
  const others = text.split("\n").filter((line) => {
    const [, name, message] = /^([a-z0-9-]+): (.*)/.exec(line) ?? [];
    const field = form.querySelector(`[name="${name}"]:is(${FIELDS}), [data-for~="${name}"]`);
    field?.setAttribute("aria-invalid", "true");
    field?.after(element("span", { className: "error", role: "alert", textContent: message }));
    field?.closest("details")?.setAttribute("open", "");
    return !field;
  });
  if (others.length) form.querySelector(".actions")?.before(element("pre", { className: "error", role: "alert", textContent: others.join("\n") }));
  /** @type {HTMLElement | null} */ (form.querySelector("[aria-invalid]"))?.focus();
  form.querySelector(".error")?.scrollIntoView({ block: "nearest" });
}

/**
 * After a login: the address that has led to it, if that is an address of this site.
 * @param {string} otherwise
 */
function wantedAddress(otherwise) {
  const wanted = URL.canParse(location.hash.slice(1), location.origin) && new URL(location.hash.slice(1), location.origin);
  return !offline && wanted && wanted.origin === location.origin ? wanted.href : otherwise;
}

document.addEventListener("submit", async (event) => {
  event.preventDefault();
  const form = /** @type {HTMLFormElement} */ (event.target);
  const [address, query] = (event.submitter?.getAttribute("formaction") ?? form.getAttribute("action") ?? "").split("?");
  const body = valuesOf(form, event.submitter, query);
  if (event.submitter?.getAttribute("formmethod") === "get") return location.assign(`${address}?${body}`);
  // The run's own polling shows the effect of its Cancel button.
  if (form.closest("#run")) return void fetch(address, { method: "POST" });
  if (form.ariaBusy) return;
  const isKept = dialog.contains(form) || form.querySelector(FIELDS);
  const number = isKept ? dialogNumber : showText("Asking the nodes…");
  /** @param {string} text */
  const refuse = (text) =>
    isKept ? showErrors(form, text) : show(element("h2", { id: "dialog-title", textContent: "This can't be done" }), element("pre", { className: "error", textContent: text }), closeButton());
  form.querySelectorAll(".error").forEach((error) => error.remove());
  form.querySelectorAll("[aria-invalid]").forEach((field) => field.removeAttribute("aria-invalid"));
  if (isKept) form.ariaBusy = "true";
  try {
    const response = await fetch(address, { method: "POST", body });
    const text = await response.text();
    if (number !== dialogNumber) return;
    if (!response.ok) refuse(text);
    else if (response.status === 201) await followRun(text);
    else if (response.status === 202) location.assign(wantedAddress(text));
    else if (response.status === 204) dialog.close();
    else {
      previousDialog = dialog.contains(form) ? [...dialog.childNodes] : [];
      if (!dialog.contains(form)) form.reset();
      show(...parse(text).body.childNodes);
      dialog.querySelector("[data-back]")?.toggleAttribute("hidden", !previousDialog.length);
    }
  } catch {
    refuse("hapair web does not answer. If you have just started something, the history tells whether it ran.");
  } finally {
    form.ariaBusy = null;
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

dialog.addEventListener("click", ({ target }) => {
  if (!(target instanceof Element)) return;
  if (target.closest("[data-close]")) dialog.close();
  if (target.closest("[data-back]")) show(...previousDialog);
});

// A dialog may hold a password or a token. The event comes late, so the dialog may be open again.
dialog.addEventListener("close", () => {
  if (dialog.open) return;
  dialog.replaceChildren();
  previousDialog = [];
  dialogNumber++;
});

for (const link of document.querySelectorAll("nav a")) {
  if (link.getAttribute("href") === location.pathname) link.setAttribute("aria-current", "page");
}

if (offline) keepUpToDate();
