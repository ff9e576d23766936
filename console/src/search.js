// The screen Search: a list of results and three ways to inspect a collection, under one filter.

import { collectionEvents, onlyReads } from "./collections.js";
import { compareTab } from "./compare.js";
import { fill, h } from "./dom.js";
import { filterBar, parseFilter } from "./filter.js";
import { count } from "./format.js";
import { mapTab } from "./map.js";
import { pointsTab } from "./points.js";
import { splitWithReader } from "./reader.js";
import { resultsTab } from "./results.js";
import { amended } from "./route.js";
import { heading, tabs } from "./widgets.js";

const TABS = { results: "Results", compare: "Compare", points: "Points", map: "Map" };

/** @param {Collection} collection */
function sizeOf({ points, embedder }) {
  return [count(points, "point"), embedder && ` · ${embedder}`];
}

/** @param {CollectionView} view */
export function searchScreen(view) {
  const { collection, params } = view;
  const asked = params.get("tab") ?? "";
  const first = collection.embedder ? "results" : "points";
  const tab = Object.hasOwn(TABS, asked) ? /** @type {keyof typeof TABS} */ (asked) : first;
  const text = params.get("filter");
  const filtered = { ...view, filter: text ? parseFilter(text) : undefined };
  const content = h("div.page");
  const split = splitWithReader(view, content);
  const isPlain = tab === "results" && onlyReads(view.caller) && !text;
  const size = h("small", {}, sizeOf(collection));
  /** @param {Event} event */
  function follow(event) {
    if (event instanceof CustomEvent) fill(size, sizeOf(event.detail));
  }
  collectionEvents.addEventListener("loaded", follow, { signal: view.signal });
  // The links have no query, which would be that of this moment. The next tab takes it from the draft.
  fill(
    content,
    heading("Search", !isPlain && size),
    !isPlain && [
      tabs("Views", TABS, tab, (name) => amended({ tab: name, near: "", q: "" })),
      filterBar(filtered),
    ],
    { results: resultsTab, compare: compareTab, points: pointsTab, map: mapTab }[tab](filtered, split.open),
  );
  return split.element;
}
