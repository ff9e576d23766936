// The reader beside a screen: a document's text as it was read, or the pages of its PDF file, with a cited
// place marked.
import { call, path, send, tenantQuery } from "./api.js";
import { fill, h } from "./dom.js";
import { bytes, count, date, place } from "./format.js";
import { button, download, failure, iconButton, later, notice, waiting } from "./widgets.js";

/**
 * @typedef {object} Reading
 * @property {string} collection
 * @property {Citation} citation it has only a document if no place is cited
 * @property {AbortSignal} signal
 */

/**
 * @param {Reading} reading
 * @param {number} offset
 * @returns {Promise<DocumentPart>}
 */
function loadPart({ collection, citation, signal }, offset) {
  const body = { document: citation.document, offset };
  const target = path`/v1/collections/${collection}/documents/show` + tenantQuery(citation);
  return call("POST", target, { body, signal });
}

/**
 * @param {Passage[]} passages
 * @param {Citation} citation
 */
function findCited(passages, { begin, end, quote }) {
  return (
    passages.find((passage) => begin !== undefined && passage.begin === begin && passage.end === end) ??
    passages.find((passage) => quote && passage.text?.includes(quote))
  );
}

/**
 * @param {string} text
 * @param {string} [quote]
 */
function marked(text, quote) {
  const at = quote ? text.indexOf(quote) : -1;
  return quote && at >= 0 ? [text.slice(0, at), h("mark", {}, quote), text.slice(at + quote.length)] : text;
}

/**
 * @param {Passage[]} passages
 * @param {Passage | undefined} cited
 * @param {string} [quote]
 */
function passageViews(passages, cited, quote) {
  return passages.map((passage, i) => [
    passage.section &&
      passage.section !== passages[i - 1]?.section &&
      h("h3", { dir: "auto" }, passage.section),
    h(
      "div.passage",
      { class: passage === cited && "cited" },
      h("small", {}, place({ ...passage, section: "" })),
      h("p", { dir: "auto" }, marked(passage.text ?? "", passage === cited ? quote : undefined)),
    ),
  ]);
}

/** @param {Element} element */
function showMark(element) {
  requestAnimationFrame(() => {
    (element.querySelector("mark") ?? element.querySelector(".cited, .box"))?.scrollIntoView({
      block: "center",
    });
  });
}

/**
 * A large document comes in parts. This shows one at a time, and first the one with the cited place.
 * @param {Reading} reading
 * @param {DocumentPart} first
 */
async function textView(reading, first) {
  const { citation } = reading;
  const element = h("div.stack.text");
  const isCiting = citation.begin !== undefined;
  /**
   * @param {DocumentPart} part
   * @param {number[]} offsets of the parts up to this one
   */
  function show(part, offsets) {
    /** @param {number[]} to */
    const turn = (to) => async () => {
      show(await loadPart(reading, to[to.length - 1]), to);
      element.scrollIntoView();
      element.closest("aside")?.focus();
    };
    fill(
      element,
      offsets.length > 1 && button("Show the part before", turn(offsets.slice(0, -1))),
      passageViews(part.passages, findCited(part.passages, citation), citation.quote),
      part.next_offset !== null && button("Show the next part", turn([...offsets, part.next_offset])),
    );
  }
  const offsets = [0];
  let part = first;
  while (isCiting && !findCited(part.passages, citation) && part.next_offset !== null) {
    offsets.push(part.next_offset);
    part = await loadPart(reading, part.next_offset);
  }
  if (isCiting && !findCited(part.passages, citation)) {
    show(first, [0]);
    return [notice("warn", "No passage matches the citation. The document may have changed since."), element];
  }
  show(part, offsets);
  showMark(element);
  return element;
}

/** @param {Box} box */
function boxView({ left, top, right, bottom }) {
  const inset = [top, 1 - right, 1 - bottom, left].map((share) => `${share * 100}%`).join(" ");
  return h("div.box", { style: { inset } });
}

/**
 * @param {Reading} reading
 * @param {number} pages
 */
