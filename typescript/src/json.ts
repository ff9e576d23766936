// JSON that loses nothing. The server keeps integers of 64 bits, so those beyond the safe range of
// a number are bigints here. A value that JSON would silently turn into another is refused.

import { invalid } from "./errors.ts";

/** TypeScript's library lacks these parts of ECMAScript 2026. */
const json = JSON as unknown as {
  rawJSON(text: string): unknown;
  parse(text: string, reviver: typeof revive): unknown;
};

function revive(_key: string, value: unknown, { source = "" }: { source?: string }): unknown {
  const isRounded = typeof value === "number" && !Number.isSafeInteger(value);
  return isRounded && /^-?\d+$/.test(source) ? BigInt(source) : value;
}

function replace(this: Record<string, unknown>, key: string, value: unknown): unknown {
  if (!key.isWellFormed() || (typeof value === "string" && !value.isWellFormed())) {
    const what = key.toWellFormed() || "a text";
    throw invalid(`${what}: has a lone surrogate, as after a cut in an emoji; see toWellFormed()`);
  }
  if (typeof value === "bigint") {
    if (value < -(2n ** 63n) || value >= 2n ** 64n) {
      throw invalid(`${key}: ${value} has more than 64 bits; give it as a string`);
    }
    return json.rawJSON(String(value));
  }
  if (typeof value === "number" && !Number.isFinite(value)) {
    throw invalid(`${key}: JSON has no ${value}`);
  }
  if (value === null && this[key] instanceof Date) {
    throw invalid(`${key}: the date is invalid`);
  }
  if (value instanceof Map || value instanceof Set) {
    throw invalid(`${key}: JSON has no ${value.constructor.name}; give an object or an array`);
  }
  return ArrayBuffer.isView(value) ? Array.from(value as Float32Array) : value;
}

export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** JSON leaves out `undefined` and functions, so a filter would lose that condition. */
export function refuseGaps(value: unknown, path: string): void {
  if (value === undefined || typeof value === "function" || typeof value === "symbol") {
    const what = value === undefined ? "undefined" : `a ${typeof value}`;
    throw invalid(`${path}: is ${what}; leave the condition out, or give null for a missing field`);
  }
  if (!isObject(value)) return;
  for (const [key, member] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
    refuseGaps(member, `${path}.${key}`);
  }
}

export function parse(text: string): unknown {
  return json.parse(text, revive);
}

export function stringify(value: unknown): string {
  return JSON.stringify(value, replace);
}
