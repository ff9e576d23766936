// Writes numbers, sizes and times as people read them.

/** @param {number} n */
export function number(n) {
  return n.toLocaleString("en", { maximumFractionDigits: n < 10 ? 2 : n < 100 ? 1 : 0 });
}

/**
 * @param {number} n
 * @param {string} noun a noun whose plural ends in "s"
 */
export function count(n, noun) {
  return `${number(n)} ${noun}${n === 1 ? "" : "s"}`;
}

/** @param {number} share from 0 to 1 */
export function percent(share, digits = 0) {
  return `${(share * 100).toFixed(digits)}\u00a0%`;
}

/** @param {number} n */
export function bytes(n) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), units.length - 1);
  return `${(n / 1024 ** power).toFixed(power === 0 ? 0 : 1)}\u00a0${units[power]}`;
}

/** @param {number} ms */
export function duration(ms) {
  /** @type {[number, string][]} */
  const units = [
    [86_400_000, "d"],
    [3_600_000, "h"],
    [60_000, "min"],
    [1000, "s"],
  ];
  const [size, unit] = units.find(([size]) => ms >= size) ?? [1, "ms"];
  return `${number(Number((ms / size).toPrecision(3)))}\u00a0${unit}`;
}

/** @param {string | null | undefined} text a time in the form of RFC 3339 */
export function date(text) {
  return text ? new Date(text).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" }) : "";
}

/**
 * Returns the time of day, and the date unless that is today.
 * @param {number} ms since 1970
 */
export function time(ms) {
  const then = new Date(ms);
  return then.toDateString() === new Date().toDateString() ? then.toLocaleTimeString() : date(then.toJSON());
}

/**
 * Returns a value of a payload, or an id, on one line.
 * @param {unknown} value
 */
export function plain(value) {
  return typeof value === "string" ? value : (JSON.stringify(value) ?? "");
}

/**
 * Returns indented JSON, in which a list of numbers takes one line.
 * @param {unknown} value
 */
export function json(value) {
  return JSON.stringify(value, null, 2).replace(
    /\[\n([-+\d\s.,e]+)\]/g,
    (_, list) => `[${list.trim().replace(/\s+/g, " ")}]`,
  );
}

/**
 * Says where in its document a passage stands.
 * @param {Passage} passage
 */
export function place({ section, page, line, ocr }) {
  const position = page ? `page ${page}` : line && `line ${line}`;
  return [plain(section).split(" > ").at(-1), position, ocr && "OCR"].filter(Boolean).join(" · ");
}

/** @param {string[]} readers of a document, such as "group:sales" */
export function readersOf(readers) {
  return `Readers: ${readers.join(", ") || "nobody"}`;
}

/** Orders names as people do: in any case, and "2" before "10". */
export const byName = new Intl.Collator(undefined, { numeric: true }).compare;