function pagesView({ collection, citation, signal }, pages) {
  const { document: id, boxes = [], quote } = citation;
  const sheet = h("div", {}, waiting("Drawing the page"));
  const label = h("span", { role: "status" });
  let current = citation.page ?? boxes[0]?.page ?? 1;
  /** @param {number} page */
  async function show(page) {
    const target = path`/v1/collections/${collection}/files/${id}/pages/${page}` + tenantQuery(citation);
    const src = URL.createObjectURL(await (await send("GET", target, { signal })).blob());
    const picture = h("img", { src, alt: `Page ${page} of ${id}` });
    await picture.decode().finally(() => URL.revokeObjectURL(src));
    current = page;
    back.ariaDisabled = String(page === 1);
    forth.ariaDisabled = String(page >= pages);
    fill(label, `${page} of ${pages}`);
    fill(sheet, h("div.sheet", {}, picture, boxes.filter((box) => box.page === page).map(boxView)));
    showMark(sheet);
  }
  const back = iconButton("left", "Previous page", () => current > 1 && show(current - 1));
  const forth = iconButton("right", "Next page", () => current < pages && show(current + 1));
  show(current).catch((error) => fill(sheet, failure(error)));
  return [h("div.row.pager", {}, quote && h("q", { dir: "auto" }, quote), back, label, forth), sheet];
}

/**
 * @param {Reading} reading
 * @param {HTMLElement} tools the place for the document's buttons
 */
async function documentView(reading, tools) {
  const { collection, citation, signal } = reading;
  const first = await loadPart(reading, 0);
  const { pages, chunks, size, stored, file, warnings = [] } = first;
  const body = h("div.stack");
  const views = {
    Pages: () => pagesView(reading, pages ?? 1),
    Text: () => later(textView(reading, first), "Finding the place"),
  };
  const hasPages = file?.type === "application/pdf";
  /** @param {keyof typeof views} name */
  function choose(name) {
    for (const each of switches) each.ariaPressed = String(each.textContent === name);
    fill(body, views[name]());
  }
  async function save() {
    const target = path`/v1/collections/${collection}/files/${citation.document}` + tenantQuery(citation);
    const response = await send("GET", target, { signal });
    download(citation.document.split("/").at(-1) ?? "", await response.blob());
  }
  const switches = /** @type {const} */ (["Pages", "Text"]).map((name) => button(name, () => choose(name)));
  fill(
    tools,
    hasPages && h("div.switch", {}, switches),
    file && iconButton("download", "Download the original", save),
  );
  choose(hasPages ? "Pages" : "Text");
  const facts = [
    pages && count(pages, "page"),
    chunks && count(chunks, "passage"),
    size && bytes(size),
    date(stored),
  ];
  return [
    h("small", {}, facts.filter(Boolean).join(" · ")),
    warnings.map((text) => notice("warn", text)),
    body,
  ];
}

/**
 * Puts a panel beside a screen's content, or over it on a narrow screen. Escape closes the panel, and the
 * focus goes back to where it was.
 * @param {CollectionView} view
 * @param {HTMLElement} content
 * @param {() => void} [onClose]
 */
export function splitWithReader({ collection, signal }, content, onClose) {
  const panel = h("aside.reader", { hidden: true, tabindex: -1, "aria-label": "Document" });
  let opened = new AbortController();
  /** @type {Element | null} */
  let opener = null;
  function close() {
    if (panel.hidden) return;
    opened.abort();
    panel.hidden = true;
    fill(panel);
    if (opener instanceof HTMLElement) opener.focus();
    onClose?.();
  }
  /** @param {Citation} citation */
  function open(citation) {
    opened.abort();
    opened = new AbortController();
    opener = document.activeElement;
    const reading = {
      collection: collection.name,
      citation,
      signal: AbortSignal.any([signal, opened.signal]),
    };
    const tools = h("div.row");
    fill(
      panel,
      h(
        "header",
        {},
        h("h2", {}, h("bdi", {}, citation.document)),
        tools,
        iconButton("close", "Close", close),
      ),
      later(documentView(reading, tools), "Opening"),
    );
    panel.hidden = false;
    panel.focus();
  }
  addEventListener(
    "keydown",
    (event) => event.key === "Escape" && !document.querySelector("dialog") && close(),
    {
      signal,
    },
  );
  return { element: h("div.split", {}, content, panel), open, close };
}
