// Draws values over time as lines.
import { colour, h, svg } from "./dom.js";
import { duration } from "./format.js";

/** A chart spans at least a minute, so that its first samples are not stretched over all of it. */
const SPAN_MIN_MS = 60_000;

/**
 * Returns the next round number: 1, 2 or 5 times a power of ten.
 * @param {number} value
 */
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value || 1));
  return power * ([1, 2, 5].find((factor) => factor * power >= value) ?? 10);
}

/**
 * @param {string} label
 * @param {Series[]} series
 * @param {(value: number) => string} format
 * @param {number} [ceiling] the top of the scale; by default it fits the values
 */
export function chart(label, series, format, ceiling) {
  const all = series.flatMap(({ points }) => points);
  const now = Date.now();
  const span = Math.max(now - Math.min(...all.map(([time]) => time)), SPAN_MIN_MS);
  const top = ceiling ?? roundUp(Math.max(0, ...all.map(([, value]) => value ?? 0)));
  const lines = series.map(({ points }, i) => {
    // A line of no length has round caps, so a sample between two gaps shows as a dot.
    const steps = points.map(([time, value], k) => {
      if (value === null) return "";
      const at = `${(100 - ((now - time) / span) * 100).toFixed(2)} ${(100 - (value / top) * 100).toFixed(2)}`;
      return (points[k - 1]?.[1] ?? null) === null ? `M${at}h0` : `L${at}`;
    });
    return svg("path", { d: steps.join(""), style: colour(i) });
  });
  const legend = series.map(({ name, points }, i) => {
    const latest = points.findLast(([, value]) => value !== null)?.[1] ?? null;
    return h("li", { style: colour(i) }, name, h("strong", {}, latest === null ? "–" : format(latest)));
  });
  const grid = svg("path", { class: "grid", d: "M0 0H100M0 50H100M0 100H100" });
  return h(
    "figure.chart",
    { "aria-label": label },
    h(
      "div.scale",
      { "aria-hidden": "true" },
      [top, top / 2, 0].map((value) => h("span", {}, format(value))),
    ),
    svg("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": "true" }, grid, lines),
    h("div.times", { "aria-hidden": "true" }, h("span", {}, `${duration(span)} ago`), h("span", {}, "now")),
    h("ul.legend", {}, legend),
  );
}
