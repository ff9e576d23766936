// The screen API: tries any request of /openapi.json with the user's key.

import { call, freshKeyHeader, parseJson, pieces, received, request, storedKey } from "./api.js";
import { dialog } from "./dialog.js";
import { fill, h } from "./dom.js";
import { bytes, duration, json } from "./format.js";
import { endpoints, example, resolve, typeOf } from "./openapi.js";
import { params, remember } from "./route.js";
import { drafted, draftOf } from "./storage.js";
import {
  badge,
  button,
  card,
  copyButton,
  download,
  field,
  heading,
  jsonView,
  later,
  table,
} from "./widgets.js";

/** @typedef {string | File | FormData | undefined} Payload */

/** JSON that is longer than this is shown as it came, without colours. */
const PRETTY_MAX = 300_000;

/**
 * The field for each operation's file. A file cannot be stored as a draft, so its field is used again.
 * @type {Map<string, HTMLInputElement>}
 */
const fileFields = new Map();

/** @param {string} method */
function methodBadge(method) {
  return h("span.method", { class: method.toLowerCase() }, method);
}

/** @param {string} text */
function shellWord(text) {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

/**
 * The command names a variable in the place of the key, so it is safe to pass on.
 * @param {string} method
 * @param {string} target
 * @param {Payload} body
 */
function curl(method, target, body) {
  const words = [`curl -X ${method}`, shellWord(location.origin + target)];
  if (storedKey()) words.push('-H "api-key: $SHOAL_API_KEY"');
  if (typeof body === "string") words.push("-H 'Content-Type: application/json' -d", shellWord(body));
  if (body instanceof File) words.push("--data-binary", shellWord(`@${body.name}`));
  if (body instanceof FormData) {
    for (const [name, file] of body)
      words.push("-F", shellWord(`${name}=@${/** @type {File} */ (file).name}`));
  }
  return words.join(" ");
}

/**
 * Shows a stream as it comes, and offers a file for download.
 * @param {Response} response
 * @param {number} began
 */
async function responseView(response, began) {
  const type = response.headers.get("Content-Type") ?? "";
  const status = [
    badge(response.ok ? "good" : "bad", `${response.status} ${response.statusText}`),
    h("small", {}, duration(Math.round(performance.now() - began))),
  ];
  if (/event-stream|ndjson/.test(type)) {
    const text = h("pre.code", { tabindex: 0 });
    const read = async () => {
      for await (const piece of pieces(response)) text.append(piece);
      return null;
    };
    return card("Response", status, text, later(read(), "Streaming"));
  }
  if (!/^text\/|json/.test(type)) {
    const file = await received(response.blob());
    const name = decodeURIComponent(new URL(response.url).pathname.split("/").at(-1) ?? "");
    return card(
      "Response",
      status,
      h(
        "div.row",
        {},
        button(`Download ${bytes(file.size)}`, () => download(name, file)),
      ),
    );
  }
  const text = await received(response.text());
  const isPretty = type.includes("json") && text.length > 0 && text.length < PRETTY_MAX;
  return card(
    "Response",
    status,
    isPretty ? jsonView(parseJson(text)) : h("pre.code", { tabindex: 0 }, text),
  );
}

/**
 * @param {OpenApi} api
 * @param {Schema} schema
 */
function fieldsView(api, schema) {
  const { properties = {}, required = [] } = resolve(api, schema);
  const rows = Object.entries(properties).map(([name, member]) => [
    [h("code", {}, name), required.includes(name) && badge("plain", "required")],
    [typeOf(api, member), member.description && h("small.line", {}, member.description)],
  ]);
  return (
    rows.length > 0 &&
    h("details", {}, h("summary", {}, "Fields of the body"), table(["Field", "Type"], rows))
  );
}

/**
 * @param {OpenApi} api
 * @param {Endpoint} endpoint
 * @returns {{ view: Child, value: () => Payload }}
 */
function bodyEditor(api, { operationId, requestBody }) {
  if (!requestBody) return { view: null, value: () => undefined };
  const { content } = requestBody;
  if (!content["application/json"]) {
    const file = fileFields.get(operationId) ?? h("input", { type: "file", required: true });
    fileFields.set(operationId, file);
    const [part] = Object.keys(resolve(api, content["multipart/form-data"]?.schema ?? {}).properties ?? {});
    function value() {
      const chosen = file.files?.[0];
      if (!part || !chosen) return chosen;
      const form = new FormData();
      form.append(part, chosen);
      return form;
    }
    return { view: field("Body", file), value };
  }
  const { schema = {}, example: given } = content["application/json"];
  const text = h(
    "textarea.code",
    { rows: 7, spellcheck: "false", autocapitalize: "none" },
    json(given ?? example(api, schema)),
  );
  drafted(text, "request", operationId);
  text.placeholder = text.defaultValue;
  return { view: [field("Body", text), fieldsView(api, schema)], value: () => text.value };
}

/**
 * @param {OpenApi} api
 * @param {Endpoint} endpoint
 * @param {View} view
 */
function requestForm(api, endpoint, { signal }) {
  const { method, path, operationId, summary, description, parameters = [] } = endpoint;
  const collection = params().get("collection") ?? "";
  const inputs = parameters
    .filter((parameter) => parameter.in === "path" || parameter.in === "query")
    .map((parameter) => {
      const isCollection = path.includes(`/collections/{${parameter.name}}`);
      const attributes = {
        required: parameter.in === "path",
        title: parameter.description,
        autocapitalize: "none",
      };
      const placeholder = typeOf(api, parameter.schema ?? {});
      const input = h("input", { ...attributes, placeholder, value: isCollection && collection });
      // The field of the collection follows the sidebar's choice.
      const names = [operationId, parameter.in, parameter.name, isCollection ? collection : ""];
      return { ...parameter, input: drafted(input, "request", ...names) };
    });
  const body = bodyEditor(api, endpoint);
  const result = h("div", { "aria-live": "polite" });

  function target() {
    /** @param {string} name */
    const partOf = (name) =>
      inputs.find((each) => each.in === "path" && each.name === name)?.input.value ?? "";
    const given = inputs.filter((each) => each.in === "query" && each.input.value);
    const query = given.map(({ name, input }) => `${name}=${encodeURIComponent(input.value)}`).join("&");
    return path.replace(/\{(\w+)\}/g, (_, name) => encodeURIComponent(partOf(name))) + (query && `?${query}`);
  }
  async function send() {
    const began = performance.now();
    const content = body.value();
    const headers = {
      ...(await freshKeyHeader()),
      ...(typeof content === "string" && { "Content-Type": "application/json" }),
    };
    return responseView(await request(target(), { method, headers, body: content, signal }), began);
  }
  function confirm() {
    return dialog(
      { title: "Send this request?", verb: "Send", danger: true, action() {} },
      h("code", {}, `${method} ${target()}`),
      h("p", {}, summary, " What it deletes or replaces cannot be brought back from here."),
    );
  }
  /** @param {SubmitEvent} event */
  async function onsubmit(event) {
    event.preventDefault();
    if (endpoint["x-destructive"] && !(await confirm())) return;
    const response = send();
    fill(result, later(response, "Waiting for the response"));
    await Promise.allSettled([response]);
    result.scrollIntoView({ block: "nearest" });
  }
  /** @param {KeyboardEvent} event */
  function onkeydown(event) {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) form.requestSubmit();
  }
  const form = h(
    "form.card.stack",
    { onsubmit, onkeydown, tabindex: -1 },
    h("h2.endpoint", {}, methodBadge(method), h("code", {}, path)),
    h("p", {}, summary, description && h("small.line", {}, description)),
    h(
      "div.parameters",
      {},
      inputs.map(({ name, input }) => field(name, input)),
    ),
    body.view,
    h(
      "div.row",
      {},
      h("button.button.primary", {}, "Send"),
      copyButton("Copy as a curl command", () => curl(method, target(), body.value())),
      h("small", {}, "Ctrl+Enter sends. The request is real, and uses your key."),
    ),
  );
  return [form, result];
}

