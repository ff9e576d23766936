// The list of a collection's documents. The server searches and sorts them, and one page is shown.

import { ApiError, call, path, tenantQuery } from "./api.js";
import { may } from "./collections.js";
import { dialog } from "./dialog.js";
import { fill, h } from "./dom.js";
import { bytes, count, date, number, readersOf } from "./format.js";
import { livePages } from "./lists.js";
import { lookAgain } from "./live.js";
import { listDocuments, NEWEST, nameFilter, nameInput, newestDocument } from "./names.js";
import { remember } from "./route.js";
import { badge, card, iconButton, refill, select, table } from "./widgets.js";

const PAGE = 100;
/** For a page by name the server reads all documents. So a larger collection opens with its newest. */
const BY_NAME_POINTS_MAX = 200_000;
const EXPIRES = { key: "_expires_at", range: { gte: "1970-01-01T00:00:00Z" } };

/**
 * @param {DocumentInfo} info
 * @param {() => void} open
 */
function nameCell({ id, tenant, title, whole, readers, expires_at, warnings = [] }, open) {
  return [
    h("button.link", { onclick: open }, h("bdi", {}, id)),
    tenant && badge("plain", tenant),
    expires_at && badge("warn", `Expires ${date(expires_at)}`),
    warnings.length > 0 && badge("warn", count(warnings.length, "warning")),
    !whole && badge("warn", "not whole"),
    title && !id.includes(title) && h("small.line", { dir: "auto" }, title),
    readers && h("small.line", {}, readersOf(readers)),
  ];
}

/**
 * Deletes the version that the user has seen, and no later one.
 * @param {string} collection
 * @param {DocumentInfo} info
 */
async function deleteDocument(collection, info) {
  async function action() {
    const target = path`/v1/collections/${collection}/documents/delete` + tenantQuery(info);
    const body = { documents: [{ id: info.id, if_version: info.version }] };
    try {
      /** @type {{ deleted: number }} */
      const { deleted } = await call("POST", target, { body });
      if (deleted === 0) throw new Error("Nothing was deleted: it is gone already, or has another owner.");
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 409) throw error;
      throw new Error("Nothing was deleted: the document has changed or gone since it was listed.");
    }
  }
  const text = h("p", {}, h("bdi", {}, info.id), " is deleted with its passages and its original.");
  await dialog({ title: "Delete this document?", verb: "Delete", danger: true, action }, text);
  lookAgain();
}

/**
 * @param {CollectionView} view
 * @param {object} [filter]
 */
export async function countDocuments({ collection, signal }, filter) {
  const target = path`/v1/collections/${collection.name}/documents/count`;
  /** @type {{ count: number }} */
  const reply = await call("POST", target, { body: { filter }, signal });
  return reply.count;
}

/** @typedef {{ entries: DocumentInfo[], next: PointId | null, total: number, all: number }} DocumentsPage */

/**
 * Returns a function that loads a page. It asks for the same page again only if the number of documents or
 * the newest one has changed, since indexes tell those two cheaply.
 * @param {CollectionView} view
 */
function pageLoader(view) {
  /** @type {{ stamp: string, page: DocumentsPage } | undefined} */
  let last;
  return async (/** @type {{ filter?: object }} */ query) => {
    const all = await countDocuments(view);
    if (all === 0) return { entries: [], next: null, all, total: 0 };
    const stamp = JSON.stringify([query, all, await newestDocument(view)]);
    if (stamp === last?.stamp) return last.page;
    const total = query.filter ? await countDocuments(view, query.filter) : all;
    const { documents, next_offset } = await listDocuments(view, { ...query, limit: PAGE });
    const page = { entries: documents, next: next_offset, total, all };
    last = { stamp, page };
    return page;
  };
}

/**
 * @param {CollectionView} view
 * @param {(info: DocumentInfo) => void} open
 * @param {Child} none stands in the place of the list while there is no document
 */
export async function documentList(view, open, none) {
  const { caller, collection, params, signal } = view;
  const mayWrite = may(caller, collection, "write");
  const loadPage = pageLoader(view);
  const search = nameInput(begin);
  search.value = params.get("find") ?? "";
  const order = select(
    [
      ["name", "By name"],
      ["newest", "Newest first"],
      ["expiring", "Only those that expire"],
    ],
    params.get("order") ?? (collection.points > BY_NAME_POINTS_MAX ? "newest" : "name"),
    { "aria-label": "Order", onchange: begin },
  );
  const title = h("span");
  const rows = h("div.stack");
  const element = card(title, [search, order], rows);

  function begin() {
    if (signal.aborted) return;
    remember({ find: search.value, order: order.value });
    list.begin();
  }
  /** @param {PointId} [offset] */
  function load(offset) {
    const must = [nameFilter(search.value), order.value === "expiring" && EXPIRES].filter(Boolean);
    const query = {
      ...(order.value === "newest" ? NEWEST : { order_by: "name" }),
      filter: must.length > 0 ? { must } : undefined,
      offset,
    };
    return loadPage(query);
  }
  /**
   * @param {DocumentsPage} page
   * @param {Child} pager
   */
  function draw({ entries, total, all }, pager) {
    const cells = entries.map((info) => [
      nameCell(info, () => open(info)),
      info.chunks !== undefined && number(info.chunks),
      info.size !== undefined && bytes(info.size),
      date(info.updated ?? info.stored),
      mayWrite && iconButton("trash", `Delete ${info.id}`, () => deleteDocument(collection.name, info)),
    ]);
    fill(title, total < all && `${number(total)} of `, count(all, "document"));
    refill(rows, [
      pager,
      cells.length > 0
        ? table(["Document", "#Passages", "#Size", "Changed", ""], cells)
        : h("p.hint", {}, "No document matches."),
    ]);
    return all > 0 ? element : none;
  }
  const list = await livePages({ caller, signal, size: PAGE }, load, draw);
  return list;
}
