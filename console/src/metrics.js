// Reads the server's metrics, which come in Prometheus' text format.
import { received, send } from "./api.js";

/**
 * @param {AbortSignal} signal
 * @returns {Promise<Metric[]>}
 */
export async function loadMetrics(signal) {
  const text = await received((await send("GET", "/metrics", { signal })).text());
  return [...text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)].map(([, name, labels = "", value]) => {
    const pairs = [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)];
    const unescaped = pairs.map(([, key, quoted]) => [
      key,
      quoted.replace(/\\(.)/g, (_, c) => (c === "n" ? "\n" : c)),
    ]);
    return { name, labels: Object.fromEntries(unescaped), value: Number(value) };
  });
}

/**
 * @param {Metric[]} metrics
 * @param {string} name
 * @param {(labels: Record<string, string>) => boolean} fits
 */
export function total(metrics, name, fits) {
  return metrics.reduce(
    (sum, metric) => sum + (metric.name === name && fits(metric.labels) ? metric.value : 0),
    0,
  );
}

/** @typedef {[bound: number, count: number][]} Histogram Each count includes those of the smaller bounds. */

/**
 * Adds up the histograms of a name whose labels fit.
 * @param {Metric[]} metrics
 * @param {string} name
 * @param {(labels: Record<string, string>) => boolean} fits
 * @returns {Histogram}
 */
export function histogram(metrics, name, fits) {
  /** @type {Map<number, number>} */
  const buckets = new Map();
  for (const { labels, value } of metrics.filter(
    (metric) => metric.name === `${name}_bucket` && fits(metric.labels),
  )) {
    const bound = labels.le === "+Inf" ? Infinity : Number(labels.le);
    buckets.set(bound, (buckets.get(bound) ?? 0) + value);
  }
  return [...buckets].sort((a, b) => a[0] - b[0]);
}

/** @param {Histogram} buckets */
export function observations(buckets) {
  return buckets.at(-1)?.[1] ?? 0;
}

/**
 * Returns what was observed between two readings. After a restart that is all of the later one.
 * @param {Histogram} before
 * @param {Histogram} after
 * @returns {Histogram}
 */
export function since(before, after) {
  const earlier = new Map(observations(before) <= observations(after) ? before : []);
  return after.map(([bound, count]) => [bound, count - (earlier.get(bound) ?? 0)]);
}

/**
 * Estimates a quantile within its bucket, as Prometheus does. It is null without observations.
 * @param {Histogram} buckets
 * @param {number} share
 */
export function quantile(buckets, share) {
  const rank = share * observations(buckets);
  if (rank === 0) return null;
  const at = buckets.findIndex(([, count]) => count >= rank);
  const [low, below] = buckets[at - 1] ?? [0, 0];
  const [high, upTo] = buckets[at];
  return high === Infinity ? low : low + ((high - low) * (rank - below)) / (upTo - below);
}
