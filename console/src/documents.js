// The screen Documents: adds files to a collection, lists what it has, and deletes.
import { call, path, tenantQuery } from "./api.js";
import { deleteCollection, may, noDocuments } from "./collections.js";
import { forgetConversations } from "./conversations.js";
import { fill, h, icon } from "./dom.js";
import { droppedFiles, pickedFiles } from "./folders.js";
import { bytes, count, date, number, readersOf } from "./format.js";
import { listByName, nameInput } from "./names.js";
import { splitWithReader } from "./reader.js";
import { remember } from "./route.js";
import { syncNote } from "./sources.js";
import { uploadsOf } from "./uploads.js";
import {
  badge,
  button,
  card,
  dialog,
  heading,
  iconButton,
  messageOf,
  refill,
  table,
  toast,
} from "./widgets.js";

/**
 * @param {Collection} collection
 * @param {HTMLElement} area files can be dropped anywhere on it
 */
function dropZone(collection, area) {
  const uploads = uploadsOf(collection);
  /** @param {Promise<import("./uploads.js").Upload[]>} found */
  const add = (found) => found.then(uploads.add, (error) => toast("bad", messageOf(error)));
  /**
   * @param {string} label
   * @param {Attributes} attributes
   */
  function picker(label, attributes) {
    const onchange = () => {
      add(pickedFiles(collection.name, input.files));
      input.value = "";
    };
    const input = h("input", { type: "file", hidden: true, onchange, ...attributes });
    return [input, button(label, () => input.click())];
  }
  const zone = h(
    "div.drop",
    {},
    h("div.sign", {}, icon("upload")),
    h(
      "div",
      {},
      h("strong", {}, "Drop files or a folder here"),
      h("small", {}, "PDF, scans, Office documents, mail, web pages, Markdown, tables, code"),
    ),
    h(
      "div.row",
      {},
      picker("Choose files", { multiple: true }),
      picker("Choose a folder", { webkitdirectory: true }),
    ),
  );
  area.addEventListener("dragover", (event) => {
    event.preventDefault();
    zone.classList.add("over");
  });
  area.addEventListener("dragleave", () => zone.classList.remove("over"));
  area.addEventListener("drop", (event) => {
    event.preventDefault();
    zone.classList.remove("over");
    add(droppedFiles(collection.name, event.dataTransfer));
  });
  return [zone, uploads.element];
}

/**
 * @param {DocumentInfo} info
 * @param {() => void} open
 */
function nameCell({ id, tenant, title, whole, readers, warnings = [] }, open) {
  return [
    h("button.link", { onclick: open }, h("bdi", {}, id)),
    tenant && badge("plain", tenant),
    warnings.length > 0 && badge("warn", count(warnings.length, "warning")),
    !whole && badge("warn", "not whole"),
    title && !id.includes(title) && h("small.line", { dir: "auto" }, title),
    readers && h("small.line", {}, readersOf(readers)),
  ];
}

/**
 * @param {CollectionView} view
 * @param {ReturnType<typeof splitWithReader>} split
 */
function documentList(view, split) {
  const { name } = view.collection;
  const mayWrite = may(view.caller, name, "write");
  /** @type {DocumentInfo[]} */
  let documents = [];
  /** @type {PointId | null} */
  let next = null;
  const title = h("span");
  const rows = h("div.stack");
  const reload = () => load(null).catch((error) => view.signal.aborted || toast("bad", messageOf(error)));
  const search = nameInput(reload);
  const list = card(title, search, rows);
  const none = mayWrite
    ? h(
        "p.hint",
        {},
        "No documents yet. To keep a folder in sync, run ",
        h("code", {}, `shoal ingest --watch ${name} FOLDER`),
      )
    : noDocuments(view);

  /** @param {DocumentInfo} info */
  function open({ id, tenant }) {
    remember({ document: id, tenant: tenant ?? "" });
    split.open({ document: id, tenant });
  }
  /** @param {DocumentInfo} info */
  async function remove(info) {
    const { id, tenant } = info;
    async function action() {
      const target = path`/v1/collections/${name}/documents/delete` + tenantQuery(info);
      /** @type {{ deleted: number }} */
      const { deleted } = await call("POST", target, { body: { documents: [id] } });
      if (deleted === 0) throw new Error("Nothing was deleted: it is gone already, or has another owner.");
    }
    const text = h("p", {}, h("bdi", {}, id), " is deleted with its passages and its original.");
    if (!(await dialog({ title: "Delete this document?", verb: "Delete", danger: true, action }, text)))
      return;
    documents = documents.filter((other) => other.id !== id || other.tenant !== tenant);
    split.close();
    draw();
  }
  function draw() {
    const cells = documents.map((info) => [
      nameCell(info, () => open(info)),
      info.chunks !== undefined && number(info.chunks),
      info.size !== undefined && bytes(info.size),
      date(info.stored),
      mayWrite && iconButton("trash", `Delete ${info.id}`, () => remove(info)),
    ]);
    list.hidden = documents.length === 0 && !search.value;
    none.hidden = !list.hidden;
    fill(title, count(documents.length, "document"), next !== null && ", and more");
    refill(rows, [
      cells.length > 0
        ? table(["Document", "#Passages", "#Size", "Stored", ""], cells)
        : h("p.hint", {}, "No document has that name."),
      next !== null && button("List more", () => load(next)),
    ]);
  }
  /** @param {PointId | null} offset null begins the list anew */
  async function load(offset) {
    const words = search.value;
    const page = await listByName(view, words, offset ?? undefined);
    if (words !== search.value) return documents.length;
    documents = [...(offset === null ? [] : documents), ...page.documents];
    documents.sort((a, b) => a.id.localeCompare(b.id, undefined, { numeric: true }));
    next = page.next_offset;
    draw();
    return documents.length;
  }
  return { elements: [list, none], load, reload };
}

/** @param {CollectionView} view */
export async function documentsScreen(view) {
  const { caller, collection, signal } = view;
  const content = h("div.page");
  const split = splitWithReader(view, content, () => remember({ document: "", tenant: "" }));
  const list = documentList(view, split);
  const isOfVectors = (await list.load(null)) === 0 && !collection.embedder && collection.points > 0;
  async function remove() {
    if (await deleteCollection(collection.name)) forgetConversations(view);
  }
  fill(
    content,
    heading("Documents", may(caller, collection.name, "manage") && button("Delete the collection", remove)),
    await syncNote(view),
    isOfVectors
      ? noDocuments(view)
      : [may(caller, collection.name, "write") && dropZone(collection, content), list.elements],
  );
  uploadsOf(collection).events.addEventListener("stored", list.reload, { signal });
  const wanted = view.params.get("document");
  if (wanted) split.open({ document: wanted, tenant: view.params.get("tenant") ?? undefined });
  return split.element;
}
