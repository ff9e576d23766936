// Shows the turns of a conversation: each question with its answer, or with why it has none.
import { answerView } from "./answer.js";
import { fill, h } from "./dom.js";
import { standingOf } from "./standing.js";
import { button, notice } from "./widgets.js";

const WITHHELD = "This answer is withheld. A document that it cites is gone, or you may no longer read it.";
const UNANSWERED = "This question has no answer. It was interrupted, or another tab is still waiting for it.";
const UNCHECKED = "This answer is shown once its sources have been checked.";

/**
 * @typedef {object} Actions
 * @property {(citation: Citation) => void} open
 * @property {(question: string) => void} ask
 * @property {(turn: Turn) => void} retry
 */

/**
 * @param {Turn} turn
 * @param {boolean} isBusy whether the conversation waits for an answer
 * @param {Actions} actions
 */
function replyView(turn, isBusy, { open, ask, retry }) {
  /**
   * @param {string} label
   * @param {() => void} action
   */
  const offer = (label, action) => h("div.row", {}, button(label, action, { disabled: isBusy }));
  if (turn.isRunning) return turn.progress;
  if (!turn.answer)
    return [turn.progress ?? notice("plain", UNANSWERED), offer("Try again", () => retry(turn))];
  const standing = standingOf(turn);
  if (!standing) return notice("plain", UNCHECKED);
  const again = standing !== "stands" && offer("Ask again", () => ask(turn.question));
  return standing === "gone" ? [notice("warn", WITHHELD), again] : answerView(turn.answer, turn, open, again);
}

/**
 * Makes a thread, and a function that draws those of its turns that have changed.
 * @param {Conversation} conversation
 * @param {Actions} actions
 */
export function threadView(conversation, actions) {
  const element = h("div.thread", { role: "log", "aria-label": "Conversation" });
  /** @type {Map<Turn, { article: HTMLElement, reply: HTMLElement, state: string }>} */
  const drawn = new Map();
  /** @param {Turn} turn */
  function turnView(turn) {
    let view = drawn.get(turn);
    if (!view) {
      const reply = h("div.reply.stack");
      const article = h("article.turn", {}, h("h2.question", { dir: "auto" }, turn.question), reply);
      view = { article, reply, state: "" };
      drawn.set(turn, view);
    }
    const isBusy = Boolean(conversation.running);
    const hasOffer = !turn.answer || standingOf(turn) !== "stands";
    const { passages = [], sources = [] } = turn.found ?? {};
    const cited = [...turn.citations, ...passages, ...sources];
    const states = cited.map(({ state, problem, excerpt }) => [state, problem, Boolean(excerpt)]);
    const state = JSON.stringify([turn.isRunning, Boolean(turn.answer), hasOffer && isBusy, states]);
    if (state !== view.state) fill(view.reply, replyView(turn, isBusy, actions));
    view.state = state;
    view.reply.ariaBusy = turn.isRunning ? "true" : null;
    return view.article;
  }
  return { element, draw: () => fill(element, conversation.turns.map(turnView)) };
}
