// The screen Ask: a conversation with the documents of a collection.
import { answerView } from "./answer.js";
import { call, events, path, send } from "./api.js";
import { noDocuments } from "./collections.js";
import { fill, h, icon } from "./dom.js";
import { count } from "./format.js";
import { splitWithReader } from "./reader.js";
import { button, failure, heading, notice, select, waiting } from "./widgets.js";

/** So many earlier messages are sent with a question. */
const HISTORY = 8;

/**
 * A conversation outlives its screen, and an answer goes on while another screen is shown.
 * @typedef {object} Conversation
 * @property {{ role: string, content: string }[]} messages
 * @property {HTMLElement} thread
 * @property {AbortController | null} running
 * @property {(citation: Citation) => void} open shows a source on the present screen
 * @property {() => void} onChange
 */

/** @type {Map<string, Conversation>} */
const conversations = new Map();
let effort = "auto";

/** @param {string} collection */
export function forgetConversation(collection) {
  conversations.get(collection)?.running?.abort();
  conversations.delete(collection);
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
 * Shows the events of an answer as they come, and returns its text.
 * @param {Response} response
 * @param {HTMLElement} reply
 * @param {Conversation} conversation
 */
async function follow(response, reply, conversation) {
  const text = h("p.answer", { dir: "auto" });
  /** @type {Citation[]} */
  let passages = [];
  /** @type {Citation[]} */
  let citations = [];
  for await (const event of /** @type {AsyncGenerator<AnswerEvent>} */ (events(response))) {
    if (event.type === "passages") {
      passages = event.passages;
      const documents = new Set(passages.map((passage) => passage.document)).size;
      fill(reply, waiting(`Reading ${count(passages.length, "passage")} of ${count(documents, "document")}`));
    } else if (event.type === "step") {
      fill(reply, waiting(`${event.tool}: ${event.detail}`));
    } else if (event.type === "token") {
      keepInView(reply, () => {
        if (!text.parentNode) fill(reply, text);
        text.append(event.text);
      });
    } else if (event.type === "citations") {
      citations = event.citations.filter(({ uncited }) => !uncited);
      passages = event.passages ?? passages;
    } else if (event.type === "error") {
      throw new Error(event.message);
    } else if (event.type === "done") {
      fill(
        reply,
        answerView(event, citations, passages, (citation) => conversation.open(citation)),
      );
      return event.answer;
    }
  }
  throw new Error("The connection ended before the answer did.");
}

/**
 * @param {string} collection
 * @param {Conversation} conversation
 * @param {string} question
 */
async function ask(collection, conversation, question) {
  const reply = h("div.reply.stack", { "aria-busy": "true" }, waiting("Searching"));
  const turn = h("article.turn", {}, h("h2.question", { dir: "auto" }, question), reply);
  const asked = { role: "user", content: question };
  const body = { messages: [...conversation.messages.slice(-HISTORY), asked], effort, stream: true };
  conversation.running = new AbortController();
  const { signal } = conversation.running;
  conversation.thread.append(turn);
  conversation.onChange();
  turn.scrollIntoView();
  try {
    const response = await send("POST", path`/v1/collections/${collection}/ask?trace=true`, { body, signal });
    conversation.messages.push(asked, {
      role: "assistant",
      content: await follow(response, reply, conversation),
    });
  } catch (error) {
    reply.querySelector(".waiting")?.remove();
    reply.append(
      signal.aborted ? notice("plain", "You stopped this answer. It was not checked.") : failure(error),
    );
  }
  reply.ariaBusy = null;
  conversation.running = null;
  conversation.onChange();
  if (turn.isConnected) turn.scrollIntoView({ block: "nearest" });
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
    h("p", {}, "Each answer comes from your documents, and shows the place that it rests on."),
    h(
      "div.row",
      {},
      questions.map((question) => button(question, () => onAsk(question), { class: "pill" })),
    ),
  );
}

/**
 * @param {Conversation} conversation
 * @param {(question: string) => void} onAsk
 */
function composer(conversation, onAsk) {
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
  /** @type {[string, string][]} */
  const efforts = [
    ["quick", "Quick"],
    ["auto", "Auto"],
    ["thorough", "Thorough"],
  ];
  const chooser = select(efforts, effort, {
    "aria-label": "Effort",
    title: "Quick never asks the language model, and Thorough always does.",
    onchange: () => {
      effort = chooser.value;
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
  const form = h("form.composer", { onsubmit }, input, chooser, submit);
  return { form, input, submit };
}

/** @param {CollectionView} view */
export async function askScreen(view) {
  const { name } = view.collection;
  /** @type {{ documents: DocumentInfo[] }} */
  const { documents } = await call("GET", path`/v1/collections/${name}/documents?limit=2`, {
    signal: view.signal,
  });
  if (documents.length === 0) return h("div.page", {}, heading("Ask"), noDocuments(view));

  const conversation = conversations.get(name) ?? {
    messages: [],
    thread: h("div.thread", { role: "log", "aria-label": "Conversation" }),
    running: null,
    open() {},
    onChange() {},
  };
  conversations.set(name, conversation);
  /** @param {string} question */
  function onAsk(question) {
    input.focus();
    ask(name, conversation, question);
  }
  function startOver() {
    conversation.running?.abort();
    conversation.messages = [];
    fill(conversation.thread);
    conversation.onChange();
    split.close();
    input.focus();
  }
  const { form, input, submit } = composer(conversation, onAsk);
  const greeting = welcome(name, documents, onAsk);
  const reset = button([icon("plus"), "New conversation"], startOver);
  const content = h(
    "div.page.chat",
    {},
    heading("Ask", reset),
    h("div.scroller", {}, greeting, conversation.thread),
    form,
  );
  const split = splitWithReader(view, content);
  conversation.open = split.open;
  conversation.onChange = () => {
    greeting.hidden = conversation.thread.childElementCount > 0;
    reset.hidden = !greeting.hidden;
    submit.ariaLabel = conversation.running ? "Stop" : "Ask";
    fill(submit, icon(conversation.running ? "stop" : "send"));
  };
  conversation.onChange();
  requestAnimationFrame(() => conversation.thread.lastElementChild?.scrollIntoView());
  return split.element;
}
