// The screen Ask: a conversation with the documents of a collection.

import { hitsView, strongHits, textView } from "./answer.js";
import { call, events, path, send } from "./api.js";
import { noDocuments } from "./collections.js";
import { conversationList, keep, openConversation } from "./conversations.js";
import { dialog } from "./dialog.js";
import { fill, h, icon } from "./dom.js";
import { gatherEvidence, reviewEvidence } from "./evidence.js";
import { count } from "./format.js";
import { watch } from "./live.js";
import { scopeButton, scopeFilter } from "./names.js";
import { splitWithReader } from "./reader.js";
import { go, link, remember } from "./route.js";
import { lostSources } from "./scope.js";
import { syncNote } from "./sources.js";
import { standingOf } from "./standing.js";
import { drafted, retype } from "./storage.js";
import { threadView } from "./thread.js";
import {
  button,
  empty,
  failure,
  heading,
  iconButton,
  messageOf,
  notice,
  select,
  waiting,
} from "./widgets.js";

/** So many earlier messages are sent with a question. */
const HISTORY = 8;
/** The answers in view are checked against their documents so often. */
const REVIEW_EVERY_MS = 10_000;

/**
 * Follows a growing answer, unless the user has scrolled away from the end of the conversation.
 * @param {HTMLElement} reply
 * @param {() => void} grow
 */
function keepInView(reply, grow) {
  const scroller = reply.closest(".scroller");
  const isAtEnd = scroller && scroller.scrollHeight - scroller.scrollTop - scroller.clientHeight < 40;
  grow();
  if (isAtEnd) scroller.scrollTop = scroller.scrollHeight;
}

/**
 * Shows the events of an answer as they come, and returns all that they have told.
 * @param {Response} response
 * @param {HTMLElement} reply
 * @param {(citation: Citation) => void} open
 */
async function follow(response, reply, open) {
  const growing = h("div", {}, waiting("Searching"));
  fill(reply, growing);
  /** @type {Citation[]} */
  let sources = [];
  let text = "";
  /** @type {Citation[]} */
  let passages = [];
  /** @type {{ citations: Citation[], sentences: Sentence[] }} */
  let cited = { citations: [], sentences: [] };
  for await (const event of /** @type {AsyncGenerator<AnswerEvent>} */ (events(response))) {
    if (event.type === "passages") {
      passages = event.passages;
      const documents = new Set(passages.map((passage) => passage.document)).size;
      const read = `${count(passages.length, "passage")} of ${count(documents, "document")}`;
      sources = event.sources;
      fill(growing, waiting(`Reading ${read}`));
      fill(reply, growing, hitsView("Found so far", strongHits(sources), open));
    } else if (event.type === "step") {
      fill(growing, waiting(`${event.tool}: ${event.detail}`));
    } else if (event.type === "token") {
      text += event.text;
      keepInView(reply, () => fill(growing, h("div.answer", {}, textView(text, true))));
    } else if (event.type === "citations") {
      cited = event;
      passages = event.passages ?? passages;
    } else if (event.type === "error") {
      throw new Error(event.message);
    } else if (event.type === "done") {
      const { trace, evidence: _, ...answer } = event;
      return {
        answer,
        trace,
        passages,
        sources,
        sentences: cited.sentences,
        // The hits are not saved with a conversation, so the best one is kept here.
        citations: answer.verdict === "no_answer" ? sources.slice(0, 1) : cited.citations,
      };
    }
  }
  throw new Error("The connection ended before the answer did.");
}

/**
 * Returns the messages that lead up to a turn. An answer whose sources have changed is left out, so that it
 * is not repeated, but its question still says what the next one is about.
 * @param {Turn[]} turns
 * @param {Turn} turn
 */
function messagesFor(turns, turn) {
  const history = turns.slice(0, turns.indexOf(turn)).flatMap((earlier) => {
    const standing = earlier.answer && standingOf(earlier);
    if (!standing || standing === "gone") return [];
    const question = { role: "user", content: earlier.question };
    return standing === "stands"
      ? [question, { role: "assistant", content: earlier.answer?.answer }]
      : question;
  });
  return [...history.slice(-HISTORY), { role: "user", content: turn.question }];
}

