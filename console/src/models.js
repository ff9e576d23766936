// The models that the server offers, and for the operator their use and their providers.
import { call } from "./api.js";
import { h } from "./dom.js";
import { drawFleet, loadFleet } from "./fleet.js";
import { duration, number } from "./format.js";
import { live } from "./live.js";
import { histogram, loadMetrics, observations, quantile } from "./metrics.js";
import { badge, card, empty, remark, table } from "./widgets.js";

function noModels() {
  const command = h("code", {}, "shoal model list");
  return empty("database", "No model is loaded", [
    "They may still be loading. On the server, ",
    command,
    " shows those that it has.",
  ]);
}

/**
 * @param {Model} model
 * @param {Metric[]} metrics
 */
function modelRow(
  { name, kind, context, dim, asleep, fetch, device, provider, default: isDefault },
  metrics,
) {
  const calls = histogram(metrics, "shoal_model_request_seconds", (labels) => labels.model === name);
  const median = quantile(calls, 0.5);
  const sizes = [dim && `${dim} dimensions`, context && `${number(context)} tokens`, provider ?? device];
  return [
    [
      h("strong", {}, name),
      isDefault && badge("plain", "default"),
      h("small.line", {}, sizes.filter(Boolean).join(" · ")),
    ],
    kind,
    fetch ? badge("warn", fetch) : badge(asleep ? "plain" : "good", asleep ? "Asleep" : "Ready"),
    number(observations(calls)),
    median === null ? "–" : duration(median * 1000),
  ];
}

/** @param {AbortSignal} signal */
async function load(signal) {
  /** @type {Status} */
  const { models, providers } = await call("GET", "/v1/status", { signal });
  const metrics = (await loadMetrics(signal)).filter(({ name }) => name.startsWith("shoal_model_"));
  return { models, providers, metrics, fleet: await loadFleet(signal) };
}

/** @param {Awaited<ReturnType<typeof load>>} data */
function draw({ models, providers, metrics, fleet }) {
  const rows = providers.map(({ name, url, up, trouble }) => [
    name,
    url,
    [badge(up ? "good" : "bad", up ? "Up" : "Down"), remark(trouble)],
  ]);
  const columns = ["Model", "Kind", "State", "#Calls", "#Median time"];
  return [
    models.length > 0
      ? card(
          "Models",
          null,
          table(
            columns,
            models.map((model) => modelRow(model, metrics)),
          ),
        )
      : noModels(),
    ...drawFleet(fleet),
    card(
      "Providers",
      null,
      rows.length > 0
        ? table(["Name", "Address", "State"], rows)
        : h(
            "p.hint",
            {},
            "This server uses no provider. To add Ollama, vLLM or a cloud, start it with ",
            h("code", {}, "--provider URL"),
          ),
    ),
  ];
}

/** @param {{ data: { id: string, kind: string, context_length?: number }[] }} reply */
function drawOffered({ data }) {
  const rows = data.map(({ id, kind, context_length }) => [
    id,
    kind,
    context_length ? number(context_length) : "",
  ]);
  return rows.length > 0 ? card("Models", null, table(["Model", "Kind", "#Tokens"], rows)) : noModels();
}

/** @param {View} view */
export function modelsTab({ caller, signal }) {
  if (caller.role !== "tenant") return live({ signal, load: () => load(signal), draw });
  return live({ signal, load: () => call("GET", "/v1/models", { signal }), draw: drawOffered });
}
