// Browses the points of a collection with their payloads and vectors.

import { call, parseJson, path } from "./api.js";
import { fill, h, svg } from "./dom.js";
import { count, date, plain } from "./format.js";
import { livePages } from "./lists.js";
import { ofOneMoment } from "./moment.js";
import { amended } from "./route.js";
import { badge, button, empty, jsonView, later, notice } from "./widgets.js";

const PAGE = 20;
/** A point shows so many fields of its payload before it is unfolded. */
const FIELDS = 4;

/**
 * @param {SearchView} view
 * @param {object} search
 */
export async function queryPoints({ collection, filter, signal }, search) {
  const body = { filter, with_payload: true, ...search };
  /** @type {{ points: Point[] }} */
  const { points } = await call("POST", path`/collections/${collection.name}/points/query`, { body, signal });
  return points;
}

/**
 * Returns the place in a document that a point stands for, if it is a passage.
 * @param {Point} point
 */
export function citationOf({ payload }) {
  if (typeof payload?.document !== "string" || typeof payload.text !== "string") return undefined;
  const { document, text, section, page, line, begin, end, boxes, ocr } = payload;
  return /** @type {Citation} */ ({ document, text, section, page, line, begin, end, boxes, ocr });
}

/**
 * @param {Point} point
 * @param {string} name
 * @returns {number[] | undefined}
 */
export function denseVector({ vector }, name) {
  const found = Array.isArray(vector) ? vector : vector?.[name];
  return Array.isArray(found) && typeof found[0] === "number" ? found : undefined;
}

/**
 * Draws the components of a vector as bars.
 * @param {number[]} vector
 */
function fingerprint(vector) {
  const largest = Math.max(...vector.map(Math.abs)) || 1;
  const d = vector.map((value, i) => `M${i} 0h.8V${-value / largest}h-.8`).join("");
  const attributes = { viewBox: `0 -1 ${vector.length} 2`, preserveAspectRatio: "none", role: "img" };
  return svg(
    "svg",
    { class: "fingerprint", "aria-label": count(vector.length, "dimension"), ...attributes },
    svg("path", { d }),
  );
}

/**
 * @param {Point} point
 * @param {SearchView} view
 * @param {(citation: Citation) => void} open
 */
export function pointView(point, { collection }, open) {
  const citation = citationOf(point);
  const payload = point.payload ?? {};
  const keys = citation
    ? ["document", "section", "text"].filter((key) => payload[key])
    : Object.keys(payload).slice(0, FIELDS);
  const vector = denseVector(point, collection.vectors[0]);
  const json = h("div");
  const all = h(
    "details",
    { ontoggle: () => fill(json, jsonView(point)) },
    h("summary", {}, "Payload and vectors"),
    json,
  );
  return h(
    "article.card.point",
    {},
    h(
      "header",
      {},
      h(
        "div.row",
        {},
        h("code", {}, plain(point.id)),
        point.score ? badge("plain", point.score.toFixed(3)) : null,
        typeof payload._expires_at === "string" && badge("warn", `Expires ${date(payload._expires_at)}`),
      ),
      h(
        "div.row",
        {},
        vector && fingerprint(vector),
        citation && button("Open", () => open(citation)),
        vector &&
          h("a.button", { href: amended({ tab: "points", near: JSON.stringify(point.id) }) }, "Similar"),
      ),
    ),
    h(
      "dl",
      {},
      keys.map((key) => [h("dt", {}, key), h("dd", { dir: "auto" }, plain(payload[key]))]),
    ),
    all,
  );
}

/** @param {SearchView} view */
export function noPoints({ filter, collection }) {
  if (filter) return empty("search", "No point matches the filter", "Remove a condition to see more.");
  const request = h("code", {}, `PUT /collections/${collection.name}/points`);
  return empty("database", "No points yet", ["Add documents, or store vectors of your own with ", request]);
}

/**
 * A point that has not changed keeps its element, and so stays unfolded.
 * @param {SearchView} view
 * @param {(citation: Citation) => void} open
 */
function allPoints(view, open) {
  const { caller, collection, filter, signal } = view;
  const target = path`/collections/${collection.name}/points/scroll`;
  /** @type {Map<string, HTMLElement>} */
  let drawn = new Map();
  /** @param {PointId} [offset] */
  async function load(offset) {
    const body = { filter, offset, limit: PAGE, with_payload: true, with_vector: true };
    /** @type {{ points: Point[], next_page_offset: PointId | null }} */
    const { points, next_page_offset } = await call("POST", target, { body, signal });
    return { entries: points, next: next_page_offset };
  }
  return livePages({ caller, signal, size: PAGE }, load, ({ entries }, pager) => {
    drawn = new Map(
      entries.map((point) => {
        const text = JSON.stringify(point);
        return [text, drawn.get(text) ?? pointView(point, view, open)];
      }),
    );
    return entries.length > 0 ? [pager, [...drawn.values()]] : noPoints(view);
  });
}

/**
 * @param {SearchView} view
 * @param {(citation: Citation) => void} open
 * @param {string} near an id as JSON
 */
async function similarPoints(view, open, near) {
  const id = parseJson(near);
  const points = await queryPoints(view, {
    query: id,
    using: view.collection.vectors[0],
    limit: PAGE,
    with_vector: true,
  });
  const back = h("a", { href: amended({ near: "" }) }, "Show all points");
  return [
    notice("plain", `${count(points.length, "point")} nearest to ${plain(id)}. `, back),
    points.map((point) => pointView(point, view, open)),
  ];
}

/**
 * @param {SearchView} view
 * @param {(citation: Citation) => void} open
 */
export function pointsTab(view, open) {
  const near = view.params.get("near");
  const points = near ? ofOneMoment(view, () => similarPoints(view, open, near)) : allPoints(view, open);
  return later(points, "Loading points");
}
