// The reader beside a screen: a document's blocks, or the pages of its PDF file, with a cited
// place marked.
import { ApiError, call, path, received, send, tenantQuery } from "./api.js";
import { blocksView, overlaps, readBlocks } from "./blocks.js";
import { fill, h } from "./dom.js";
import { bytes, count, date, readersOf } from "./format.js";
import { live } from "./live.js";
import { closeOnBack } from "./route.js";
import { citationNow } from "./standing.js";
import { button, download, failure, iconButton, later, notice, waiting } from "./widgets.js";

/** @typedef {{ info: DocumentInfo, placed?: Citation }} Current A document, and the cited place if it has that. */

/** A large document is shown in parts of so many bytes. */
const PART_BYTES = 48 << 10;
/** At this width screens.css lays the panel over the screen. */
const NARROW = matchMedia("(max-width: 64rem)");

/** @param {Element} element */
function showMark(element) {
  requestAnimationFrame(() => {
    (element.querySelector("mark") ?? element.querySelector(".box"))?.scrollIntoView({
      block: "center",
    });
  });
}

/**
 * Shows one part at a time, and first the one with the cited place. Without a quote, its passage is marked.
 * @param {Reading} reading
 */
async function textView(reading) {
  const { begin = 0, end = 0, marks: quoted = [] } = reading.citation;
  const marks = quoted.length > 0 ? quoted : [{ begin, end }];
  const at = Math.max(begin, (marks.find((mark) => mark.end > begin) ?? marks[0]).begin);
  const element = h("div.stack.text");
  /**
   * Returns where the first whole block or line behind an offset begins.
   * @param {number} offset
   */
  const boundary = async (offset) =>
    offset <= 0 ? 0 : (await readBlocks(reading, { begin: offset, max_bytes: PART_BYTES / 8 })).end;
  /** @param {Partial<Span>} part */
  async function show(part) {
    const page = await readBlocks(reading, { ...part, max_bytes: PART_BYTES });
    /** @param {boolean} isBack */
    const turn = (isBack) => async () => {
      await show(
        isBack ? { begin: await boundary(page.begin - PART_BYTES), end: page.begin } : { begin: page.end },
      );
      element.scrollIntoView(!isBack);
      element.closest("aside")?.focus({ preventScroll: true });
    };
    const pages = [...Map.groupBy(page.roots, (block) => block.page)];
    fill(
      element,
      Boolean(part.begin) && button("Show the part before", turn(true)),
      pages.map(([number, blocks]) => [
        number && h("small.rule", {}, `Page ${number}`),
        blocksView(blocks, { marks }),
      ]),
      page.blocks.some(({ ocr }) => ocr) && h("small", {}, "OCR has read this, so letters may be wrong."),
      (page.next_offset !== null || "end" in part) && button("Show the next part", turn(false)),
    );
  }
  await show({ begin: await boundary(at - PART_BYTES / 2) });
  showMark(element);
  return element;
}

/**
 * Returns the cited rectangles of a page. Those of a calculation are all of its rows.
 * @param {Reading} reading
 * @param {number} page
 */
