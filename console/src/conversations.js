// Keeps conversations in the browser's local storage, one item each, by person or tenant and by collection.
import { dialog } from "./dialog.js";
import { h } from "./dom.js";
import { date } from "./format.js";
import { link, params, remember } from "./route.js";
import { keysOf, ownKey, randomId, store } from "./storage.js";
import { iconButton, refill } from "./widgets.js";

const KIND = "shoal.conversation";

/**
 * The conversations that this page has opened, by their keys. An answer goes on while another screen is shown.
 * @type {Map<string, Conversation>}
 */
const opened = new Map();
/** @type {Map<string, string>} */
const lastOpened = new Map();
const changes = new EventTarget();

/** @param {string} collection */
const prefixOf = (collection) => ownKey(KIND, collection);

/** Counts those of every person and collection. */
export const countConversations = () => keysOf(localStorage, KIND).length;

/**
 * @param {string} key
 * @returns {Kept | null}
 */
const load = (key) => JSON.parse(localStorage.getItem(key) ?? "null");

/** @param {string} key */
function forget(key) {
  const conversation = opened.get(key);
  opened.delete(key);
  localStorage.removeItem(key);
  changes.dispatchEvent(new Event("change"));
  if (!conversation) return;
  conversation.isDeleted = true;
  conversation.running?.abort();
  conversation.onChange();
}

/**
 * Takes in what another tab has done: its questions, its answers, or the deletion.
 * @param {Conversation} conversation
 */
function merge(conversation) {
  const { key, turns, isStored } = conversation;
  const kept = load(key);
  if (isStored && !kept) forget(key);
  for (const other of kept?.turns ?? []) {
    const own = turns.find(({ at }) => at === other.at);
    if (!own) turns.push(other);
    else if (other.answer && !own.answer) Object.assign(own, other);
  }
  turns.sort((a, b) => a.at - b.at);
}

addEventListener("storage", ({ key }) => {
  const conversation = opened.get(key ?? "");
  if (!conversation) return;
  merge(conversation);
  conversation.onChange();
});

/**
 * Returns the conversation that the address names, or else the last one of this page, or a new one.
 * @param {CollectionView} view
 */
export function openConversation({ collection, params }) {
  const prefix = prefixOf(collection.name);
  const last = opened.get(prefix + lastOpened.get(prefix));
  const asked = params.get("chat") ?? last?.id ?? "new";
  const id = asked === "new" ? randomId() : asked;
  const key = prefix + id;
  const choices = { effort: "auto", model: "", ...last?.choices, scope: [] };
  const kept = asked === "new" ? { choices, turns: [] } : load(key);
  const state = { id, key, isStored: asked !== "new", isDeleted: false, running: null, onChange() {} };
  const conversation = opened.get(key) ?? (kept && { ...kept, ...state });
  if (conversation) merge(conversation);
  if (!conversation || conversation.isDeleted) return null;
  opened.set(key, conversation);
  lastOpened.set(prefix, id);
  if (conversation.turns.length > 0) remember({ chat: id });
  changes.dispatchEvent(new Event("change"));
  return conversation;
}

/**
 * A question is kept before it has an answer. The steps and the uncited passages are not kept, since they are
 * large and have text of other documents. Nor is what holds only for now: a citation's state or problem.
 * @param {Conversation} conversation
 */
export function keep(conversation) {
  merge(conversation);
  if (conversation.isDeleted) return;
  const turns = conversation.turns.map(({ at, question, answer, citations }) => ({
    at,
    question,
    answer,
    citations: citations.map(({ state: _state, problem: _problem, ...lasting }) => lasting),
  }));
  const text = JSON.stringify({ choices: conversation.choices, turns });
  if (store(localStorage, conversation.key, text)) conversation.isStored = true;
  changes.dispatchEvent(new Event("change"));
}

/** @param {CollectionView} view */
export function forgetConversations({ collection }) {
  keysOf(localStorage, prefixOf(collection.name)).forEach(forget);
}

/**
 * Lists the kept conversations by their first questions, the latest first.
 * @param {View} view
 * @param {string} collection
 */
export function conversationList({ signal }, collection) {
  const prefix = prefixOf(collection);
  const element = h("nav.conversations", { "aria-label": "Conversations" });
  /** @param {{ key: string, turns: Turn[] }} conversation */
  function entry({ key, turns: [{ question, at }] }) {
    const chat = key.slice(prefix.length);
    const isShown = chat === params().get("chat");
    const action = () => forget(key);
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
    const all = keysOf(localStorage, prefix).map((key) => ({ key, turns: load(key)?.turns ?? [] }));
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
