// The nodes with their shards as a picture, and the moves of shards between them.

import { call } from "./api.js";
import { dialog } from "./dialog.js";
import { colour, h } from "./dom.js";
import { byName, bytes, count, plain } from "./format.js";
import { live, lookAgain } from "./live.js";
import { badge, button, card, field, meter, notice, select, table } from "./widgets.js";

/** The picture has the first collections, and the chosen one. */
const COLLECTIONS_MAX = 24;

/**
 * @typedef {{ collection: string, shard: number, node: string, state: string }} Replica
 * @typedef {{ shards: { id: number, replicas: { peer_id: PointId, state: string }[] }[] }} Topology
 */

/**
 * The topology comes from the catalog, so a look neither waits for a shard nor keeps a collection awake.
 * @param {View} view
 */
async function load({ signal, params }) {
  const [cluster, { collections }] = await Promise.all([
    /** @type {Promise<Cluster>} */ (call("GET", "/v1/cluster", { signal })),
    /** @type {Promise<{ collections: Record<string, Topology> }>} */ (
      call("GET", "/cluster/telemetry", { signal })
    ),
  ]);
  const nodes = new Map(cluster.nodes.map(({ id, name }) => [plain(id), name]));
  const all = Object.keys(collections).filter((name) => collections[name].shards.length > 0);
  const drawn = all
    .sort(byName)
    .filter((name, i) => i < COLLECTIONS_MAX || name === params.get("collection"));
  /** @type {Replica[]} */
  const replicas = drawn.flatMap((collection) =>
    collections[collection].shards.flatMap(({ id: shard, replicas }) =>
      replicas.map(({ peer_id, state }) => ({
        collection,
        shard,
        node: nodes.get(plain(peer_id)) ?? "",
        state,
      })),
    ),
  );
  return { ...cluster, drawn, undrawn: all.length - drawn.length, replicas };
}

/** @typedef {Awaited<ReturnType<typeof load>>} Picture */

/** @param {Move} move */
function moveCells({ collection, shard, from, to, bytes: size }) {
  return [`${collection}/${shard}`, from ?? "a new copy", to ?? "dropped", bytes(size)];
}

/**
 * Shows the steps that a change would take, and makes it if the operator agrees.
 * @param {string} title
 * @param {object} body
 */
async function change(title, body) {
  /** @type {{ steps?: Move[], splits?: Split[] }} */
  const { steps = [], splits = [] } = await call("POST", "/v1/cluster", { body: { ...body, dry_run: true } });
  await dialog(
    { title, verb: "Go ahead", action: () => call("POST", "/v1/cluster", { body }) },
    steps.length > 0 && table(["Shard", "From", "To", "#Size"], steps.map(moveCells)),
    splits.map(({ collection, shard, parts, state }) =>
      h("p", {}, `${collection}/${shard}: a split into ${parts} parts is ${state}.`),
    ),
    h("p", {}, steps.length > 0 ? "Clients can read and write meanwhile." : "No shard has to move."),
  );
  lookAgain();
}

/**
 * @param {Replica} replica
 * @param {Picture} picture
 */
async function changeShard({ collection, shard, node }, { nodes, replicas }) {
  const holders = replicas.filter((other) => other.collection === collection && other.shard === shard);
  const free = nodes.filter(
    ({ name, state }) => state === "up" && !holders.some((other) => other.node === name),
  );
  /** @type {[string, string][]} */
  const moves = free.map(({ name }) => [name, `Move this replica to ${name}`]);
  const choice = select([...moves, ["", "Split the shard in two"]], moves[0]?.[0] ?? "");
  const title = `Shard ${collection}/${shard}`;
  const where = h(
    "p",
    {},
    `It has ${count(holders.length, "replica")}, on ${holders.map((each) => each.node).join(", ")}.`,
  );
  if (!(await dialog({ title, verb: "Show the steps", action() {} }, where, field("Change", choice)))) return;
  const move = { collection, shard, from: node, to: choice.value };
  await change(title, choice.value ? { move } : { split: { collection, shard } });
}

/**
 * Pointing at a replica lights up the others of its shard.
 * @param {Replica} replica
 * @param {Picture} picture
 * @param {boolean} mayChange
 */