async function boxesOn(reading, page) {
  const { boxes = [], marks = [], rows } = reading.citation;
  const part = { begin: marks[0]?.begin, end: marks.at(-1)?.end, max_bytes: 1 << 18 };
  const blocks = rows ? (await readBlocks(reading, part)).blocks : [];
  const ofRows = blocks.flatMap((block) => (marks.some((mark) => overlaps(mark, block)) && block.box) || []);
  return (ofRows.length > 0 ? ofRows : boxes).filter((box) => box.page === page);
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
function pagesView(reading, pages) {
  const { collection, citation, signal } = reading;
  const { document: id, boxes = [] } = citation;
  const sheet = h("div", {}, waiting("Drawing the page"));
  const label = h("span", { role: "status" });
  let current = citation.page ?? boxes[0]?.page ?? 1;
  /** @param {number} page */
  async function show(page) {
    const target = path`/v1/collections/${collection}/files/${id}/pages/${page}` + tenantQuery(citation);
    const src = URL.createObjectURL(await received((await send("GET", target, { signal })).blob()));
    const picture = h("img", { src, alt: `Page ${page} of ${id}` });
    await picture.decode().finally(() => URL.revokeObjectURL(src));
    current = page;
    back.ariaDisabled = String(page === 1);
    forth.ariaDisabled = String(page >= pages);
    fill(label, `${page} of ${pages}`);
    fill(sheet, h("div.sheet", {}, picture, (await boxesOn(reading, page)).map(boxView)));
    showMark(sheet);
  }
  const back = iconButton("left", "Previous page", () => current > 1 && show(current - 1));
  const forth = iconButton("right", "Next page", () => current < pages && show(current + 1));
  show(current).catch((error) => fill(sheet, failure(error)));
  return [h("div.row.pager", {}, back, label, forth), sheet];
}

/**
 * @param {Reading} asked
 * @param {Current} current
 * @param {HTMLElement} tools the place for the document's buttons
 */
function documentView(asked, { info, placed }, tools) {
  const { collection, citation, signal } = asked;
  const { document, tenant } = citation;
  const { pages, chunks, size, stored, expires_at, file, readers, warnings = [] } = info;
  const reading = { ...asked, citation: placed ?? { document, tenant } };
  if (!placed) warnings.push("The document has changed since this passage was found, so nothing is marked.");
  else if (citation.truncated) warnings.push("The calculation took more rows than can be marked.");
  const body = h("div.stack");
  const views = {
    Pages: () => pagesView(reading, pages ?? 1),
    Text: () => later(textView(reading), "Finding the place"),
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
    download(citation.document.split("/").at(-1) ?? "", await received(response.blob()));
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
    expires_at && `Expires ${date(expires_at)}`,
    readers && readersOf(readers),
  ];
  return [
    h("small", {}, facts.filter(Boolean).join(" · ")),
    warnings.map((text) => notice("warn", text)),
    body,
  ];
}

/**
 * Shows a document as it is now, also when it is replaced or deleted while it is open.
 * @param {Reading} reading
 * @param {Caller} caller
 * @param {HTMLElement} tools
 */
function liveDocument(reading, caller, tools) {
  const { collection, signal } = reading;
  const citation = { ...reading.citation };
  const target = path`/v1/collections/${collection}/documents/show` + tenantQuery(citation);
  /** @returns {Promise<Current | null>} */
  async function load() {
    try {
      /** @type {DocumentInfo} */
      const info = await call("POST", target, { body: { document: citation.document, limit: 1 }, signal });
      // Without a digest, as a browsed point has none, a place holds only in the text in which it was found.
      if (citation.end !== undefined && !citation.digest) citation.hash ??= info.hash;
      return { info, placed: await citationNow({ ...reading, citation }, info) };
    } catch (error) {
      if (error instanceof ApiError && error.status === 404) return null;
      throw error;
    }
  }
  /** @param {Current | null} current */
  function draw(current) {
    if (!current) {
      fill(tools);
      return notice(
        "warn",
        "This document is gone: it was deleted, has expired, or is no longer yours to read.",
      );
    }
    return documentView(reading, current, tools);
  }
  return live({ caller, signal, load, draw });
}

/**
 * Puts a panel beside a screen's content, or over it on a narrow screen, where Back closes it. Escape closes
 * the panel too, and the focus goes back to where it was.
 * @param {CollectionView} view
 * @param {HTMLElement} content
 * @param {() => void} [onClose]
 */
export function splitWithReader({ caller, collection, signal }, content, onClose) {
  const panel = h("aside.reader", { hidden: true, tabindex: -1, "aria-label": "Document" });
  let opened = new AbortController();
  /** @type {Element | null} */
  let opener = null;
  let leave = hide;
  const close = () => panel.hidden || leave();
  function hide() {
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
    leave = NARROW.matches ? closeOnBack(hide, reading.signal) : hide;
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
      later(liveDocument(reading, caller, tools), "Opening"),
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
