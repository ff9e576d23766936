// Says whose the things in the browser's storage are, keeps what is typed, and wipes it all at a sign-out.
//
// A tab's key and drafts are in its own session storage, which no other tab can wipe. So all tabs that are
// signed in share a random mark in the local storage, and each has a copy. A tab whose copy differs has missed
// a sign-out, also if it was closed or asleep then.
import { toast } from "./widgets.js";

const MARK = "shoal.sign-in";
const DRAFT = "shoal.draft";
/** The server gives these names to callers that are no tenants, but a tenant may have one too. */
const BUILT_IN = ["operator", "reader", "anybody"];

const wiping = new AbortController();
/** It is aborted when this tab signs out. */
export const signedOut = wiping.signal;

/** @type {(string | undefined)[]} */
let owner = [];

export const randomId = () => crypto.getRandomValues(new BigUint64Array(1))[0].toString(36);

export function hasMissedSignOut() {
  const own = sessionStorage.getItem(MARK);
  return own !== null && own !== localStorage.getItem(MARK);
}

/**
 * Returns whether the item is stored. Work that ends after a sign-out stores nothing.
 * @param {Storage} storage
 * @param {string} key
 * @param {string} value
 */
export function store(storage, key, value) {
  if (signedOut.aborted || hasMissedSignOut()) return false;
  try {
    storage.setItem(key, value);
    return true;
  } catch {
    toast("bad", "The browser's storage is full, so a reload loses this. Delete some conversations.");
    return false;
  }
}

/** Lets a sign-out in any tab end this tab's sign-in too. */
export function shareSignIn() {
  const mark = localStorage.getItem(MARK) ?? randomId();
  if (store(localStorage, MARK, mark)) store(sessionStorage, MARK, mark);
}

/** A mark in the local storage shows that somebody has signed in anew, and what is there is theirs. */
export function wipeTab() {
  wiping.abort();
  sessionStorage.clear();
  if (localStorage.getItem(MARK) === null) localStorage.clear();
}

/**
 * Names the person or tenant whose things this page keeps and shows.
 * @param {Caller} caller
 */
export function keepFor({ name, role, subject }) {
  // A tenant's key is named "tenant/id", and the id changes with the key.
  const account = name.includes(":") ? name : name.split("/")[0];
  owner = [role === "tenant" && BUILT_IN.includes(account) ? `${account}/` : account, subject];
}

/**
 * Returns the key of an item that only its owner is shown.
 * @param {string} kind
 * @param {string[]} names
 */
export const ownKey = (kind, ...names) => kind + JSON.stringify([...owner, ...names]);

/**
 * @param {Storage} storage
 * @param {string} prefix
 */
export const keysOf = (storage, prefix) => Object.keys(storage).filter((key) => key.startsWith(prefix));

export const hasDrafts = () => keysOf(sessionStorage, DRAFT).length > 0;

/**
 * Returns a text that lasts as long as the tab, through other screens and reloads. Null stands for none.
 * @param {string[]} names
 */
export function draftOf(...names) {
  const key = ownKey(DRAFT, ...names);
  return {
    get: () => sessionStorage.getItem(key),
    /** @param {string | null} text */
    set(text) {
      if (text === null) sessionStorage.removeItem(key);
      else store(sessionStorage, key, text);
    },
  };
}

/**
 * Gives a field what was last typed into a field of this name, and keeps what is typed from now on.
 * @template {HTMLInputElement | HTMLTextAreaElement} Field
 * @param {Field} field
 * @param {string[]} names
 */
export function drafted(field, ...names) {
  const draft = draftOf(...names);
  field.value = draft.get() ?? field.value;
  field.addEventListener("input", () => draft.set(field.value === field.defaultValue ? null : field.value));
  return field;
}

/**
 * Changes a field and its draft, as typing does.
 * @param {HTMLInputElement | HTMLTextAreaElement} field
 * @param {string} text
 */
export function retype(field, text) {
  field.value = text;
  field.dispatchEvent(new Event("input"));
}
