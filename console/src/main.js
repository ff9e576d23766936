// The shell of the console: it signs in, draws the navigation, and shows the screen that the address names.
import { ApiError, call, connectionEvents, coverageEvents, keyEvents, storedKey, storeKey } from "./api.js";
import { askScreen } from "./ask.js";
import {
  createCollection,
  listCollections,
  loadCollection,
  mayCreate,
  noCollections,
  onlyReads,
} from "./collections.js";
import { conversationList } from "./conversations.js";
import { documentsScreen } from "./documents.js";
import { fill, h, icon } from "./dom.js";
import { connectionNotice, watch } from "./live.js";
import { currentSession, finishSignIn, forgetSession } from "./oidc.js";
import { operateScreen } from "./operate.js";
import { requestsScreen } from "./requests.js";
import { followLink, go, link, params, refresh, remember } from "./route.js";
import { searchScreen } from "./search.js";
import { signInScreen } from "./sign_in.js";
import { leaveTab, signOut } from "./sign_out.js";
import { hasMissedSignOut, keepFor, shareSignIn, signedOut } from "./storage.js";
import {
  button,
  empty,
  iconButton,
  messageOf,
  partialOffer,
  refill,
  select,
  toast,
  toastArea,
} from "./widgets.js";

const TITLES = { ask: "Ask", documents: "Documents", search: "Search", operate: "Operate", api: "API" };
/** @typedef {keyof typeof TITLES} Screen */

const COLLECTIONS_EVERY_MS = 5000;

const main = h("main", { id: "main", tabindex: -1 });
const sidebar = h("header.sidebar");
let visit = new AbortController();

// --- light and dark ---

const THEME = "shoal.theme";

function applyTheme() {
  document.documentElement.style.colorScheme = localStorage.getItem(THEME) ?? "";
}

/** A choice that equals the system's is not kept, so the console follows the system again. */
function switchTheme() {
  if (localStorage.getItem(THEME)) localStorage.removeItem(THEME);
  else localStorage.setItem(THEME, matchMedia("(prefers-color-scheme: dark)").matches ? "light" : "dark");
  applyTheme();
}

// --- who is signed in ---

/** @param {string} [reason] */
function showSignIn(reason) {
  visit.abort();
  removeEventListener("popstate", onAddress);
  document.title = "Sign in · Shoal";
  fill(document.body, signInScreen(reason));
  document.querySelector("input")?.focus();
}

/** @param {Caller} caller */
function account({ name, role, subject }) {
  // A JWT without the claim "sub" has this name.
  const spelt = name === "jwt:api key" ? "Signed in" : name.split("/")[0];
  const tenant = spelt.replace(/%(25|2F|3A|20)/g, decodeURIComponent);
  const roles = { operator: "Operator", reader: "Read-only key", tenant };
  return h(
    "div.account",
    {},
    h("span.who", { title: name }, storedKey() ? (subject ?? roles[role]) : "No key needed"),
    iconButton("theme", "Switch between light and dark", switchTheme),
    storedKey()
      ? iconButton("leave", "Sign out", signOut)
      : iconButton("key", "Use a key", () => showSignIn()),
  );
}

// --- the screens ---

/**
 * @param {View} view
 * @param {string[]} names of the collections
 * @param {Screen} screen
 */
function drawSidebar(view, names, screen) {
  const { caller } = view;
  const current = params().get("collection") ?? "";
  const options = [...new Set([...names, current])].filter(Boolean);
  const picker = select(
    options.length > 0 ? options.map((name) => [name, name]) : [["", "No collection"]],
    current,
    {
      "aria-label": "Collection",
      disabled: options.length === 0,
      onchange: () => go(link({ collection: picker.value, screen, tab: params().get("tab") ?? "" })),
    },
  );
  const offered = onlyReads(caller) ? ["ask", "documents", "search"] : Object.keys(TITLES);
  const links = /** @type {Screen[]} */ (offered).map((name) =>
    h(
      "a",
      { href: link({ screen: name }), "aria-current": name === screen && "page" },
      icon(name),
      TITLES[name],
    ),
  );
  refill(sidebar, [
    button("Skip to the content", () => main.focus(), { class: "skip" }),
    h("div.brand", {}, h("img", { src: "/dashboard/logo.svg", alt: "" }), h("span", {}, "Shoal")),
    h("div.picker", {}, picker, mayCreate(caller) && iconButton("plus", "New collection", createCollection)),
    h("nav.screens", { "aria-label": "Screens" }, links),
    conversationList(view, current),
    account(caller),
  ]);
}

/**
 * Keeps the menu of collections current, and shows the screen anew when its collection has come or gone,
 * or is another one of that name. Ask and Search also begin anew when it gets its first points.
 * @param {View} view
 * @param {Screen} screen
 * @param {string[]} names
 * @param {Collection} [shown]
 */
