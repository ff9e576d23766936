// The screen Ask: a conversation with the documents of a collection.
import { answerView, hitsView, textView } from "./answer.js";
import { call, events, path, send } from "./api.js";
import { noDocuments } from "./collections.js";
import { conversationList, keep, openConversation } from "./conversations.js";
import { fill, h, icon } from "./dom.js";
import { gatherEvidence } from "./evidence.js";
import { count } from "./format.js";
import { findDocuments, scopeButton, scopeFilter } from "./names.js";
import { splitWithReader } from "./reader.js";
import { go, link, remember } from "./route.js";
import { syncNote } from "./sources.js";
import { button, dialog, empty, failure, heading, iconButton, notice, select, waiting } from "./widgets.js";

/** So many earlier messages are sent with a question. */
const HISTORY = 8;

const WITHHELD = "This answer is withheld. A document that it cites is gone, or you may no longer read it.";

/**
 * Withholds the turns that cite a document which the caller cannot read now.
 * @param {string} collection
 * @param {Turn[]} turns
 * @param {AbortSignal} signal
 */
async function checkTurns(collection, turns, signal) {
  const answered = turns.filter(({ answer }) => answer);
  const hitsOf = (/** @type {Turn} */ { found }) => (found ? [...found.passages, ...found.sources] : []);
  const all = answered.flatMap((turn) => [...turn.citations, ...hitsOf(turn)]);
  const find = await findDocuments(collection, all, signal);
  const isLost = (/** @type {Citation} */ citation) => citation.document && !find(citation);
  for (const turn of answered) {
    turn.isReadable = !turn.citations.some(isLost);
    if (hitsOf(turn).some(isLost)) turn.found = undefined;
  }
}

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
      fill(reply, growing, hitsView(sources, open));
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
 * @param {string} collection
 * @param {Conversation} conversation
 * @param {string} question
 * @param {(citation: Citation) => void} open
 */
async function ask(collection, conversation, question, open) {
  const reply = h("div.reply.stack", { "aria-busy": "true" }, waiting("Searching"));
  /** @type {Turn} */
  const turn = { at: Date.now(), question, citations: [], reply };
  const { effort, model, scope } = conversation.choices;
  conversation.running = new AbortController();
  const { signal } = conversation.running;
  conversation.turns.push(turn);
  conversation.onChange();
  reply.parentElement?.scrollIntoView();
  try {
    await checkTurns(collection, conversation.turns, signal);
    conversation.onChange();
    const history = conversation.turns
      .filter(({ isReadable }) => isReadable)
      .flatMap((earlier) => [
        { role: "user", content: earlier.question },
        { role: "assistant", content: earlier.answer?.answer },
      ]);
    const messages = [...history.slice(-HISTORY), { role: "user", content: question }];
    const body = {
      messages,
      effort,
      filter: scopeFilter(scope),
      stream: true,
      ...(model && effort !== "quick" && { model }),
    };
    const response = await send("POST", path`/v1/collections/${collection}/ask?trace=true`, { body, signal });
    const { answer, trace, sources, ...cited } = await follow(response, reply, open);
    turn.citations = await gatherEvidence(collection, cited, signal);
    Object.assign(turn, { answer, isReadable: true, found: { trace, sources, passages: cited.passages } });
    keep(conversation);
  } catch (error) {
    reply.querySelector(".waiting")?.remove();
    reply.append(
      signal.aborted ? notice("plain", "You stopped this answer. It was not checked.") : failure(error),
    );
  }
  reply.ariaBusy = null;
  conversation.running = null;
  conversation.onChange();
  reply.parentElement?.scrollIntoView({ block: "nearest" });
}

/**
 * Makes a thread, and a function that draws those of its turns that have changed.
 * @param {Turn[]} turns
 * @param {(citation: Citation) => void} open
 */
function threadView(turns, open) {
  const element = h("div.thread", { role: "log", "aria-label": "Conversation" });
  /** @type {Map<Turn, string>} */
  const drawn = new Map();
  function draw() {
    // A turn of another tab is shown once it has been checked.
    for (const turn of turns.filter(({ answer, isReadable }) => !answer || isReadable !== undefined)) {
      const state = `${turn.isReadable} ${Boolean(turn.found)}`;
      turn.reply ??= h("div.reply.stack");
      if (!drawn.has(turn))
        element.append(h("article.turn", {}, h("h2.question", { dir: "auto" }, turn.question), turn.reply));
      if (turn.answer && drawn.get(turn) !== state) {
        fill(turn.reply, turn.isReadable ? answerView(turn.answer, turn, open) : notice("warn", WITHHELD));
      }
      drawn.set(turn, state);
    }
  }
  return { element, draw };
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
  const submit = h("button.button.primary.square");
  /** @param {SubmitEvent} event */
  function onsubmit(event) {
    event.preventDefault();
    if (conversation.running) {
      conversation.running.abort();
    } else if (input.value.trim()) {
      onAsk(input.value.trim());
      input.value = "";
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
  const [note, controls] = await Promise.all([
    syncNote(view),
    choosers(view, choices),
    checkTurns(name, turns, view.signal),
  ]);
  view.signal.throwIfAborted();
  if (documents.length + turns.length === 0 && !note.textContent)
    return h("div.page", {}, heading("Ask"), noDocuments(view));

  /** @param {string} question */
  const onAsk = (question) => {
    input.focus();
    remember({ chat: id });
    ask(name, conversation, question, split.open);
  };
  const { form, input, submit } = composer(conversation, controls, onAsk);
  const greeting = welcome(name, documents, onAsk);
  const showList = () => dialog({ title: "Conversations", verb: "Close" }, conversationList(view, name));
  const list = h("span.narrow", {}, iconButton("history", "Conversations", showList));
  const content = h("div.page.chat");
  const split = splitWithReader(view, content);
  const thread = threadView(turns, split.open);
  fill(content, heading("Ask", list, reset), note, h("div.scroller", {}, greeting, thread.element), form);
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
  requestAnimationFrame(() => {
    thread.element.lastElementChild?.scrollIntoView();
    if (view.params.get("chat") === "new") input.focus();
  });
  return split.element;
}
