// Shows and edits the filter of a search. It stands in the address, in the API's own form.

import { parseJson } from "./api.js";
import { dialog } from "./dialog.js";
import { h, icon } from "./dom.js";
import { plain } from "./format.js";
import { amended, go } from "./route.js";
import { button, field, select } from "./widgets.js";

/**
 * A clause may be one condition in the place of a list. The result has lists.
 * @param {string} text
 * @returns {Filter}
 */
export function parseFilter(text) {
  const filter = parseJson(text);
  if (typeof filter !== "object" || filter === null || Array.isArray(filter)) {
    throw new Error("A filter is a JSON object.");
  }
  for (const clause of ["must", "must_not"]) filter[clause] &&= [filter[clause]].flat();
  return filter;
}

/** @param {Filter} filter */
function apply(filter) {
  const clauses = Object.entries(filter).filter(([, clause]) => clause && clause.length !== 0);
  go(amended({ filter: clauses.length > 0 ? JSON.stringify(Object.fromEntries(clauses)) : "" }));
}

/** @param {Condition} condition */
function describe(condition) {
  const { key, match, range } = condition ?? {};
  if (match?.value !== undefined) return `${key} is ${plain(match.value)}`;
  if (match?.text !== undefined) return `${key} has ${match.text}`;
  if (range && Object.keys(range).length === 1) {
    if (range.gte !== undefined) return `${key} ≥ ${plain(range.gte)}`;
    if (range.lte !== undefined) return `${key} ≤ ${plain(range.lte)}`;
  }
  return plain(condition);
}

/**
 * A text that looks like a number or a truth value is one, unless the field is indexed as text.
 * @param {string} text
 * @param {string | undefined} type
 */
function typedValue(text, type) {
  const isText = type === "keyword" || type === "text";
  return !isText && /^(true|false|-?(0|[1-9]\d*)(\.\d+)?)$/.test(text) ? parseJson(text) : text;
}

/** @param {SearchView} view */
function addCondition({ collection, filter = {} }) {
  const known = new Set([
    ...(collection.embedder ? ["document", "page"] : []),
    ...Object.keys(collection.fields),
  ]);
  const key = h("input", { required: true, list: "fields", placeholder: "document", autocapitalize: "none" });
  const test = select(
    [
      ["is", "is"],
      ["not", "is not"],
      ["text", "has the words"],
      ["gte", "is at least"],
      ["lte", "is at most"],
    ],
    "is",
  );
  const value = h("input", { required: true });
  function action() {
    const typed = typedValue(value.value, collection.fields[key.value]);
    const isRange = test.value === "gte" || test.value === "lte";
    const match = test.value === "text" ? { text: value.value } : { value: typed };
    const condition = { key: key.value, ...(isRange ? { range: { [test.value]: typed } } : { match }) };
    const clause = test.value === "not" ? "must_not" : "must";
    apply({ ...filter, [clause]: [...(filter[clause] ?? []), condition] });
  }
  return dialog(
    { title: "Add a filter", verb: "Add", action },
    field("Field", key, "A path in the payload, such as metadata.author"),
    h(
      "datalist",
      { id: "fields" },
      [...known].map((name) => h("option", { value: name })),
    ),
    field("Condition", test),
    field("Value", value),
  );
}

/** @param {Filter} filter */
function editJson(filter) {
  const text = h("textarea.code", { rows: 12, spellcheck: "false" }, JSON.stringify(filter, null, 2));
  const action = () => apply(parseFilter(text.value));
  return dialog(
    { title: "Edit the filter", verb: "Apply", action },
    field("Filter", text, "In the form of Qdrant's API"),
  );
}

/** @param {SearchView} view */
export function filterBar(view) {
  const { filter = {} } = view;
  const { must, must_not, ...others } = filter;
  /**
   * @param {string} text
   * @param {Filter} rest the filter without this part
   */
  const chip = (text, rest) =>
    button([h("span", {}, text), icon("close")], () => apply(rest), {
      class: "pill chosen",
      "aria-label": `Remove ${text}`,
    });
  return h(
    "div.row",
    { role: "group", "aria-label": "Filter" },
    must?.map((condition, i) => chip(describe(condition), { ...filter, must: must.toSpliced(i, 1) })),
    must_not?.map((condition, i) =>
      chip(`not: ${describe(condition)}`, { ...filter, must_not: must_not.toSpliced(i, 1) }),
    ),
    Object.keys(others).length > 0 && chip(plain(others), { must, must_not }),
    button([icon("plus"), "Filter"], () => addCondition(view), { class: "pill" }),
    button("Edit as JSON", () => editJson(filter), { class: "pill" }),
  );
}
