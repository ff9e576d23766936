// Sends files to a collection one after the other, and shows what became of each. Uploads go on while
// another screen is shown.
import { ApiError, call, path, putFile } from "./api.js";
import { fill, h } from "./dom.js";
import { bytes, count, date, number, percent } from "./format.js";
import { link } from "./route.js";
import { badge, button, dialog, messageOf, meter, refill } from "./widgets.js";

/** @typedef {{ id: string, file?: File, leftOut?: string }} Upload A file, or the reason to leave it out. */

/** Listeners hear of new documents at most so often, and once at the end. */
const TELL_EVERY_MS = 3000;
/** Scans and large files take longer than a request's default time. */
const TIMEOUT_S = 3600;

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
    reasons.map((reason) => h("small", {}, reason)),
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
  #isRunning = false;
  #counts = { all: 0, stored: 0, failed: 0, "left out": 0 };
  #summary = h("header");
  #rows = h("ul", { tabindex: 0, "aria-label": "Files" });
  #collection;
  #decision = { choice: "", isForAll: false };

  /** @param {string} collection */
  constructor(collection) {
    this.#collection = collection;
    this.element.append(this.#summary, this.#rows);
  }

  /** @param {Upload[]} uploads */
  add = (uploads) => {
    this.#decision.isForAll = false;
    this.#queue = this.#queue.concat(uploads);
    this.#counts.all += uploads.length;
    this.#drawSummary();
    if (!this.#isRunning) this.#run();
  };

  async #run() {
    /** @param {Event} event */
    const keepOpen = (event) => event.preventDefault();
    let toldAt = performance.now();
    this.#isRunning = true;
    addEventListener("beforeunload", keepOpen);
    for (let upload = this.#queue.shift(); upload; upload = this.#queue.shift()) {
      this.#drawSummary();
      const outcome = await this.#store(upload);
      this.#counts[outcome]++;
      if (performance.now() - toldAt > TELL_EVERY_MS) {
        toldAt = performance.now();
        this.events.dispatchEvent(new Event("stored"));
      }
    }
    removeEventListener("beforeunload", keepOpen);
    this.#isRunning = false;
    this.#drawSummary();
    this.events.dispatchEvent(new Event("stored"));
  }

  /**
   * Returns the id under which a file is to be stored, or nothing if it is skipped.
   * @param {string} id
   */
  async #chooseId(id) {
    const stored = await storedAs(this.#collection, id);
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
   * @returns {Promise<"stored" | "failed" | "left out">}
   */
  async #store({ id, file, leftOut = "" }) {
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
      const chosen = await this.#chooseId(id);
      if (!chosen) {
        row.className = "";
        drawRow(row, id, badge("plain", "Left out"), ["A document has this name already."]);
        return "left out";
      }
      id = chosen;
      const target = path`/v1/collections/${this.#collection}/files/${id}?timeout=${TIMEOUT_S}`;
      /** @type {{ chunks: number, truncated?: number, warnings?: string[] }} */
      const { chunks, truncated, warnings = [] } = await putFile(target, file, onProgress);
      if (truncated) warnings.push(`The embedder did not read the end of ${count(truncated, "passage")}.`);
      row.className = warnings.length > 0 || chunks === 0 ? "troubled" : "";
      if (chunks === 0) {
        drawRow(row, id, badge("plain", "Left out"), ["It has no text.", ...warnings]);
        return "left out";
      }
      drawRow(row, id, badge(warnings.length > 0 ? "warn" : "good", count(chunks, "passage")), warnings);
      return "stored";
    } catch (error) {
      const status = error instanceof ApiError ? error.status : undefined;
      const mayPass = status !== undefined && [0, 408, 429, 503].includes(status);
      const reasons = [messageOf(error)];
      if (status === 413) reasons.push("The command “shoal ingest” stores a large file in parts.");
      const retry = () => {
        row.remove();
        this.#counts.all--;
        this.#counts.failed--;
        this.add([{ id, file }]);
      };
      row.className = "troubled";
      drawRow(row, id, [mayPass && button("Try again", retry), badge("bad", "Failed")], reasons);
      return "failed";
    }
  }

  #stop = () => {
    this.#queue = this.#queue.map(({ id, leftOut }) => ({
      id,
      leftOut: leftOut ?? "You stopped the upload.",
    }));
  };

  #clear = () => {
    this.#counts = { all: 0, stored: 0, failed: 0, "left out": 0 };
    fill(this.#rows);
    this.#drawSummary();
  };

  #drawSummary() {
    const { all, ...outcomes } = this.#counts;
    const done = Object.values(outcomes).reduce((sum, n) => sum + n);
    const told = Object.entries(outcomes).flatMap(([outcome, n]) => (n > 0 ? `${number(n)} ${outcome}` : []));
    const ask = h(
      "a.button.primary",
      { href: link({ collection: this.#collection, screen: "ask" }) },
      "Ask a question",
    );
    const actions =
      done < all
        ? [meter(done / all), button("Stop", this.#stop)]
        : [button("Clear", this.#clear), outcomes.stored > 0 && ask];
    const title = done < all ? `Storing file ${number(done + 1)} of ${number(all)}` : told.join(", ");
    this.element.hidden = all === 0;
    refill(this.#summary, [h("h2", { "aria-live": "polite" }, title), h("div.row", {}, actions)]);
  }
}

/** @type {Map<string, Uploads>} */
const uploads = new Map();

/** @param {string} collection */
export function uploadsOf(collection) {
  const found = uploads.get(collection) ?? new Uploads(collection);
  uploads.set(collection, found);
  return found;
}