/**
 * Answers a turn of the conversation. Its question is kept first, so nothing that follows can lose it.
 * @param {string} collection
 * @param {Conversation} conversation
 * @param {Turn} turn
 * @param {(citation: Citation) => void} open
 */
async function answerTurn(collection, conversation, turn, open) {
  const progress = h("div.stack", {}, waiting("Searching"));
  const { effort, model, scope } = conversation.choices;
  conversation.running = new AbortController();
  const { signal } = conversation.running;
  Object.assign(turn, { isRunning: true, progress });
  keep(conversation);
  conversation.onChange();
  const article = progress.closest("article");
  article?.scrollIntoView();
  try {
    const [lost] = await Promise.all([
      lostSources(collection, scope, signal),
      reviewEvidence(collection, conversation.turns, signal),
    ]);
    conversation.onChange();
    if (lost) throw new Error(lost);
    const body = {
      messages: messagesFor(conversation.turns, turn),
      effort,
      filter: scopeFilter(scope),
      stream: true,
      ...(model && effort !== "quick" && { model }),
    };
    const response = await send("POST", path`/v1/collections/${collection}/ask?trace=true`, { body, signal });
    const { answer, trace, sources, ...cited } = await follow(response, progress, open);
    const found = { trace, sources, passages: cited.passages };
    Object.assign(turn, { answer, citations: gatherEvidence(cited), found });
    await reviewEvidence(collection, [turn], signal).catch((error) => {
      for (const citation of turn.citations) citation.problem = messageOf(error);
    });
    keep(conversation);
  } catch (error) {
    progress.querySelector(".waiting")?.remove();
    progress.append(
      signal.aborted ? notice("plain", "You stopped this answer. It was not checked.") : failure(error),
    );
  }
  turn.isRunning = false;
  conversation.running = null;
  conversation.onChange();
  article?.scrollIntoView({ block: "nearest" });
}

/**
 * @param {string} collection
 * @param {DocumentInfo[]} documents
 * @param {(question: string) => void} onAsk
 */
function welcome(collection, documents, onAsk) {
  const questions = ["What are these documents about?", ...documents.map(({ id }) => `Summarise ${id}`)];
  return h(
    "div.empty",
    {},
    h("div.sign", {}, icon("ask")),
    h("h2", {}, `Ask ${collection}`),
    h("p", {}, "Each answer comes from your documents, and shows the passage that supports it."),
    h(
      "div.row",
      {},
      questions.map((question) => button(question, () => onAsk(question), { class: "pill" })),
    ),
  );
}

/**
 * Makes the controls for the sources, the model and the effort of the next questions.
 * @param {CollectionView} view
 * @param {Choices} choices
 */
async function choosers(view, choices) {
  /** @type {{ data: { id: string, kind: string }[] }} */
  const { data } = await call("GET", "/v1/models", { signal: view.signal });
  const generators = data.filter(({ id, kind }) => kind === "generator" && id !== "default");
  const names = [...new Set(["", ...generators.map(({ id }) => id), choices.model])];
  function onchange() {
    Object.assign(choices, { model: model.value, effort: effort.value });
    model.disabled = effort.value === "quick";
  }
  /** @type {[string, string][]} */
  const models = names.map((name) => [name, name || "Default model"]);
  const model = select(models, choices.model, {
    "aria-label": "Model",
    hidden: names.length === 1,
    onchange,
  });
  const efforts = Object.entries({ quick: "Quick", auto: "Auto", thorough: "Thorough" });
  const title = "Quick never asks the language model, and Thorough always does.";
  const effort = select(efforts, choices.effort, { "aria-label": "Effort", title, onchange });
  onchange();
  return [scopeButton(view, choices.scope, (scope) => Object.assign(choices, { scope })), model, effort];
}

/**
 * @param {Conversation} conversation
 * @param {Child} controls
 * @param {(question: string) => void} onAsk
 */
