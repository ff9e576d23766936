// Finds what an answer rests on: the marks in each cited document, and the blocks that they lie in.
import { cutAtMarks, overlaps, pruned, readBlocks, utf8 } from "./blocks.js";
import { isSameDocument } from "./names.js";
import { checkCitations, relocated } from "./standing.js";
import { messageOf } from "./widgets.js";

/**
 * A passage's text may begin with context from elsewhere, so a place in it is counted from its end.
 * @param {Passage} passage
 * @param {string} quote
 * @returns {Mark[]}
 */
function locate({ text = "", begin = 0, end = 0 }, quote) {
  const pieces = text.includes(quote) ? [quote] : quote.split("\n").filter((line) => text.includes(line));
  return pieces.flatMap((piece) => {
    const from = end - utf8(text.slice(text.lastIndexOf(piece))).length;
    const mark = { begin: Math.max(from, begin), end: from + utf8(piece).length };
    return mark.begin < mark.end ? mark : [];
  });
}

/**
 * @param {Citation} citation
 * @param {Sentence[]} sentences
 * @param {Citation[]} passages
 * @returns {Citation}
 */
function withMarks(citation, sentences, passages) {
  const tables = sentences
    .flatMap(({ cells = [] }) => cells)
    .filter((each) => isSameDocument(each, citation));
  const cells = tables.flatMap(({ ranges, columns }) => ranges.map((range) => ({ ...range, columns })));
  if (citation.begin === undefined || cells.some((mark) => overlaps(mark, citation))) {
    const rows = tables.reduce((sum, table) => sum + table.rows, 0);
    return { ...citation, marks: cells, rows, truncated: tables.some((table) => table.truncated) };
  }
  const passage = passages.find(({ id, end }) => id === citation.id && end === citation.end) ?? {};
  const quotes = [citation, ...sentences.filter((each) => each.passage === citation.number)];
  return { ...citation, marks: quotes.flatMap(({ quote = "" }) => locate(passage, quote)) };
}

/**
 * Reads the marked rows, items, code and sentences of a cited passage.
 * @param {Reading} reading
 */
async function readExcerpt(reading) {
  const { marks = [], begin, end } = reading.citation;
  if (marks.length === 0 || !end) return [];
  const { roots } = await readBlocks(reading, { begin, end, max_bytes: 1 << 18 });
  return pruned(roots, (block) => {
    const pieces = cutAtMarks(block, marks);
    if (pieces.length === 1) return false;
    if (block.kind === "row") return block;
    const text = pieces.slice(1, -1).map((piece, i) => (i % 2 === 1 && piece.trim() ? " … " : piece));
    return { kind: block.kind, text: text.join("") };
  });
}

/**
 * Returns the sources of an answer. A document that a calculation has read is one, also without a number.
 * @param {{ citations: Citation[], sentences: Sentence[], passages: Citation[] }} cited
 * @returns {Citation[]}
 */
export function gatherEvidence({ citations, sentences, passages }) {
  const all = citations.filter(({ uncited }) => !uncited);
  for (const { document, tenant } of sentences.flatMap(({ cells = [] }) => cells)) {
    if (!all.some((each) => isSameDocument(each, { document, tenant }))) all.push({ document, tenant });
  }
  return all.map((each) => ({ ...withMarks(each, sentences, passages), state: "stands" }));
}

/**
 * Reads a citation's excerpt from where its passage is now. After a failure the next call tries again.
 * @param {Reading} reading
 * @param {CitationState} now
 */
async function addExcerpt(reading, now) {
  const { citation } = reading;
  const placed = !citation.excerpt && relocated(citation, now);
  citation.problem = undefined;
  if (!placed) return;
  try {
    const excerpt = await readExcerpt({ ...reading, citation: placed });
    Object.assign(citation, placed, { excerpt, version: now.version });
  } catch (error) {
    if (!reading.signal.aborted) citation.problem = messageOf(error);
  }
}

/**
 * Notes in all that the turns cite and have found whether it still stands, and reads the missing excerpts.
 * @param {string} collection
 * @param {Turn[]} turns
 * @param {AbortSignal} signal
 */
export async function reviewEvidence(collection, turns, signal) {
  const hitsOf = (/** @type {Turn} */ { found }) => (found ? [...found.passages, ...found.sources] : []);
  const cited = turns.flatMap(({ citations }) => citations).filter(({ document }) => document);
  const all = [...cited, ...turns.flatMap(hitsOf).filter(({ document }) => document)];
  const states = await checkCitations(collection, all, signal);
  for (const [i, citation] of all.entries()) citation.state = states[i].state;
  // The steps have text of the hits too.
  for (const turn of turns) if (hitsOf(turn).some(({ state }) => state === "gone")) turn.found = undefined;
  await Promise.all(cited.map((citation, i) => addExcerpt({ collection, citation, signal }, states[i])));
}

/**
 * Returns a row's text as an answer has it, which names only some cells of a long row.
 * @param {string} row
 * @param {string} answer
 */
function asQuoted(row, answer) {
  for (const line of answer.includes(row) ? [] : answer.split("\n")) {
    const cells = row.split(" | ").filter((cell) => line.includes(cell));
    const said = cells.join(" | ");
    if (cells.length > 1 && cells.length === line.split(" | ").length && line.includes(`${said} [`))
      return said;
  }
  return row;
}

/**
 * Cuts an answer's text at the rows that it quotes, and puts their cells in the place of their lines with bars.
 * @param {string} text
 * @param {Citation[]} citations
 * @returns {(string | Block)[]}
 */
export function withTables(text, citations) {
  const tables = citations.flatMap(({ excerpt = [] }) => excerpt).filter(({ kind }) => kind === "table");
  const rows = tables.flatMap(({ columns = [], children = [] }) =>
    children.flatMap((row) =>
      row.text?.includes(" | ") ? { columns, row, line: asQuoted(row.text, text) } : [],
    ),
  );
  /** @type {(string | Block)[]} */
  const parts = [];
  for (let rest = text; ;) {
    const [next] = rows
      .map((each, i) => ({ ...each, i, at: rest.indexOf(each.line) }))
      .filter(({ at }) => at >= 0)
      .sort((a, b) => a.at - b.at || b.line.length - a.line.length);
    if (!next) return [...parts, rest];
    const { columns, row, line, at, i } = next;
    rows.splice(i, 1);
    const before = rest.slice(0, at).replace(/(^|\s)(- |")$/, "");
    const [after = "", numbers] = rest.slice(at + line.length).match(/^"?((?: ?\[\d+\])*)/) ?? [];
    const cells = [...(row.cells ?? []), ...(numbers ? [{ column: columns.length, text: numbers }] : [])];
    const last = parts.at(-1);
    const goesOn = typeof last === "object" && !before.trim() && hasColumns(last, columns);
    if (goesOn) last.children?.push({ ...row, cells });
    else parts.push(before, { kind: "table", columns, children: [{ ...row, cells }] });
    rest = rest.slice(at + line.length + after.length);
  }
}

/**
 * @param {Block} table
 * @param {Block["columns"]} columns
 */
export function hasColumns(table, columns = []) {
  return (
    table.columns?.length === columns.length &&
    columns.every(({ name }, i) => name === table.columns?.[i].name)
  );
}
