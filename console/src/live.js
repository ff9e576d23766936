// Keeps what is shown in step with the server, and says so when it is not.
//
// A view looks at the server every few seconds while its tab is visible, and at once when the user comes
// back to the tab, when the server answers again, and after a change that the console has made.
import { call, connectionEvents, request } from "./api.js";
import { fill, h } from "./dom.js";
import { time } from "./format.js";
import { button, failure, messageOf, notice, refill } from "./widgets.js";

const EVERY_MS = 3000;
/** A reply that takes longer counts as missing. */
const PATIENCE_MS = 10_000;
/** A view rests so many times as long as its look took, so a large one does not keep the server busy. */
const REST_FACTOR = 4;
const LIMITS_KEPT_MS = 60_000;

const occasions = new EventTarget();

/** Makes all views look at the server now. Unlike `refresh`, it keeps what the user has typed or opened. */
export function lookAgain() {
  occasions.dispatchEvent(new Event("look"));
}

addEventListener("focus", lookAgain);
document.addEventListener("visibilitychange", () => document.hidden || lookAgain());

// --- the connection ---

let answeredAt = Date.now();
let isLost = false;

/** Returns the place of the notice that the server does not answer, and begins to watch for that. */
export function connectionNotice() {
  const element = h("div.connection");
  function lose() {
    if (isLost) return;
    isLost = true;
    const since = h("strong", {}, `The server has not answered since ${time(answeredAt)}.`);
    fill(element, notice("bad", since, " What you see may be out of date. The console keeps trying."));
  }
  function recover() {
    connectionEvents.dispatchEvent(new Event("answered"));
    if (!isLost) return;
    isLost = false;
    fill(element);
    lookAgain();
  }
  connectionEvents.addEventListener("lost", lose);
  connectionEvents.addEventListener("answered", () => {
    answeredAt = Date.now();
  });
  // The health check needs no key, and counts against no limit. Only a proxy answers it with an error.
  async function check() {
    if (element.isConnected && !document.hidden && (isLost || Date.now() - answeredAt >= EVERY_MS)) {
      const isUp = await request("/healthz", { signal: AbortSignal.timeout(PATIENCE_MS) }).then(
        (response) => response.ok,
        () => false,
      );
      if (isUp) recover();
      else lose();
    }
    setTimeout(check, EVERY_MS);
  }
  setTimeout(check, EVERY_MS);
  return element;
}

// --- when to look ---

/** @type {{ at: number, uses: Promise<LimitUse[]> } | undefined} */
let limits;

/**
 * Whether looks would use up a budget of the caller. If that is not known, they are taken to.
 * @param {Caller} [caller]
 */
async function isMetered(caller) {
  if (caller?.role !== "tenant") return false;
  if (!limits || Date.now() - limits.at > LIMITS_KEPT_MS) {
    limits = { at: Date.now(), uses: call("GET", "/v1/caller/limits") };
  }
  return limits.uses.then(
    (uses) => uses.some(({ limit }) => !limit.dry_run && ["requests", "bytes_read"].includes(limit.unit)),
    () => true,
  );
}

/** A redraw would take the focus from the opener of the dialog. */
function hasDialog() {
  return document.querySelector("dialog") !== null;
}

/** A redraw would take the button from under a click. */
async function clickEnded() {
  while (document.querySelector("button:active, a:active")) await new Promise(requestAnimationFrame);
}

/**
 * @typedef {object} Pace
 * @property {AbortSignal} signal ends the looks
 * @property {number} [everyMs]
 * @property {Caller} [caller] is given if a look counts against limits. For a caller with limits no timer runs.
 */

/**
 * Calls `look` on each occasion from now on. It must not throw.
 * @param {Pace} pace
 * @param {() => Promise<unknown>} look
 * @param {() => void} [onSpared] is called instead of a look that the caller's limits rule out
 */
export function watch({ signal, everyMs = EVERY_MS, caller }, look, onSpared) {
  let isDue = false;
  async function tick() {
    if (signal.aborted) return;
    const began = performance.now();
    if (!document.hidden && !isLost && !hasDialog()) {
      if (isDue || !(await isMetered(caller))) await lookNow();
      else onSpared?.();
    }
    setTimeout(tick, Math.max(everyMs, REST_FACTOR * Math.min(performance.now() - began, PATIENCE_MS)));
  }
  async function lookNow() {
    isDue = hasDialog();
    if (!isDue && !signal.aborted) await look();
  }
  occasions.addEventListener("look", lookNow, { signal });
  setTimeout(tick, everyMs);
}

// --- views ---

/**
 * Makes an element that shows what `load` returns, and draws it anew whenever that has changed. After a
 * failure it keeps what it had, below the reason and the time of those data. Its `update` looks at once.
 * @template T
 * @param {Pace & { load: () => Promise<T>, draw: (data: T) => Child }} options
 */
export async function live({ load, draw, ...pace }) {
  const state = h("div");
  const content = h("div.stack");
  /** @type {string | undefined} */
  let shown;
  let loadedAt = 0;
  let looks = 0;
  /** @param {Child[]} children */
  function tell(...children) {
    const told = h("div", {}, children);
    if (told.textContent !== state.textContent) fill(state, [...told.childNodes]);
  }
  /**
   * base.css hides this while the notice about the connection says the same for the whole page.
   * @param {Tone} tone
   * @param {string} reason
   */
  function outdated(tone, reason) {
    const age = h("small.line", {}, `This shows the state of ${time(loadedAt)}.`);
    return content.hasChildNodes() && h("div.outdated", {}, notice(tone, reason, age));
  }
  async function update() {
    const look = ++looks;
    const isLast = () => look === looks && !pace.signal.aborted;
    const slow = () => isLast() && tell(outdated("warn", "The server is slow to answer."));
    const timer = setTimeout(slow, PATIENCE_MS);
    try {
      const data = await load();
      await clickEnded();
      if (!isLast()) return;
      const text = JSON.stringify(data) ?? "";
      if (text !== shown) refill(content, draw(data));
      shown = text;
      loadedAt = Date.now();
      tell();
    } catch (error) {
      if (!isLast()) return;
      tell(loadedAt === 0 ? failure(error) : outdated("bad", messageOf(error)));
    } finally {
      clearTimeout(timer);
    }
  }
  function offerUpdate() {
    if (state.querySelector("button") || !(state.hasChildNodes() || content.hasChildNodes())) return;
    const reason = "To spare your limits, this does not refresh by itself.";
    const age = loadedAt > 0 && `As of ${time(loadedAt)}. `;
    state.append(h("div.row", {}, h("small", {}, age, reason), button("Refresh", update)));
  }
  await update();
  watch(pace, update, offerUpdate);
  return Object.assign(h("div.stack", {}, state, content), { update });
}
