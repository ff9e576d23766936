// Turns chosen or dropped files and folders into uploads. The server decides what is left out of a
// folder, by the rules of `shoal ingest`. A file that is chosen by itself is always read.
import { call, path } from "./api.js";
import { messageOf } from "./widgets.js";

/** @typedef {import("./uploads.js").Upload} Upload */
/**
 * @typedef {{ name: string, file?: () => Promise<File>, children?: () => Promise<Entry[]> }} Entry
 */
/** @typedef {{ path: string, data?: string }} Offered */

/** The server looks for secrets in files up to this size. */
const SECRET_BYTES_MAX = 64 * 1024;
const ENTRIES_PER_REQUEST = 1000;
const FILES_PER_REQUEST = 64;
const REMEDY = "To store it, choose it by itself.";

/** @type {Record<string, string>} */
const REASONS = {
  shoalignore: "A .shoalignore names it.",
  gitignore: "A .gitignore names it.",
  hidden: "It is hidden.",
  secret: `It holds secrets. ${REMEDY}`,
  leftover: "It is an editor's copy or a system file.",
};

/**
 * @param {File} file
 * @returns {Promise<string>}
 */
function base64Of(file) {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).split("base64,").at(1) ?? "");
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(file);
  });
}

/**
 * @template T
 * @param {T[]} list
 * @param {number} size
 */
function* batches(list, size) {
  for (let at = 0; at < list.length; at += size) yield list.slice(at, at + size);
}

class Walk {
  /** @type {Upload[]} */
  uploads = [];
  #collection;
  #top;

  /**
   * @param {string} collection
   * @param {string} top the name of the folder, with which all ids begin
   */
  constructor(collection, top) {
    this.#collection = collection;
    this.#top = top;
  }

  /**
   * @param {string} below
   * @param {string} leftOut
   */
  #leaveOut(below, leftOut) {
    this.uploads.push({ id: `${this.#top}/${below}`.replace(/\/$/, ""), leftOut });
  }

  /**
   * Returns the entries that the server takes, and notes the others.
   * @template {Offered} T
   * @param {T[]} entries
   * @param {Offered[]} ignoreFiles
   */
  async #select(entries, ignoreFiles) {
    const body = {
      entries: entries.map(({ path, data }) => ({ path, data })),
      ignore_files: ignoreFiles,
    };
    /** @type {{ entries: string[] }} */
    const reply = await call("POST", path`/v1/collections/${this.#collection}/documents/select`, { body });
    return entries.filter((entry, i) => {
      const rule = reply.entries[i];
      if (rule !== "taken") this.#leaveOut(entry.path, REASONS[rule] ?? rule);
      return rule === "taken";
    });
  }

  /**
   * @param {(Entry & Offered)[]} entries files that their names do not leave out
   * @param {Offered[]} ignoreFiles
   */
  async #addFiles(entries, ignoreFiles) {
    const read = [];
    for (const { path, file: open } of entries) {
      try {
        const file = await open?.();
        if (file)
          read.push({
            path,
            file,
            data: file.size > SECRET_BYTES_MAX ? "" : await base64Of(file),
          });
      } catch (error) {
        this.#leaveOut(path, messageOf(error));
      }
    }
    for (const { path, file } of await this.#select(read, ignoreFiles)) {
      this.uploads.push({ id: `${this.#top}/${path}`, file });
    }
  }

  /**
   * Nothing is taken of a folder whose rules are not known.
   * @param {Entry} folder
   * @param {string} below its path below the top, with a slash; empty for the top
   * @param {Offered[]} above the ignore files of the folders above it
   */
  async visit(folder, below, above) {
    try {
      const children = (await folder.children?.()) ?? [];
      const entries = children.map((entry) => ({
        ...entry,
        path: below + entry.name + (entry.file ? "" : "/"),
      }));
      const ignoreFiles = [...above];
      for (const { name, path, file } of entries) {
        if (file && [".shoalignore", ".gitignore"].includes(name)) {
          ignoreFiles.push({ path, data: await base64Of(await file()) });
        }
      }
      const taken = [];
      for (const some of batches(entries, ENTRIES_PER_REQUEST)) {
        taken.push(...(await this.#select(some, ignoreFiles)));
      }
      const files = taken.filter((entry) => entry.file);
      for (const some of batches(files, FILES_PER_REQUEST)) await this.#addFiles(some, ignoreFiles);
      for (const entry of taken) {
        if (!entry.file) await this.visit(entry, entry.path, ignoreFiles);
      }
    } catch (error) {
      this.#leaveOut(below, messageOf(error));
    }
  }
}

/**
 * @param {string} collection
 * @param {Entry[]} entries
 */
async function uploadsFrom(collection, entries) {
  /** @type {Upload[][]} */
  const found = [];
  for (const entry of entries) {
    const walk = new Walk(collection, entry.name);
    if (!entry.file) await walk.visit(entry, "", []);
    found.push(entry.file ? [{ id: entry.name, file: await entry.file() }] : walk.uploads);
  }
  return found.flat();
}

/**
 * @param {{ names: string[], file: File }[]} files each with the parts of its path
 * @returns {Entry[]}
 */
function pickedEntries(files) {
  return [...Map.groupBy(files, ({ names }) => names[0])].map(([name, within]) => {
    if (within[0].names.length === 1) return { name, file: async () => within[0].file };
    const inner = () => within.map(({ names, file }) => ({ names: names.slice(1), file }));
    return { name, children: async () => pickedEntries(inner()) };
  });
}

/**
 * @param {string} collection
 * @param {FileList | null} files of an input; those of a folder have their paths
 */
export function pickedFiles(collection, files) {
  const all = [...(files ?? [])].map((file) => ({
    names: (file.webkitRelativePath || file.name).split("/"),
    file,
  }));
  return uploadsFrom(collection, pickedEntries(all));
}

/**
 * @param {FileSystemEntry} entry
 * @returns {Entry}
 */
function droppedEntry(entry) {
  const { name } = entry;
  if (entry.isFile) {
    const file = /** @type {FileSystemFileEntry} */ (entry);
    return { name, file: () => new Promise((resolve, reject) => file.file(resolve, reject)) };
  }
  async function children() {
    const reader = /** @type {FileSystemDirectoryEntry} */ (entry).createReader();
    const found = [];
    for (;;) {
      /** @type {FileSystemEntry[]} */
      const more = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
      if (more.length === 0) return found;
      found.push(...more.map(droppedEntry));
    }
  }
  return { name, children };
}

/**
 * @param {string} collection
 * @param {DataTransfer | null} transfer
 */
export function droppedFiles(collection, transfer) {
  const entries = [...(transfer?.items ?? [])].flatMap((item) => {
    const entry = item.webkitGetAsEntry();
    const file = item.getAsFile();
    return entry ? [droppedEntry(entry)] : file ? [{ name: file.name, file: async () => file }] : [];
  });
  return uploadsFrom(collection, entries);
}