/** @param {View} view */
export async function requestsScreen(view) {
  /** @type {OpenApi} */
  const api = await call("GET", "/openapi.json", { signal: view.signal });
  const all = endpoints(api).filter(({ deprecated }) => !deprecated); // Those answer only 501.
  const named = (/** @type {string | null} */ name) => all.find(({ operationId }) => operationId === name);
  const last = draftOf("operation");
  let current = named(view.params.get("operation") ?? last.get()) ?? named("list_collections") ?? all[0];
  // The sidebar's links do not name the operation.
  if (view.params.has("operation")) last.set(current.operationId);
  const list = h("nav.endpoints", { "aria-label": "Requests" });
  const detail = h("div.stack", {}, requestForm(api, current, view));
  const search = h("input", {
    type: "search",
    placeholder: "Find a request",
    "aria-label": "Find a request",
    oninput: drawList,
  });
  drafted(search, "operations");

  /** @param {Endpoint} endpoint */
  function choose(endpoint) {
    current = endpoint;
    remember({ operation: endpoint.operationId });
    last.set(endpoint.operationId);
    drawList();
    fill(detail, requestForm(api, endpoint, view));
    detail.querySelector("form")?.focus();
  }
  /** @param {Endpoint} endpoint */
  function entry(endpoint) {
    const attributes = {
      onclick: () => choose(endpoint),
      title: endpoint.path,
      "aria-current": endpoint === current && "true",
    };
    return h("button", attributes, methodBadge(endpoint.method), endpoint.operationId.replaceAll("_", " "));
  }
  function drawList() {
    const words = search.value.toLowerCase().split(/\s+/);
    const found = all.filter(({ method, path, operationId, summary }) => {
      const text = `${method} ${path} ${operationId} ${summary}`.toLowerCase();
      return words.every((word) => text.includes(word));
    });
    const groups = Map.groupBy(found, ({ tags }) => tags[0]);
    fill(
      list,
      api.tags.map(({ name }) => groups.has(name) && [h("h2", {}, name), groups.get(name)?.map(entry)]),
      found.length === 0 && h("p.hint", {}, "No request has these words."),
    );
  }
  drawList();
  const save = button("Download openapi.json", () =>
    download("openapi.json", new Blob([JSON.stringify(api, null, 2)])),
  );
  return h(
    "div.page",
    {},
    heading("API", save),
    h("div.explorer", {}, h("div.card.stack", {}, search, list), detail),
  );
}
