// A map of a sample of the vectors, on which similar points lie together.

import { colour, fill, h, svg } from "./dom.js";
import { count, number, plain } from "./format.js";
import { ofOneMoment } from "./moment.js";
import { denseVector, noPoints, pointView, queryPoints } from "./points.js";
import { amended, go } from "./route.js";
import { tsne } from "./tsne.js";
import { card, empty, field, later, select } from "./widgets.js";

const SAMPLE = 600;
const [WIDTH, HEIGHT, MARGIN] = [900, 620, 24];
const COLOURS = 8;
/** The layout works so long between two pictures. */
const SLICE_MS = 50;

/**
 * @param {Float64Array} xy
 * @param {SVGElement[]} dots
 */
function position(xy, dots) {
  for (const [axis, name, size] of /** @type {const} */ ([
    [0, "cx", WIDTH],
    [1, "cy", HEIGHT],
  ])) {
    const values = xy.filter((_, k) => k % 2 === axis);
    const least = Math.min(...values);
    const range = Math.max(...values) - least;
    for (const [i, dot] of dots.entries()) {
      const share = range > 0 ? (values[i] - least) / range : 0.5;
      dot.setAttribute(name, (MARGIN + share * (size - 2 * MARGIN)).toFixed(1));
    }
  }
}

/**
 * Shows the layout as it settles, or only at its end to those who prefer less motion.
 * @param {number[][]} vectors
 * @param {SVGElement[]} dots
 * @param {AbortSignal} signal
 */
async function layOut(vectors, dots, signal) {
  const isStill = matchMedia("(prefers-reduced-motion: reduce)").matches;
  let pausedAt = 0;
  let latest = new Float64Array();
  for (latest of tsne(vectors)) {
    if (performance.now() - pausedAt < SLICE_MS) continue;
    if (!isStill || pausedAt === 0) position(latest, dots);
    await new Promise(requestAnimationFrame);
    if (signal.aborted) return;
    pausedAt = performance.now();
  }
  position(latest, dots);
}

/**
 * Returns the payload fields that can colour the map, those that form groups first.
 * @param {Point[]} points
 */
function colourFields(points) {
  const keys = new Set(points.flatMap(({ payload }) => Object.keys(payload ?? {})));
  /** @param {string} key */
  function rank(key) {
    const values = new Set(points.map(({ payload }) => plain(payload?.[key]))).size;
    if (values < 2) return Number.MAX_SAFE_INTEGER;
    return key === "document" ? 0 : values;
  }
  return [...keys]
    .map((key) => ({ key, rank: rank(key) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ key }) => key);
}

/**
 * Colours the dots by the most frequent values of a field, and returns the legend.
 * @param {Point[]} points
 * @param {SVGElement[]} dots
 * @param {string} key
 */
function paint(points, dots, key) {
  const values = points.map(({ payload }) => plain(payload?.[key]));
  const groups = [...Map.groupBy(values, (value) => value)].sort((a, b) => b[1].length - a[1].length);
  const ranks = new Map(groups.map(([value], i) => [value, i]));
  for (const [i, dot] of dots.entries()) {
    dot.style.setProperty("--colour", colour(ranks.get(values[i]) ?? COLOURS)["--colour"]);
    fill(dot, svg("title", {}, values[i] || plain(points[i].id)));
  }
  const legend = groups
    .slice(0, COLOURS)
    .map(([value, members], i) =>
      h("li", { style: colour(i) }, h("bdi", {}, value || "none"), h("small", {}, number(members.length))),
    );
  const rest = groups.length - COLOURS;
  return [legend, rest > 0 && h("li", { style: colour(COLOURS) }, count(rest, "other value"))];
}

/**
 * Returns the dot that an arrow key leads to: the nearest one in its direction.
 * @param {SVGElement[]} dots
 * @param {number} from
 * @param {number[]} direction
 */
function neighbour(dots, from, [dx, dy]) {
  const places = dots.map((dot) => [Number(dot.getAttribute("cx")), Number(dot.getAttribute("cy"))]);
  const costs = places.map(([x, y]) => {
    const [right, down] = [x - places[from][0], y - places[from][1]];
    const ahead = right * dx + down * dy;
    return ahead > 0 ? ahead + 2 * Math.abs(right * dy + down * dx) : Infinity;
  });
  const least = Math.min(...costs);
  return least < Infinity ? costs.indexOf(least) : from;
}

/**
 * @param {SearchView} view
 * @param {(citation: Citation) => void} open
 * @param {string} space
 */
async function drawMap(view, open, space) {
  const sample = await queryPoints(view, {
    query: { sample: "random" },
    limit: SAMPLE,
    with_vector: [space],
  });
  const points = sample.filter((point) => denseVector(point, space));
  if (points.length === 0) return noPoints(view);
  const detail = h(
    "div",
    { "aria-live": "polite" },
    h("p.hint", {}, "Click a point, or walk the map with the arrow keys."),
  );
  let chosen = -1;
  /** @param {number} i */
  function choose(i) {
    dots[chosen]?.classList.remove("chosen");
    chosen = i;
    dots[i].classList.add("chosen");
    fill(detail, pointView({ ...points[i], score: undefined }, view, open));
  }
  /** @param {KeyboardEvent} event */
  function onkeydown(event) {
    const direction = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] }[
      event.key
    ];
    if (!direction) return;
    event.preventDefault();
    choose(chosen < 0 ? 0 : neighbour(dots, chosen, direction));
  }
  const dots = points.map((_, i) =>
    svg("circle", { r: points.length > 150 ? 5.5 : 8, onclick: () => choose(i) }),
  );
  const label = "Map of the vectors. The arrow keys go from point to point.";
  const viewBox = `0 0 ${WIDTH} ${HEIGHT}`;
  const plot = svg(
    "svg",
    {
      class: "map",
      viewBox,
      tabindex: 0,
      role: "application",
      "aria-label": label,
      "aria-busy": "true",
      onkeydown,
    },
    dots,
  );
  layOut(
    points.map((point) => denseVector(point, space) ?? []),
    dots,
    view.signal,
  ).then(() => plot.removeAttribute("aria-busy"));

  const legend = h("ul.legend");
  const keys = colourFields(points);
  const repaint = () => fill(legend, paint(points, dots, by.value));
  const by = select(
    keys.map((key) => [key, key]),
    keys[0],
    { onchange: repaint },
  );
  repaint();
  const title =
    sample.length < SAMPLE ? count(points.length, "point") : `${count(points.length, "point")} at random`;
  return h(
    "div.atlas",
    {},
    card(title, h("small", {}, "Near points are similar. Long distances mean little."), plot),
    h("div.stack", {}, keys.length > 0 && h("div.card.stack", {}, field("Colour by", by), legend), detail),
  );
}

/**
 * @param {SearchView} view
 * @param {(citation: Citation) => void} open
 */
export function mapTab(view, open) {
  const { vectors } = view.collection;
  const space = vectors.find((name) => name === view.params.get("vector")) ?? vectors.at(0);
  if (space === undefined)
    return empty("database", "Nothing to map", "The map needs one dense vector for each point.");
  const chooser = select(
    vectors.map((name) => [name, name || "(unnamed)"]),
    space,
    {
      "aria-label": "Vector",
      onchange: () => go(amended({ vector: chooser.value })),
    },
  );
  return h(
    "div.stack",
    {},
    vectors.length > 1 && h("div.row", {}, chooser),
    later(
      ofOneMoment(view, () => drawMap(view, open, space)),
      "Sampling points",
    ),
  );
}
