// A form over the page, which keeps what was typed into it.
import { fill, h } from "./dom.js";
import { draftOf } from "./storage.js";
import { button, failure, messageOf, toast } from "./widgets.js";

/** @typedef {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} Control */

/** @param {Control} control */
const stateOf = (control) => (control.type === "checkbox" ? "checked" : "value");

/**
 * Fills a form from its draft, and keeps the draft while the form has typed text. A draft belongs to the
 * values that its form began with, so it never undoes a change that was made since.
 * @param {HTMLFormElement} form
 * @param {string} title
 */
function keepTyped(form, title) {
  const controls = /** @type {Control[]} */ ([...form.querySelectorAll("input, select, textarea")]);
  const read = () => controls.map((control) => Reflect.get(control, stateOf(control)));
  const first = read();
  const draft = draftOf("dialog", title, JSON.stringify(first));
  for (const [i, value] of JSON.parse(draft.get() ?? "[]").entries()) {
    Reflect.set(controls[i], stateOf(controls[i]), value);
    controls[i].dispatchEvent(new Event("input"));
  }
  form.addEventListener("input", () => {
    const now = read();
    const hasTyped = controls.some(
      (control, i) => now[i] !== first[i] && !control.matches("select, [type=checkbox]"),
    );
    draft.set(hasTyped ? JSON.stringify(now) : null);
  });
  return draft;
}

/**
 * Shows a form over the page. It stays open, with the reason, if its action fails. After Escape it opens again
 * with what was typed, unless it destroys: that is agreed to anew each time.
 * @param {{ title: string, verb: string, danger?: boolean, action?: () => unknown, others?: Child }} options
 * @param {Child[]} children
 * @returns {Promise<boolean>} whether the action was done
 */
export function dialog({ title, verb, danger, action, others }, ...children) {
  const element = h("dialog", { "aria-label": title });
  const problem = h("div");
  const submit = h("button.button", { class: danger ? "danger" : "primary" }, verb);
  /** @param {SubmitEvent} event */
  async function onsubmit(event) {
    event.preventDefault();
    if (submit.ariaBusy) return;
    submit.ariaBusy = "true";
    try {
      await action?.();
      draft?.set(null);
      element.close("done");
    } catch (error) {
      if (element.open) fill(problem, failure(error));
      else toast("bad", messageOf(error));
    } finally {
      submit.ariaBusy = null;
    }
  }
  function cancel() {
    draft?.set(null);
    element.close();
  }
  const actions = h("footer.row", {}, action && button("Cancel", cancel), others, submit);
  const form = h("form.stack", { onsubmit }, h("h2", {}, title), children, problem, actions);
  const draft = danger ? undefined : keepTyped(form, title);
  element.append(form);
  document.body.append(element);
  element.showModal();
  return new Promise((resolve) => {
    element.addEventListener("close", () => {
      element.remove();
      resolve(element.returnValue === "done");
    });
  });
}
