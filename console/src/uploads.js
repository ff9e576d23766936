// Sends files to a collection one after the other, and shows what became of each. Uploads go on while
// another screen is shown.

import { ApiError, call, path, putFile } from "./api.js";
import { dialog } from "./dialog.js";
import { fill, h } from "./dom.js";
import { bytes, count, date, number, percent } from "./format.js";
import { link } from "./route.js";
import { signedOut } from "./storage.js";
import { badge, button, messageOf, meter, prose } from "./widgets.js";

/** @typedef {{ id: string, file?: File, leftOut?: string }} Upload A file, or the reason to leave it out. */

/** Listeners hear of new documents at most so often, and once at the end. */
const TELL_EVERY_MS = 3000;
/** Scans and large files take longer than a request's default time. */
const TIMEOUT_S = 3600;
/** So many files that were stored without a remark keep their rows. The list of documents has them all. */
const PLAIN_ROWS_MAX = 20;

/**
 * @param {HTMLElement} row
 * @param {string} id
 * @param {Child} state
 * @param {string[]} reasons
 */
function drawRow(row, id, state, reasons = []) {
  fill(
    row,
    h("bdi", {}, id),
    h("span.row", {}, state),
    reasons.map((reason) => h("small", {}, prose(reason))),
  );
}

/**
 * Returns the document that a file of this name would replace.
 * @param {string} collection
 * @param {string} id
 */
async function storedAs(collection, id) {
  const body = { document: id, limit: 1 };
  try {
    /** @type {DocumentInfo} */
    const info = await call("POST", path`/v1/collections/${collection}/documents/show`, { body });
    return info.id === id ? info : undefined;
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return undefined;
    throw error;
  }
}

/**
 * Asks what to do with a file whose name is taken. Closing the question skips the file.
 * @param {DocumentInfo} info
 * @param {boolean} hasMore
 */
async function askAbout({ id, stored }, hasMore) {
  let choice = "Skip";
  const forAll = h("input", { type: "checkbox" });
  const others = ["Skip", "Keep both"].map((verb) =>
    button(
      verb,
      () => {
        choice = verb;
        forAll.closest("dialog")?.close();
      },
      { autofocus: verb === "Skip" },
    ),
  );
  const replaces = await dialog(
    { title: "Replace this document?", verb: "Replace", danger: true, others },
    h("p", {}, h("bdi", {}, id), " already exists", stored && `, from ${date(stored)}`, "."),
    h("label.check", { hidden: !hasMore }, forAll, "Do the same for the other files"),
  );
  return { choice: replaces ? "Replace" : choice, isForAll: forAll.checked };
}

class Uploads {
  element = h("section.card.uploads", { hidden: true, "aria-label": "Uploads" });
  /** It emits "stored" when the collection has new documents. */
  events = new EventTarget();
  /** @type {Upload[]} */
  #queue = [];
  /**
   * The files that a stop has held back.
   * @type {Upload[]}
   */
  #unsent = [];
  /** @type {AbortController | undefined} */
  #running;
  #counts = { stored: 0, failed: 0, "left out": 0 };
  #rows = h("ul", { tabindex: 0, "aria-label": "Files" });
  /** @type {HTMLElement[]} */
  #plainRows = [];
  #collection;
  #decision = { choice: "", isForAll: false };

  // These are made once, since a button that is replaced between a press and its release gets no click.
  #title = h("h2", { "aria-live": "polite" });
  #progress = h("span.row");
  #stop = button("Stop", () => this.halt());
  #resume = button("Send the rest", () => this.add(this.#unsent.splice(0)));
  #clear = button("Clear", () => this.#reset());
  #ask = h("a.button.primary", {}, "Ask a question");

