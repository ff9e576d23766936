// The screen Documents: adds files to a collection, lists what it has, and deletes.
import { deleteCollection, may, noDocuments } from "./collections.js";
import { forgetConversations } from "./conversations.js";
import { countDocuments, documentList } from "./document_list.js";
import { fill, h, icon } from "./dom.js";
import { droppedFiles, pickedFiles } from "./folders.js";
import { lookAgain } from "./live.js";
import { splitWithReader } from "./reader.js";
import { remember } from "./route.js";
import { syncNote } from "./sources.js";
import { uploadsOf } from "./uploads.js";
import { button, heading, messageOf, notice, toast } from "./widgets.js";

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

/** @param {CollectionView} view */
export async function documentsScreen(view) {
  const { caller, collection, signal } = view;
  const content = h("div.page");
  const split = splitWithReader(view, content, () => remember({ document: "", tenant: "" }));
  /** @param {DocumentInfo} info */
  function open({ id, tenant }) {
    remember({ document: id, tenant: tenant ?? "" });
    split.open({ document: id, tenant });
  }
  const isOfVectors = !collection.embedder && collection.points > 0 && (await countDocuments(view)) === 0;
  const mayAdd = may(caller, collection, "write") && !isOfVectors;
  const command = h("code", {}, `shoal ingest --watch ${collection.name} FOLDER`);
  const none = mayAdd
    ? h("p.hint", {}, "No documents yet. To keep a folder in sync, run ", command)
    : noDocuments(view);
  const [list, note] = await Promise.all([documentList(view, open, none), syncNote(view)]);
  async function remove() {
    if (await deleteCollection(collection.name)) forgetConversations(view);
  }
  fill(
    content,
    heading("Documents", may(caller, collection, "manage") && button("Delete the collection", remove)),
    collection.isReadOnly &&
      notice("plain", "This collection is an attached publication, and can only be read."),
    note,
    mayAdd && dropZone(collection, content),
    list,
  );
  uploadsOf(collection).events.addEventListener("stored", lookAgain, { signal });
  const wanted = view.params.get("document");
  if (wanted) split.open({ document: wanted, tenant: view.params.get("tenant") ?? undefined });
  return split.element;
}
