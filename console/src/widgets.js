// The small parts that several screens are made of.
import { ApiError, acceptsPartial } from "./api.js";
import { fill, h, icon } from "./dom.js";
import { json } from "./format.js";
import { amended } from "./route.js";

/** @import { Icon } from "./dom.js" */

/** @param {unknown} error */
export function messageOf(error) {
  return error instanceof Error ? error.message : String(error);
}

/**
 * Shows a message of the server, which puts names and commands between backticks. Other children stay.
 * @param {Child} message
 * @returns {Child}
 */
export function prose(message) {
  if (typeof message !== "string") return message;
  return message.split(/`([^`]+)`/).map((piece, i) => (i % 2 === 1 ? h("code", {}, piece) : piece));
}

/**
 * Shows a message, if there is one, on a small line of its own.
 * @param {Child} message
 */
export function remark(message) {
  return message && h("small.line", {}, prose(message));
}

/**
 * @param {Tone} tone
 * @param {Child[]} children
 */
export function notice(tone, ...children) {
  const sign = tone !== "plain" && icon(tone === "good" ? "check" : "warning");
  const text = h("div", {}, children.map(prose));
  return h("div.notice", { class: tone, role: tone === "bad" && "alert" }, sign, text);
}

/**
 * Returns a link that shows the screen without the missing shards, if those have caused the error.
 * @param {unknown} error
 */
export function partialOffer(error) {
  const helps = error instanceof ApiError && error.lacksShard && !acceptsPartial();
  return helps && h("a.button", { href: amended({ partial: "true" }) }, "Accept a partial result");
}

/** @param {unknown} error */
export function failure(error) {
  const offer = partialOffer(error);
  return notice("bad", messageOf(error), offer && [" ", offer]);
}

const toasts = h("div.toasts", { role: "status" });

/** Returns the place of the toasts, which the shell puts into the page. */
export function toastArea() {
  return toasts;
}

/**
 * Shows a message for some seconds. That of a failure stays until it is closed.
 * @param {Tone} tone
 * @param {string} text
 */
export function toast(tone, text) {
  const element = notice(tone, text);
  if ([...toasts.children].some((other) => other.textContent === element.textContent)) return;
  element.append(iconButton("close", "Dismiss", () => element.remove()));
  toasts.append(element);
  if (tone !== "bad") setTimeout(() => element.remove(), 6000);
}

/**
 * Makes a listener of an action. Its button is busy while it runs, and its failure is shown.
 * @param {() => unknown} action
 */
function guarded(action) {
  return async (/** @type {Event} */ event) => {
    const target = /** @type {HTMLElement} */ (event.currentTarget);
    if (target.ariaBusy) return;
    target.ariaBusy = "true";
    try {
      await action();
    } catch (error) {
      if (!(error instanceof DOMException && error.name === "AbortError")) toast("bad", messageOf(error));
    } finally {
      target.ariaBusy = null;
    }
  };
}

/**
 * @param {Child} label
 * @param {() => unknown} action
 * @param {Attributes} attributes
 */
export function button(label, action, attributes = {}) {
  return h("button.button", { type: "button", onclick: guarded(action), ...attributes }, label);
}

/**
 * @param {Icon} name
 * @param {string} label
 * @param {() => unknown} action
 */
export function iconButton(name, label, action) {
  return button(icon(name), action, { class: "square", title: label, "aria-label": label });
}

/**
 * @param {string} label
 * @param {() => string} text
 */
export function copyButton(label, text) {
  return iconButton("copy", label, async () => {
    if (!navigator.clipboard)
      throw new Error("The browser lets a page copy only over HTTPS or on localhost.");
    await navigator.clipboard.writeText(text());
    toast("good", "Copied.");
  });
}

/**
 * Hands a file to the user. It is never opened as a page of this origin, whatever it holds.
 * @param {string} name
 * @param {Blob} content
 */
export function download(name, content) {
  const href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/**
 * @param {Tone} tone
 * @param {Child[]} children
 */
export function badge(tone, ...children) {
  return h("span.badge", { class: tone }, children);
}

/**
 * A bar beside a number that says the same.
 * @param {number} share from 0 to 1
 * @param {Tone} tone
 */
export function meter(share, tone = "plain") {
  return h("span.meter", { class: tone, style: { "--share": Math.min(Math.max(share, 0), 1) } });
}

/** @param {string} text */
export function waiting(text) {
  return h("p.waiting", { role: "status" }, text);
}

/**
 * Stands where there is nothing to show yet, and says how to get there.
 * @param {Icon} name
 * @param {string} title
 * @param {Child} text
 * @param {Child[]} actions
 */
export function empty(name, title, text, ...actions) {
  const sign = h("div.sign", {}, icon(name));
  return h("div.empty", {}, sign, h("h2", {}, title), h("p", {}, prose(text)), h("div.row", {}, actions));
}

/**
 * @param {string} title
 * @param {Child[]} actions
 */
export function heading(title, ...actions) {
  return h("header.heading", {}, h("h1", {}, title), h("div.row", {}, actions));
}

/**
 * @param {Child} title
 * @param {Child} actions
 * @param {Child[]} children
 */
export function card(title, actions, ...children) {
  return h("section.card", {}, h("header", {}, h("h2", {}, title), h("div.row", {}, actions)), children);
}

/**
 * On a narrow screen each row becomes a block, whose cells carry the names of their columns.
 * @param {string[]} columns a name that begins with "#" is that of numbers, and "" that of actions
 * @param {Child[][]} rows
 */
export function table(columns, rows) {
  const names = columns.map((column) => column.replace(/^#/, ""));
  const classes = columns.map((column) => (column === "" ? "actions" : column.startsWith("#") && "number"));
  /** @param {Child} cell */
  const spaced = (cell) => (Array.isArray(cell) ? cell.map((part) => part && [part, " "]) : cell);
  const head = names.map((name, i) =>
    h("th", { class: classes[i] }, name || h("span.unseen", {}, "Actions")),
  );
  const body = rows.map((cells) =>
    h(
      "tr",
      {},
      cells.map((cell, i) => h("td", { class: classes[i], "data-label": names[i] }, spaced(cell))),
    ),
  );
  return h("table.records", {}, h("thead", {}, h("tr", {}, head)), h("tbody", {}, body));
}

/**
 * @param {string} label
 * @param {Record<string, string>} names the title of each tab
 * @param {string} current
 * @param {(name: string) => string} addressOf
 */
export function tabs(label, names, current, addressOf) {
  const links = Object.entries(names).map(([name, title]) =>
    h("a", { href: addressOf(name), "aria-current": name === current && "page" }, title),
  );
  return h("nav.tabs", { "aria-label": label }, links);
}

let fieldsMade = 0;

/**
 * @param {string} label
 * @param {HTMLElement} control
 * @param {Child} [hint]
 */
export function field(label, control, hint) {
  control.id = `field-${++fieldsMade}`;
  if (hint) control.setAttribute("aria-describedby", `${control.id}-hint`);
  const hintView = hint && h("small", { id: `${control.id}-hint` }, hint);
  return h("div.field", {}, h("label", { for: control.id }, label), control, hintView);
}

/**
 * @param {[string, string][]} options values with their titles
 * @param {string} current
 * @param {Attributes} attributes
 */
export function select(options, current, attributes = {}) {
  const all = options.map(([value, title]) => h("option", { value, selected: value === current }, title));
  return h("select", attributes, all);
}

/**
 * Shows JSON with its keys, strings and numbers in colours.
 * @param {unknown} value
 */
export function jsonView(value) {
  const tokens = json(value)
    .split(/("(?:[^"\\]|\\.)*":?)/)
    .map((token, i) =>
      i % 2 === 0 ? token : h("span", { class: token.endsWith(":") ? "name" : "string" }, token),
    );
  return h("pre.code", { tabindex: 0 }, tokens);
}

/**
 * Makes an element that shows what a promise yields, and until then that it is waiting.
 * @param {Promise<Child>} content
 * @param {string} text
 */
export function later(content, text) {
  const element = h("div.stack", {}, waiting(text));
  content.then(
    (child) => fill(element, child),
    (error) => fill(element, failure(error)),
  );
  return element;
}

/**
 * Replaces the children of an element, and gives the focus to the successor of the one that had it.
 * @param {Element} element
 * @param {Child} children
 */
export function refill(element, children) {
  /** @param {Element} control */
  const identity = (control) => `${control.tagName} ${control.ariaLabel ?? control.textContent}`;
  const active = document.activeElement;
  const focused = active && element.contains(active) && identity(active);
  fill(element, children);
  if (!focused || active === document.activeElement) return;
  const controls = /** @type {NodeListOf<HTMLElement>} */ (
    element.querySelectorAll("a, button, input, select, summary")
  );
  ([...controls].find((control) => identity(control) === focused) ?? element.closest("main"))?.focus({
    preventScroll: true,
  });
}
