// The workers that run the models, with their copies of them, and the aliases and rollouts of models.
import { call } from "./api.js";
import { h } from "./dom.js";
import { bytes, duration, number } from "./format.js";
import { badge, card, remark, table } from "./widgets.js";

/** @param {AbortSignal} signal */
export async function loadFleet(signal) {
  /** @type {Fleet} */
  const fleet = await call("GET", "/v1/fleet", { signal });
  /** @type {{ name: string, targets: { model: string }[] }[]} */
  const aliases = await call("GET", "/v1/model-aliases", { signal });
  /** @type {{ model: string, replaces: string, state: string, share: number, cause?: string }[]} */
  const rollouts = await call("GET", "/v1/rollouts", { signal });
  return { ...fleet, aliases, rollouts };
}

/** @param {FleetWorker} worker */
function workerRow(worker) {
  const { name, gateway, zone, labels, memory_bytes, used_bytes, fetching, trouble } = worker;
  const shared = worker.name_is_shared && "another worker has this name";
  const note = fetching ? `fetching ${fetching}` : (trouble ?? shared);
  return [
    [h("strong", {}, name), remark(note)],
    gateway ?? "this one",
    zone,
    labels,
    memory_bytes > 0 ? `${bytes(used_bytes)} of ${bytes(memory_bytes)}` : "–",
  ];
}

/** @param {FleetModel} model */
function state({ fetch, loading, asleep, refused }) {
  if (refused && !fetch) return badge("bad", "Refused");
  if (fetch || loading) return badge("warn", fetch ?? "Loading");
  return asleep ? badge("plain", "Asleep") : badge("good", "Loaded");
}

/** @param {FleetWorker} worker */
function copyRows({ name, models }) {
  return models.map((model) => [
    [model.name, h("small.line", {}, name)],
    [state(model), remark(model.trouble)],
    ...[model.read_tokens_per_s, model.write_tokens_per_s].map((speed) => (speed ? number(speed) : "–")),
    number(model.running),
    number(model.waiting),
    model.wait_ms ? duration(model.wait_ms) : "–",
  ]);
}

/** @param {Awaited<ReturnType<typeof loadFleet>>} fleet */
export function drawFleet({ scheduler, held, workers, aliases, rollouts }) {
  const summary = `The scheduler is ${scheduler}. Requests that wait for a worker: ${number(held)}.`;
  const copies = ["Copy", "State", "#Reads/s", "#Writes/s", "#Running", "#Waiting", "#Wait"];
  const targets = aliases.map(({ name, targets }) => [name, targets.map(({ model }) => model).join(", ")]);
  const stages = rollouts.map((r) => [
    r.model,
    r.replaces,
    r.cause ? `${r.state}: ${r.cause}` : r.state,
    `${r.share} %`,
  ]);
  return [
    (workers.length > 0 || held > 0) &&
      card("Workers", null, [
        h("p.hint", {}, summary),
        table(["Worker", "Gateway", "Zone", "Labels", "#Memory"], workers.map(workerRow)),
        table(copies, workers.flatMap(copyRows)),
      ]),
    aliases.length > 0 && card("Aliases", null, table(["Alias", "Targets"], targets)),
    rollouts.length > 0 && card("Rollouts", null, table(["Model", "Replaces", "State", "#Share"], stages)),
  ];
}
