// The nodes with their shards as a picture, and the moves of shards between them.
import { ApiError, call, path } from "./api.js";
import { listCollections } from "./collections.js";
import { colour, h } from "./dom.js";
import { bytes, count, plain } from "./format.js";
import { live } from "./live.js";
import { refresh } from "./route.js";
import { badge, button, card, dialog, field, meter, notice, select, table } from "./widgets.js";

/** Each collection costs a request, so only the first ones and the chosen one are drawn. */
const COLLECTIONS_MAX = 24;

/**
 * @typedef {{ collection: string, shard: number, node: string, state: string }} Replica
 * @typedef {{ shard_id: number, peer_id?: PointId, state: string }} Placement
 */

/**
 * @param {string} collection
 * @param {ClusterNode[]} nodes
 * @param {AbortSignal} signal
 * @returns {Promise<Replica[]>}
 */
async function loadReplicas(collection, nodes, signal) {
  try {
    /** @type {{ peer_id: PointId, local_shards: Placement[], remote_shards: Placement[] }} */
    const found = await call("GET", path`/collections/${collection}/cluster`, { signal });
    return [...found.local_shards, ...found.remote_shards].map(
      ({ shard_id, peer_id = found.peer_id, state }) => {
        const node = nodes.find(({ id }) => plain(id) === plain(peer_id))?.name ?? "";
        return { collection, shard: shard_id, node, state };
      },
    );
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return []; // It was deleted meanwhile.
    throw error;
  }
}

/** @param {View} view */
async function load({ signal, params }) {
  /** @type {Cluster} */
  const cluster = await call("GET", "/v1/cluster", { signal });
  const all = await listCollections(signal);
  const drawn = all.filter((name, i) => i < COLLECTIONS_MAX || name === params.get("collection"));
  const replicas = await Promise.all(drawn.map((name) => loadReplicas(name, cluster.nodes, signal)));
  return { ...cluster, drawn, undrawn: all.length - drawn.length, replicas: replicas.flat() };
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
  const isDone = await dialog(
    { title, verb: "Go ahead", action: () => call("POST", "/v1/cluster", { body }) },
    steps.length > 0 && table(["Shard", "From", "To", "#Size"], steps.map(moveCells)),
    splits.map(({ collection, shard, parts, state }) =>
      h("p", {}, `${collection}/${shard}: a split into ${parts} parts is ${state}.`),
    ),
    h("p", {}, steps.length > 0 ? "Clients can read and write meanwhile." : "No shard has to move."),
  );
  if (isDone) refresh();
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
  const motion = move?.from === node ? "leaving" : move?.to === node ? "arriving" : state.toLowerCase();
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
