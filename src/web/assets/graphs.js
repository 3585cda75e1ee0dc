// @ts-check
// Shows the time and the values at one point of a graph, for the pointer and for the arrow keys.

const label = /** @type {HTMLElement} */ (document.getElementById("reading"));

/** The point that is shown, from 0 at the left edge to 1 at the right edge. */
let position = 1;

/**
 * @param {EventTarget | null} target
 * @param {(box: DOMRect, step: number) => number} choose the new position
 */
function read(target, choose) {
  const graph = target instanceof Element ? target.closest("[data-readings]") : null;
  label.hidden = !graph;
  if (!graph) return;
  const [box, readings] = [graph.getBoundingClientRect(), (graph.getAttribute("data-readings") ?? "").split("|")];
  position = Math.min(Math.max(choose(box, 1 / readings.length), 0), 1 - 0.5 / readings.length);
  label.textContent = readings[Math.floor(position * readings.length)];
  label.style.top = `${scrollY + box.top}px`;
  label.style.left = `${scrollX + box.left + position * (box.width - label.offsetWidth)}px`;
}

document.addEventListener("pointermove", ({ target, clientX }) => read(target, (box) => (clientX - box.left) / box.width));
document.addEventListener("focusin", ({ target }) => read(target, () => 1));
document.addEventListener("keydown", ({ target, key }) => {
  const direction = { ArrowLeft: -1, ArrowRight: 1 }[key];
  if (direction) read(target, (_, step) => position + direction * step);
});