function watchCollections(view, screen, names, shown) {
  const name = params().get("collection");
  /** @param {string[]} now */
  async function isOutdated(now) {
    if (name === null) return now.length > 0;
    if (now.includes(name) !== names.includes(name)) return true;
    if (!shown) return false;
    const { created, points } = await loadCollection(name, view.signal);
    return created !== shown.created || (screen !== "documents" && shown.points === 0 && points > 0);
  }
  async function look() {
    const now = await listCollections(view.signal);
    if (screen !== "operate" && screen !== "api" && (await isOutdated(now))) return refresh();
    if (JSON.stringify(now) !== JSON.stringify(names)) drawSidebar(view, now, screen);
    names = now;
  }
  // After a failure the menu stays. The views and the notice about the connection give the reason.
  watch({ ...view, everyMs: COLLECTIONS_EVERY_MS }, () => look().catch(() => {}));
}

/**
 * Operate and API also open when the collections cannot be listed, as over a rate limit.
 * @param {Screen} screen
 * @param {View} view
 */
async function loadScreen(screen, view) {
  const listing = listCollections(view.signal);
  const names = await listing.catch(() => []);
  view.signal.throwIfAborted();
  const name = view.params.get("collection") ?? names.at(0);
  remember({ collection: name });
  drawSidebar(view, names, screen);
  if (screen === "operate" || screen === "api" || name === undefined) watchCollections(view, screen, names);
  if (screen === "operate") return operateScreen(view);
  if (screen === "api") return requestsScreen(view);
  if (name === undefined) {
    await listing;
    return noCollections(view.caller);
  }
  const screens = { ask: askScreen, documents: documentsScreen, search: searchScreen };
  /** @type {Collection | undefined} */
  let collection;
  try {
    collection = await loadCollection(name, view.signal);
  } finally {
    watchCollections(view, screen, names, collection);
  }
  return screens[screen]({ ...view, collection });
}

/** @param {unknown} error */
function failedScreen(error) {
  // A person without rights gets no sidebar, and must be able to choose another account.
  const leave = !sidebar.hasChildNodes() && currentSession() && button("Sign out", signOut);
  const actions = [button("Try again", refresh), partialOffer(error), leave];
  const reason = empty("warning", "This cannot be shown", messageOf(error), actions);
  return [h("h1.unseen", {}, "Error"), reason];
}

async function onAddress() {
  visit.abort();
  visit = new AbortController();
  const { signal } = visit;
  const asked = params().get("screen") ?? "";
  const screen = Object.hasOwn(TITLES, asked) ? /** @type {Screen} */ (asked) : "ask";
  main.ariaBusy = "true";
  /** @type {Child} */
  let content;
  try {
    const caller = /** @type {Caller} */ (await call("GET", "/v1/caller", { signal }));
    keepFor(caller);
    content = await loadScreen(screen, { caller, params: params(), signal });
  } catch (error) {
    if (error instanceof ApiError && error.status === 401) return;
    if (error instanceof ApiError && error.status === 501 && asked === "") {
      remember({ screen: "search" }); // The database alone has no documents.
      return refresh();
    }
    // The screen comes by itself once the server answers again.
    if (error instanceof ApiError && error.status === 0) {
      connectionEvents.addEventListener("answered", refresh, { signal });
    }
    content = failedScreen(error);
  }
  if (signal.aborted) return;
  document.title = [TITLES[screen], params().get("collection"), "Shoal"].filter(Boolean).join(" · ");
  const isAnother = main.dataset.screen !== screen;
  main.dataset.screen = screen;
  main.ariaBusy = null;
  refill(main, content);
  // On the same screen the focus stays, so the picker's arrow keys can go through the collections.
  if (isAnother) /** @type {HTMLElement} */ (main.querySelector("[data-first]") ?? main).focus();
}

/** A key in the fragment signs in. A fragment reaches no server, and it is taken out of the address. */
function takeKeyFromAddress() {
  if (!location.hash.startsWith("#key=")) return;
  storeKey(new URLSearchParams(location.hash.slice(1).replaceAll("+", "%2B")).get("key") ?? "");
  history.replaceState(null, "", location.pathname + location.search);
  if (main.isConnected || document.querySelector(".sign-in")) location.reload();
}

async function start() {
  if (hasMissedSignOut()) {
    await leaveTab();
    return location.reload();
  }
  takeKeyFromAddress();
  fill(document.body, h("div.shell", {}, sidebar, h("div.stage", {}, connectionNotice(), main)), toastArea());
  await finishSignIn();
  if (storedKey()) shareSignIn();
  return onAddress();
}

applyTheme();
addEventListener("hashchange", takeKeyFromAddress);
addEventListener("popstate", onAddress, { signal: signedOut });
signedOut.addEventListener("abort", () => visit.abort());
addEventListener("click", followLink);
// A page that the browser restores from its cache may be that of a person who has signed out since.
addEventListener("pageshow", (event) => event.persisted && location.reload());
keyEvents.addEventListener("refused", (event) => {
  if (!main.isConnected) return;
  if (currentSession() && event instanceof CustomEvent) showSignIn(`You are signed out: ${event.detail}.`);
  else showSignIn(storedKey() && "The server rejects your key. It may have expired or been revoked.");
  forgetSession();
  storeKey("");
});
coverageEvents.addEventListener("partial", () =>
  toast("warn", "Some shards did not answer, so results are missing."),
);
coverageEvents.addEventListener("pending", (event) => {
  if (event instanceof CustomEvent) toast("warn", event.detail);
});
start().catch((error) => showSignIn(messageOf(error)));
