// Keeps conversations in the browser's local storage, one item each, by person or tenant and by collection.
import { h } from "./dom.js";
import { date } from "./format.js";
import { go, link, params, remember } from "./route.js";
import { dialog, iconButton, refill, toast } from "./widgets.js";

/**
 * The conversations that this page has opened, by their keys. An answer goes on while another screen is shown.
 * @type {Map<string, Conversation>}
 */
const opened = new Map();
/** @type {Map<string, string>} */
const lastOpened = new Map();
const changes = new EventTarget();

/**
 * A tenant's key is named "tenant/id", and the id changes with the key.
 * @param {Caller} caller
 * @param {string} collection
 */
function prefixOf({ name, subject }, collection) {
  const owner = name.includes(":") ? name : name.split("/")[0];
  return `shoal.conversation${JSON.stringify([owner, subject, collection])}`;
}

/** @param {string} prefix */
const keysOf = (prefix) => Object.keys(localStorage).filter((key) => key.startsWith(prefix));

/**
 * @param {string} key
 * @returns {Kept | null}
 */
const load = (key) => JSON.parse(localStorage.getItem(key) ?? "null");

/**
 * Takes in the turns that another tab has added.
 * @param {Conversation} conversation
 */
function merge({ key, turns }) {
  turns.push(...(load(key)?.turns ?? []).filter(({ at }) => !turns.some((turn) => turn.at === at)));
  turns.sort((a, b) => a.at - b.at);
}

/**
 * Returns the conversation that the address names, or else the last one of this page, or a new one.
 * @param {CollectionView} view
 */
export function openConversation({ caller, collection, params }) {
  const prefix = prefixOf(caller, collection.name);
  const last = opened.get(prefix + lastOpened.get(prefix));
  const asked = params.get("chat") ?? last?.id ?? "new";
  const id = asked === "new" ? crypto.getRandomValues(new BigUint64Array(1))[0].toString(36) : asked;
  const key = prefix + id;
  const choices = { effort: "auto", model: "", ...last?.choices, scope: [] };
  const kept = asked === "new" ? { choices, turns: [] } : load(key);
  const conversation = opened.get(key) ?? (kept && { ...kept, id, key, running: null, onChange() {} });
  if (!conversation) return null;
  merge(conversation);
  opened.set(key, conversation);
  lastOpened.set(prefix, id);
  if (conversation.turns.length > 0) remember({ chat: id });
  changes.dispatchEvent(new Event("change"));
  return conversation;
}

/**
 * The steps and the uncited passages are not kept, since they are large and have text of other documents.
 * @param {Conversation} conversation
 */
export function keep(conversation) {
  if (!opened.has(conversation.key)) return;
  merge(conversation);
  const turns = conversation.turns
    .filter(({ answer }) => answer)
    .map(({ at, question, answer, citations }) => ({ at, question, answer, citations }));
  try {
    localStorage.setItem(conversation.key, JSON.stringify({ choices: conversation.choices, turns }));
  } catch {
    toast("bad", "The browser's storage is full, so this answer is not kept. Delete some conversations.");
  }
  changes.dispatchEvent(new Event("change"));
}

/** @param {string} key */
function forget(key) {
  opened.get(key)?.running?.abort();
  opened.delete(key);
  localStorage.removeItem(key);
  changes.dispatchEvent(new Event("change"));
}

/** @param {CollectionView} view */
export function forgetConversations({ caller, collection }) {
  keysOf(prefixOf(caller, collection.name)).forEach(forget);
}

/**
 * Lists the kept conversations by their first questions, the latest first.
 * @param {View} view
 * @param {string} collection
 */
export function conversationList({ caller, signal }, collection) {
  const prefix = prefixOf(caller, collection);
  const element = h("nav.conversations", { "aria-label": "Conversations" });
  /** @param {{ key: string, turns: Turn[] }} conversation */
  function entry({ key, turns: [{ question, at }] }) {
    const chat = key.slice(prefix.length);
    const isShown = chat === params().get("chat");
    function action() {
      forget(key);
      if (isShown) go(link({ chat: "new" }));
    }
    const remove = () =>
      dialog(
        { title: "Delete this conversation?", verb: "Delete", danger: true, action },
        h("p", {}, question),
      );
    const title = `${question} (${date(new Date(at).toISOString())})`;
    const onclick = () => element.closest("dialog")?.close();
    const anchor = h(
      "a",
      { href: link({ chat }), title, dir: "auto", "aria-current": isShown && "page", onclick },
      question,
    );
    return h("div", {}, anchor, iconButton("trash", `Delete “${question}”`, remove));
  }
  function draw() {
    const all = keysOf(prefix).map((key) => ({ key, turns: load(key)?.turns ?? [] }));
    all.sort((a, b) => (b.turns.at(-1)?.at ?? 0) - (a.turns.at(-1)?.at ?? 0));
    refill(
      element,
      all.length > 0 ? all.map(entry) : h("small", {}, "This browser will keep your conversations here."),
    );
  }
  changes.addEventListener("change", draw, { signal });
  addEventListener("storage", draw, { signal });
  draw();
  return element;
}