  /** @param {string} collection */
  constructor(collection) {
    this.#collection = collection;
    this.#ask.href = link({ collection, screen: "ask" });
    const actions = h("div.row", {}, this.#progress, this.#stop, this.#resume, this.#clear, this.#ask);
    this.element.append(h("header", {}, this.#title, actions), this.#rows);
    signedOut.addEventListener("abort", () => this.halt());
  }

  /** @param {Upload[]} uploads */
  add = (uploads) => {
    this.#decision.isForAll = false;
    this.#queue = this.#queue.concat(uploads);
    if (this.#running) this.#drawSummary();
    else this.#run();
  };

  async #run() {
    /** @param {Event} event */
    const keepOpen = (event) => event.preventDefault();
    let toldAt = performance.now();
    addEventListener("beforeunload", keepOpen, { signal: signedOut });
    for (let upload = this.#queue.shift(); upload; upload = this.#queue.shift()) {
      this.#running = new AbortController();
      this.#drawSummary();
      const outcome = await this.#store(upload, this.#running.signal);
      if (outcome === "not sent") this.#unsent.unshift(upload);
      else this.#counts[outcome]++;
      if (performance.now() - toldAt > TELL_EVERY_MS) {
        toldAt = performance.now();
        this.events.dispatchEvent(new Event("stored"));
      }
    }
    removeEventListener("beforeunload", keepOpen);
    this.#running = undefined;
    this.#drawSummary();
    this.events.dispatchEvent(new Event("stored"));
  }

  /**
   * Returns the id under which a file is to be stored, or nothing if it is skipped.
   * @param {string} id
   * @param {AbortSignal} signal
   */
  async #chooseId(id, signal) {
    const stored = await storedAs(this.#collection, id);
    signal.throwIfAborted();
    if (!stored) return id;
    if (!this.#decision.isForAll) this.#decision = await askAbout(stored, this.#queue.length > 0);
    const { choice } = this.#decision;
    for (let n = 2; choice === "Keep both"; n++) {
      const other = id.replace(/(\.[a-z]\w*)*$/i, ` (${n})$&`);
      if (!(await storedAs(this.#collection, other))) return other;
    }
    return choice === "Replace" ? id : undefined;
  }

  /**
   * The rows with a reason stand before the others, so that none is missed in a long list.
   * @param {Upload} upload
   * @param {AbortSignal} signal
   * @returns {Promise<"stored" | "failed" | "left out" | "not sent">}
   */
  async #store({ id, file, leftOut = "" }, signal) {
    const row = h("li");
    this.#rows.prepend(row);
    if (!file) {
      drawRow(row, id, badge("plain", "Left out"), [leftOut]);
      return "left out";
    }
    /** @param {number} sent */
    const onProgress = (sent) =>
      drawRow(
        row,
        id,
        sent < 1
          ? [meter(sent), `${percent(sent)} of ${bytes(file.size)}`]
          : h("span.waiting", {}, "Reading"),
      );
    onProgress(0);
    row.className = "current";
    try {
      const chosen = await this.#chooseId(id, signal);
      if (!chosen) {
        row.className = "";
        drawRow(row, id, badge("plain", "Left out"), ["A document has this name already."]);
        return "left out";
      }
      id = chosen;
      const target = path`/v1/collections/${this.#collection}/files/${id}?timeout=${TIMEOUT_S}`;
      /** @type {{ chunks: number, truncated?: number, warnings?: string[] }} */
      const { chunks, truncated, warnings = [] } = await putFile(target, file, onProgress, signal);
      if (truncated) warnings.push(`The embedder did not read the end of ${count(truncated, "passage")}.`);
      row.className = warnings.length > 0 ? "troubled" : "";
      drawRow(row, id, badge(warnings.length > 0 ? "warn" : "good", count(chunks, "passage")), warnings);
      if (warnings.length === 0) this.#plainRows.push(row);
      if (this.#plainRows.length > PLAIN_ROWS_MAX) this.#plainRows.shift()?.remove();
      return "stored";
    } catch (error) {
      if (error === signal.reason) {
        row.remove();
        return "not sent";
      }
      row.className = "troubled";
      if (error instanceof Error && error.cause === "no_text") {
        const reasons = ["It has no text, so nothing is stored or replaced."];
        drawRow(row, id, badge("plain", "Left out"), [
          ...reasons,
          ...error.message.split("; warnings: ").slice(1),
        ]);
        return "left out";
      }
      const status = error instanceof ApiError ? error.status : undefined;
      const mayPass = status !== undefined && [0, 408, 429, 503].includes(status);
      const reasons = [messageOf(error)];
      if (status === 413) reasons.push("The command “shoal ingest” stores a large file in parts.");
      const retry = () => {
        row.remove();
        this.#counts.failed--;
        this.add([{ id, file }]);
      };
      drawRow(row, id, [mayPass && button("Try again", retry), badge("bad", "Failed")], reasons);
      return "failed";
    }
  }

  halt() {
    this.#unsent = this.#unsent.concat(this.#queue.splice(0));
    this.#running?.abort();
    this.#drawSummary();
  }

  #reset() {
    this.#counts = { stored: 0, failed: 0, "left out": 0 };
    this.#unsent = [];
    fill(this.#rows);
    this.#drawSummary();
  }

  #drawSummary() {
    const outcomes = Object.entries({ ...this.#counts, "not sent": this.#unsent.length });
    const told = outcomes.flatMap(([outcome, n]) => (n > 0 ? `${number(n)} ${outcome}` : [])).join(", ");
    const isRunning = Boolean(this.#running);
    const done = Object.values(this.#counts).reduce((sum, n) => sum + n);
    const all = done + 1 + this.#queue.length;
    const doing = this.#running?.signal.aborted
      ? "Stopping after this file"
      : `Storing file ${number(done + 1)} of ${number(all)}`;
    const hadFocus = document.activeElement === this.#stop;
    fill(this.#title, isRunning ? doing : told);
    fill(this.#progress, meter(done / all));
    this.element.hidden = !isRunning && !told;
    this.#progress.hidden = !isRunning;
    this.#stop.hidden = !isRunning;
    this.#resume.hidden = isRunning || this.#unsent.length === 0;
    this.#clear.hidden = isRunning;
    this.#ask.hidden = isRunning || this.#counts.stored === 0;
    if (hadFocus && !isRunning) this.#rows.focus();
  }
}

/** @type {Map<string, { created?: string, panel: Uploads }>} */
const uploads = new Map();

/**
 * A new collection of a name gets a new panel, and none of the files that were meant for the old one.
 * @param {Collection} collection
 */
export function uploadsOf({ name, created }) {
  const known = uploads.get(name);
  if (known && known.created === created) return known.panel;
  known?.panel.halt();
  const panel = new Uploads(name);
  uploads.set(name, { created, panel });
  return panel;
}
