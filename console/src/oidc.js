// Signs in at the OpenID Connect issuer, by an authorization code with PKCE (RFC 7636). The server
// exchanges the code for the console's key, which is renewed before a request when its time is nearly over.
import { keepKeyFresh, received, request, storedKey, storeKey } from "./api.js";

const ATTEMPT = "shoal.oidc.attempt";
const SESSION = "shoal.oidc.session";
const TIMEOUT_MS = 15_000;
const REDIRECT = `${location.origin}/dashboard`;

/** @returns {Promise<OidcClient | undefined>} nothing if the server offers no single sign-on */
export async function findClient() {
  const response = await request("/.well-known/oauth-protected-resource");
  if (!response.ok) return undefined;
  const { shoal_console, authorization_servers, scopes_supported } = await received(response.json());
  return (
    shoal_console && { ...shoal_console, issuer: authorization_servers[0], scope: scopes_supported.join(" ") }
  );
}

/** @param {Uint8Array} bytes */
function base64url(bytes) {
  return btoa(String.fromCharCode(...bytes))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "");
}

/**
 * Returns the endpoint with the values that are not empty in its query.
 * @param {string} endpoint
 * @param {Record<string, string | undefined>} values
 */
function withQuery(endpoint, values) {
  const url = new URL(endpoint);
  for (const [name, value] of Object.entries(values)) if (value) url.searchParams.set(name, value);
  return url;
}

/**
 * It sends no key, since requests with one wait for the renewal.
 * @param {"sign-in" | "sign-out"} action
 * @param {Record<string, string | undefined>} values
 */
async function post(action, values) {
  const body = JSON.stringify({ ...values, redirect_uri: REDIRECT });
  const options = { method: "POST", body, signal: AbortSignal.timeout(TIMEOUT_MS) };
  const response = await request(`/.well-known/shoal/${action}`, options);
  const reply = await response.json().catch(() => ({}));
  if (!response.ok) throw new Error(`The ${action} failed: ${reply.status?.error ?? response.status}`);
  return reply.result;
}

/** Leaves the page for the issuer's. */
export async function beginSignIn() {
  const client = await findClient();
  if (!client?.authorization_endpoint) {
    throw new Error("The server cannot reach the issuer. Try again later.");
  }
  if (!isSecureContext) throw new Error("Single sign-on needs HTTPS.");
  const random = () => base64url(crypto.getRandomValues(new Uint8Array(32)));
  const attempt = { client, state: random(), code_verifier: random(), back: location.search };
  const verifier = new TextEncoder().encode(attempt.code_verifier);
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", verifier));
  sessionStorage.setItem(ATTEMPT, JSON.stringify(attempt));
  location.assign(
    withQuery(client.authorization_endpoint, {
      response_type: "code",
      client_id: client.client_id,
      redirect_uri: REDIRECT,
      scope: client.scope,
      resource: client.resource,
      state: attempt.state,
      nonce: Array.from(digest, (byte) => byte.toString(16).padStart(2, "0")).join(""),
      code_challenge: base64url(digest),
      code_challenge_method: "S256",
    }),
  );
}

/**
 * Redeems a code or a refresh token, and returns the session that follows.
 * @param {Omit<OidcSession, "key" | "renewAt">} former
 * @param {Record<string, string | undefined>} grant
 * @returns {Promise<OidcSession>}
 */
async function redeem(former, grant) {
  const { expires_in, ...tokens } = await post("sign-in", { ...grant, code_verifier: former.code_verifier });
  return { ...former, ...tokens, renewAt: Date.now() + 0.8 * 1000 * expires_in };
}

/** @param {OidcSession} session */
function keep(session) {
  sessionStorage.setItem(SESSION, JSON.stringify(session));
  storeKey(session.key);
}

/** Exchanges the code if the issuer has just sent the browser back. It must precede the first request. */
export async function finishSignIn() {
  const answer = new URLSearchParams(location.search);
  if (!answer.has("code") && !answer.has("error")) return;
  const attempt = JSON.parse(sessionStorage.getItem(ATTEMPT) ?? "null");
  sessionStorage.removeItem(ATTEMPT);
  history.replaceState(null, "", `/dashboard${attempt?.back ?? ""}`);
  const issuer = attempt?.client.issuer;
  if (!attempt || answer.get("state") !== attempt.state || (answer.get("iss") ?? issuer) !== issuer) {
    throw new Error("This sign-in was not begun in this tab. Try again.");
  }
  if (answer.has("error")) {
    throw new Error(`The issuer refuses: ${answer.get("error_description") ?? answer.get("error")}`);
  }
  keep(await redeem(attempt, { code: answer.get("code") ?? "" }));
}

/** @returns {OidcSession | undefined} nothing unless the page's key has come from the issuer */
export function currentSession() {
  const session = JSON.parse(sessionStorage.getItem(SESSION) ?? "null");
  return session?.key === storedKey() ? session : undefined;
}

export function forgetSession() {
  sessionStorage.removeItem(SESSION);
}

/** If the issuer fails, the old token serves until the server refuses it, which ends the session. */
async function renew() {
  const session = currentSession();
  if (!session?.refresh_token || Date.now() < session.renewAt) return storedKey();
  const grant = { refresh_token: session.refresh_token, id_token: session.id_token };
  const next = await redeem(session, grant).catch((error) => {
    console.warn(error);
    return { ...session, renewAt: Date.now() + TIMEOUT_MS };
  });
  if (!currentSession()) return storedKey(); // The person has signed out meanwhile.
  keep(next);
  return next.key;
}

/** Forgets and revokes the tokens. Returns the address that ends the issuer's own session, if it has one. */
export async function endSession() {
  const session = currentSession();
  forgetSession();
  if (!session) return undefined;
  const { client, refresh_token, id_token } = session;
  const { client_id, end_session_endpoint } = client;
  if (refresh_token) await post("sign-out", { refresh_token }).catch(console.warn);
  const query = { client_id, id_token_hint: id_token, post_logout_redirect_uri: REDIRECT };
  return end_session_endpoint && withQuery(end_session_endpoint, query);
}

keepKeyFresh(renew);