function tile(replica, picture, mayChange) {
  const { collection, shard, node, state } = replica;
  const name = `${collection}/${shard}`;
  const move = picture.moving.find((each) => each.collection === collection && each.shard === shard);
  const moves = state !== "Dead" && (move?.from === node ? "leaving" : move?.to === node && "arriving");
  const motion = moves || state.toLowerCase();
  /** @param {boolean} isOn */
  const light = (isOn) => () => {
    for (const other of document.querySelectorAll(".tile")) {
      other.classList.toggle("lit", isOn && other.getAttribute("data-shard") === name);
    }
  };
  const label = `${name} on ${node}: ${motion}`;
  return button(shard, () => mayChange && changeShard(replica, picture), {
    class: `tile ${motion}`,
    title: label,
    "aria-label": label,
    "data-shard": name,
    onpointerenter: light(true),
    onpointerleave: light(false),
    onfocus: light(true),
    onblur: light(false),
  });
}

/**
 * @param {ClusterNode} node
 * @param {Picture} picture
 * @param {boolean} mayChange
 */
function nodeView({ name, url, state, has_catalog, shards, bytes: size }, picture, mayChange) {
  const groups = picture.drawn.map((collection, i) => {
    const held = picture.replicas.filter(
      (replica) => replica.node === name && replica.collection === collection,
    );
    const tiles = held.sort((a, b) => a.shard - b.shard).map((replica) => tile(replica, picture, mayChange));
    return held.length > 0 && [h("dt", {}, collection), h("dd", { style: colour(i % 8) }, tiles)];
  });
  const tone = state === "up" ? "good" : state === "away" || state === "lost" ? "bad" : "warn";
  const largest = Math.max(1, ...picture.nodes.map((node) => node.bytes));
  const drain = button("Drain", () => change(`Drain ${name}`, { drain: { node: name } }), {
    "aria-label": `Drain ${name}`,
  });
  const element = card(
    name,
    [has_catalog && badge("plain", "catalog"), badge(tone, state)],
    h("small", {}, url),
    h("div.row", {}, meter(size / largest), h("small", {}, `${count(shards, "shard")} · ${bytes(size)}`)),
    shards > 0 ? h("dl.shards", {}, groups) : h("p.hint", {}, "It holds no shard."),
    mayChange && picture.nodes.length > 1 && state === "up" && h("div.row", {}, drain),
  );
  element.classList.add("node");
  return element;
}

/**
 * @param {Picture} picture
 * @param {boolean} mayChange
 */
function draw(picture, mayChange) {
  const { nodes, moving, planned, splits, short_of_copies, undrawn } = picture;
  const rows = [
    ...moving.map((move) => [...moveCells(move), badge("warn", "moving")]),
    ...planned.map((move) => [...moveCells(move), badge("plain", "planned")]),
    ...splits.map(({ collection, shard, parts, state }) => [
      `${collection}/${shard}`,
      "",
      `${parts} parts`,
      "",
      badge("plain", `split ${state}`),
    ]),
  ];
  const canCancel = rows.length > 0 || nodes.some(({ state }) => state === "draining");
  const alone = [
    "No shard is moving. To add a node, start another shoald with ",
    h("code", {}, `--join ${nodes[0]?.url}`),
  ];
  return [
    short_of_copies.length > 0 &&
      notice(
        "warn",
        "Under-replicated: ",
        short_of_copies
          .map((each) => `${each.collection}/${each.shard} has ${each.copies} of ${each.wanted}`)
          .join(", "),
      ),
    h(
      "div.nodes",
      {},
      nodes.map((node) => nodeView(node, picture, mayChange)),
    ),
    undrawn > 0 &&
      h(
        "small",
        {},
        `Not drawn: ${count(undrawn, "further collection")}. Choose one in the menu to see it here.`,
      ),
    card(
      "Moves",
      mayChange && [
        canCancel && button("Cancel all", () => change("Cancel all moves", { cancel: {} })),
        nodes.length > 1 && button("Rebalance", () => change("Rebalance", { rebalance: {} })),
      ],
      rows.length > 0
        ? table(["Shard", "From", "To", "#Size", "State"], rows)
        : h(
            "p.hint",
            {},
            nodes.length === 1
              ? alone
              : ["No shard is moving.", mayChange && " Click a shard to move or split it."],
          ),
    ),
  ];
}

/** @param {View} view */
export function clusterTab(view) {
  const mayChange = view.caller.role === "operator";
  return live({
    signal: view.signal,
    load: () => load(view),
    draw: (picture) => draw(picture, mayChange),
  });
}