function composer(conversation, controls, onAsk) {
  const input = h("textarea", {
    rows: 1,
    dir: "auto",
    placeholder: "Ask a question",
    "aria-label": "Question",
    "data-first": true,
    onkeydown: (event) => {
      if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;
      event.preventDefault();
      if (!conversation.running) form.requestSubmit();
    },
  });
  drafted(input, "question");
  const submit = h("button.button.primary.square");
  /** @param {SubmitEvent} event */
  function onsubmit(event) {
    event.preventDefault();
    if (conversation.running) {
      conversation.running.abort();
    } else if (input.value.trim()) {
      onAsk(input.value.trim());
      retype(input, "");
    }
  }
  const form = h("form.composer", { onsubmit }, input, h("div.row", {}, controls, submit));
  return { form, input, submit };
}

/** @param {CollectionView} view */
export async function askScreen(view) {
  const { name } = view.collection;
  /** @type {{ documents: DocumentInfo[] }} */
  const { documents } = await call("GET", path`/v1/collections/${name}/documents?limit=2`, {
    signal: view.signal,
  });
  const conversation = openConversation(view);
  const reset = button([icon("plus"), "New conversation"], () => go(link({ chat: "new" })));
  if (!conversation) {
    const reason = "It was deleted, or belongs to another browser or person.";
    return h("div.page", {}, heading("Ask"), empty("ask", "This conversation is not here", reason, reset));
  }
  const { id, turns, choices } = conversation;
  const doubt = h("div.stack");
  async function review() {
    try {
      await reviewEvidence(name, turns, view.signal);
      fill(doubt);
    } catch (error) {
      fill(doubt, notice("warn", `It is not known whether these answers still hold. ${messageOf(error)}`));
    }
    conversation?.onChange();
  }
  const [note, controls] = await Promise.all([syncNote(view), choosers(view, choices), review()]);
  view.signal.throwIfAborted();
  if (documents.length + turns.length === 0 && !note.textContent)
    return h("div.page", {}, heading("Ask"), noDocuments(view));

  /** @param {Citation} citation */
  function open(citation) {
    split.open(citation);
    review();
  }
  /** @param {Turn} turn */
  const retry = (turn) => {
    input.focus();
    remember({ chat: id });
    answerTurn(name, conversation, turn, open);
  };
  /** @param {string} question */
  function onAsk(question) {
    const turn = { at: Math.max(Date.now(), (turns.at(-1)?.at ?? 0) + 1), question, citations: [] };
    turns.push(turn);
    retry(turn);
  }
  const { form, input, submit } = composer(conversation, controls, onAsk);
  const greeting = welcome(name, documents, onAsk);
  const showList = () => dialog({ title: "Conversations", verb: "Close" }, conversationList(view, name));
  const list = h("span.narrow", {}, iconButton("history", "Conversations", showList));
  const content = h("div.page.chat");
  const split = splitWithReader(view, content);
  const thread = threadView(conversation, { open, ask: onAsk, retry });
  fill(
    content,
    heading("Ask", list, reset),
    note,
    doubt,
    h("div.scroller", {}, greeting, thread.element),
    form,
  );
  conversation.onChange = () => {
    if (view.signal.aborted) return;
    if (conversation.isDeleted) return go(link({ chat: "new" }));
    thread.draw();
    greeting.hidden = turns.length > 0;
    reset.hidden = !greeting.hidden;
    submit.ariaLabel = conversation.running ? "Stop" : "Ask";
    fill(submit, icon(conversation.running ? "stop" : "send"));
  };
  conversation.onChange();
  watch({ ...view, everyMs: REVIEW_EVERY_MS }, review);
  // Another tab may have added an answer.
  addEventListener("storage", ({ key }) => key === conversation.key && review(), { signal: view.signal });
  requestAnimationFrame(() => {
    thread.element.lastElementChild?.scrollIntoView();
    if (view.params.get("chat") === "new") input.focus();
  });
  return split.element;
}
