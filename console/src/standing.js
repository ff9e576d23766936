// Asks the server whether cited passages still stand, and where they are now.
import { call, path } from "./api.js";

/** One request takes at most so many citations. */
const BATCH = 256;

/**
 * Returns the present state of each citation, in their order.
 * @param {string} collection
 * @param {Citation[]} citations
 * @param {AbortSignal} signal
 */
export async function checkCitations(collection, citations, signal) {
  const target = path`/v1/collections/${collection}/citations/check`;
  const asked = citations.map(({ document, tenant, id, digest, quote }) => ({
    document,
    tenant,
    id,
    digest,
    quote,
  }));
  /** @type {CitationState[]} */
  const states = [];
  for (let at = 0; at < asked.length; at += BATCH) {
    /** @type {{ citations: CitationState[] }} */
    const reply = await call("POST", target, { body: { citations: asked.slice(at, at + BATCH) }, signal });
    states.push(...reply.citations);
  }
  return states;
}

/**
 * Returns a citation with its place and marks in today's document, or nothing if it has no place there.
 * @param {Citation} citation
 * @param {CitationState} now
 * @returns {Citation | undefined}
 */
export function relocated(citation, { state, ...place }) {
  const isSameVersion = citation.version === place.version;
  // The document of a calculation has no digest, and gets its version when it is first checked.
  if (state === "unknown")
    return isSameVersion || !(citation.version || citation.number) ? citation : undefined;
  if (state !== "stands") return undefined;
  // A hit of a search has no version.
  if (isSameVersion || (!citation.rows && place.end === citation.end && citation.version === undefined))
    return citation;
  // A quote moves with its passage. The cells of a calculation may lie anywhere in the document.
  const shift = (place.end ?? 0) - (citation.end ?? 0);
  const marks = citation.rows
    ? []
    : citation.marks?.map(({ begin, end }) => ({ begin: begin + shift, end: end + shift }));
  return { ...citation, page: undefined, line: undefined, boxes: undefined, ...place, marks };
}

/**
 * Returns the citation that a reader may mark now, or nothing if the document no longer has its passage.
 * @param {Reading} reading
 * @param {DocumentInfo} info
 */
export async function citationNow({ collection, citation, signal }, { hash }) {
  if (citation.hash !== undefined) return citation.hash === hash ? citation : undefined;
  if (citation.digest === undefined && citation.version === undefined) return citation;
  const [now] = await checkCitations(collection, [citation], signal);
  return relocated(citation, now);
}

/**
 * Returns the worst state of a turn's citations, or nothing while they have not been checked.
 * @param {Turn} turn
 * @returns {Standing | undefined}
 */
export function standingOf({ citations }) {
  const states = citations.filter(({ document }) => document).map(({ state }) => state);
  if (states.includes(undefined)) return undefined;
  if (states.includes("gone")) return "gone";
  if (states.includes("changed")) return "changed";
  return states.length === 0 || states.includes("stands") ? "stands" : "unknown";
}
