// Lists, describes, makes and deletes collections, and knows what the caller may do with them.

import { call, path } from "./api.js";
import { dialog } from "./dialog.js";
import { h, icon } from "./dom.js";
import { byName } from "./format.js";
import { go, link } from "./route.js";
import { button, empty, field } from "./widgets.js";

/**
 * The server decides what a key may do. This only keeps buttons away that it would refuse.
 * @param {Caller} caller
 * @param {Collection} collection
 * @param {"write" | "manage"} needed
 */
export function may({ grants }, { name, isReadOnly }, needed) {
  if (isReadOnly) return false;
  const grant = grants.find(({ collections }) => {
    const parts = collections.split("*").map((part) => part.replace(/[\\^$.+?()[\]{}|]/g, "\\$&"));
    return new RegExp(`^${parts.join(".*")}$`, "s").test(name);
  });
  return grant?.access === "manage" || grant?.access === needed;
}

/** @param {Caller} caller */
export function mayCreate({ grants }) {
  return grants.some((grant) => grant.access === "manage" && !grant.collections.startsWith("vs_private:"));
}

/**
 * Such a caller gets a console without the screens of operators and programmers.
 * @param {Caller} caller
 */
export function onlyReads({ role, grants }) {
  return role === "tenant" && grants.every((grant) => grant.access === "read");
}

/** @param {AbortSignal} signal */
export async function listCollections(signal) {
  /** @type {{ collections: { name: string }[] }} */
  const { collections } = await call("GET", "/collections", { signal });
  return collections.map(({ name }) => name).sort(byName);
}

/**
 * @typedef {{ size: number, multivector_config?: object }} VectorSettings
 * @typedef {object} CollectionInfo
 * @property {number} points_count
 * @property {string} [created_at]
 * @property {{ write_mark?: string, read_only?: boolean }} shoal
 * @property {Record<string, { data_type: string }>} [payload_schema]
 * @property {{ embedder?: string, params: { vectors?: VectorSettings | Record<string, VectorSettings> } }} config
 */

/** It emits "loaded" with each collection that is loaded, as the shell does again and again for the shown one. */
export const collectionEvents = new EventTarget();

/**
 * @param {string} name
 * @param {AbortSignal} signal
 * @returns {Promise<Collection>}
 */
export async function loadCollection(name, signal) {
  /** @type {CollectionInfo} */
  const {
    points_count,
    created_at,
    shoal,
    payload_schema = {},
    config,
  } = await call("GET", path`/collections/${name}`, { signal });
  const { vectors = {} } = config.params;
  const spaces = /** @type {Record<string, VectorSettings>} */ (
    "size" in vectors && typeof vectors.size === "number" ? { "": vectors } : vectors
  );
  const detail = {
    name,
    created: created_at,
    points: points_count,
    writeMark: shoal.write_mark,
    isReadOnly: shoal.read_only,
    embedder: config.embedder,
    vectors: Object.keys(spaces).filter((space) => !spaces[space].multivector_config),
    fields: Object.fromEntries(Object.entries(payload_schema).map(([key, index]) => [key, index.data_type])),
  };
  collectionEvents.dispatchEvent(new CustomEvent("loaded", { detail }));
  return detail;
}

export async function createCollection() {
  const name = h("input", { required: true, placeholder: "notes", autocapitalize: "none" });
  const keep = h("input", { type: "checkbox", checked: true });
  const action = () =>
    call("PUT", path`/v1/collections/${name.value.trim()}`, {
      body: keep.checked ? {} : { keep_originals: false },
    });
  const isMade = await dialog(
    { title: "New collection", verb: "Create", action },
    field("Name", name, "A collection holds the documents that you search together."),
    h("label.check", {}, keep, "Keep the original files, so that a citation can show its page"),
  );
  if (isMade) go(link({ collection: name.value.trim(), screen: "documents" }));
}

/** @param {string} name */
export async function deleteCollection(name) {
  const typed = h("input", { required: true, autocapitalize: "none" });
  const action = () => {
    if (typed.value !== name) throw new Error("That is not the collection's name.");
    return call("DELETE", path`/collections/${name}`);
  };
  const isDeleted = await dialog(
    { title: `Delete ${name}?`, verb: "Delete", danger: true, action },
    h(
      "p",
      {},
      "All its documents and points are deleted, those of every tenant. Only a backup brings them back.",
    ),
    field("Type its name", typed),
  );
  if (isDeleted) go(link({ collection: "", screen: "documents" }));
  return isDeleted;
}

/** @param {Caller} caller */
export function noCollections(caller) {
  const content = mayCreate(caller)
    ? empty(
        "database",
        "Make your first collection",
        "Drop files into it, and ask them questions. Each answer cites the place that it came from.",
        button([icon("plus"), "New collection"], createCollection, { class: "primary", "data-first": true }),
      )
    : empty(
        "database",
        "No collection yet",
        "There is none that your key may read. The operator can make one.",
      );
  return [h("h1.unseen", {}, "Welcome"), content];
}

/**
 * Stands in the place of a screen about documents, if the collection has none.
 * @param {CollectionView} view
 */
export function noDocuments({ caller, collection }) {
  if (!collection.embedder && collection.points > 0) {
    const points = h(
      "a.button.primary",
      { href: link({ screen: "search", tab: "points" }) },
      "Browse its points",
    );
    return empty(
      "database",
      "No documents here",
      "This collection holds vectors that a program has stored.",
      points,
    );
  }
  if (!may(caller, collection, "write")) {
    return empty("documents", "No documents yet", "This collection has none that you may read.");
  }
  const add = h("a.button.primary", { href: link({ screen: "documents" }) }, icon("upload"), "Add documents");
  return empty(
    "documents",
    "No documents yet",
    "Add PDF files, Office documents, mail, notes or a whole folder.",
    add,
  );
}
