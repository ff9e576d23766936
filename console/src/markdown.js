// Finds the blocks in the text of an answer, also while it grows. This is the part of Markdown that lays text
// out. HTML, links and pictures stay as they were written, so an answer can neither load nor hide anything.

const FENCE = /^( *)(`{3,}|~{3,})[^`]*$/;
const ITEM = /^( *)(?:[-*+]|(\d{1,9})[.)]) +/;
const HEADING = /^(#{1,6}) +(.*)/;
/** Items that lie deeper stay text. */
const DEPTH_MAX = 12;

/** @param {string} line */
const indentOf = (line) => line.search(/[^ ]|$/);

/**
 * @param {string[]} lines
 * @param {number} indent
 */
const dedent = (lines, indent) => lines.map((line) => line.slice(Math.min(indent, indentOf(line))));

/** @param {string} line */
function cellsOf(line) {
  const inner = line.trim().replace(/^\||(?<!\\)\|$/g, "");
  return inner
    .split(/(?<!\\)\|/)
    .map((text, column) => ({ column, text: text.trim().replaceAll("\\|", "|") }));
}

/**
 * Takes lines off the front while they pass a test.
 * @param {string[]} lines
 * @param {(line: string) => unknown} passes
 */
function take(lines, passes) {
  const end = lines.findIndex((line) => !passes(line));
  return lines.splice(0, end < 0 ? lines.length : end);
}

/**
 * @param {string} head
 * @param {string[]} lines that follow it
 * @returns {Block | undefined}
 */
function takeTable(head, lines) {
  const rule = cellsOf(lines[0] ?? "");
  if (!head.includes("|") || !rule.every(({ text }) => /^:?-+:?$/.test(text))) return undefined;
  lines.shift();
  return {
    kind: "table",
    columns: cellsOf(head).map(({ text }, i) => ({
      name: text,
      type: /^-+:$/.test(rule[i]?.text) ? "number" : "text",
    })),
    children: take(lines, (line) => line.includes("|")).map((line) => ({
      kind: "row",
      cells: cellsOf(line),
    })),
  };
}

/**
 * @param {string} text
 * @param {boolean} isWritten A model wrote it. In a quote, a line that begins with # is no heading.
 * @returns {Block[]}
 */
export function parseBlocks(text, isWritten, depth = 0) {
  const lines = text.split(/\r?\n/);
  /** @type {Block[]} */
  const blocks = [];
  for (let line = lines.shift(), before = ""; line !== undefined; before = line, line = lines.shift()) {
    const last = blocks.at(-1);
    const [fence, item, heading] = [FENCE, ITEM, HEADING].map((pattern) => line?.match(pattern));
    const table = !fence && !item && takeTable(line, lines);
    if (table) {
      blocks.push(table);
    } else if (fence) {
      const code = take(lines, (next) => !next.trimStart().startsWith(fence[2]));
      blocks.push({ kind: "code", text: dedent(code, fence[1].length).join("\n") });
      // A citation may follow the closing fence.
      if (lines.length > 0) lines[0] = lines[0].replace(/^\s*[`~]+ */, "");
    } else if (item && depth < DEPTH_MAX) {
      const rest = take(lines, (next) => !next.trim() || indentOf(next) > item[1].length + 1);
      const inner = [line.slice(item[0].length), ...dedent(rest, item[0].length)].join("\n");
      const number = item[2] ? Number(item[2]) : undefined;
      const goesOn = last?.kind === "list" && typeof last.children?.[0].number === typeof number;
      if (!goesOn) blocks.push({ kind: "list", children: [] });
      blocks
        .at(-1)
        ?.children?.push({ kind: "item", number, children: parseBlocks(inner, isWritten, depth + 1) });
    } else if (heading && isWritten) {
      blocks.push({ kind: "heading", level: heading[1].length, text: heading[2] });
    } else if (line.trim() && before.trim() && last?.kind === "paragraph") {
      last.text += `\n${line}`;
    } else if (line.trim()) {
      blocks.push({ kind: "paragraph", text: line });
    }
  }
  return blocks;
}
