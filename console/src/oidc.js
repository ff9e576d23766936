// Signs in at the OpenID Connect issuer, by an authorization code with PKCE (RFC 7636). The access token
// becomes the console's key, and is renewed before a request when its time is nearly over. The ID token
// is never believed: it only goes back to the issuer as the hint for a sign-out.
import { keepKeyFresh, storedKey, storeKey } from "./api.js";

const ATTEMPT = "shoal.oidc.attempt";
const SESSION = "shoal.oidc.session";
const TIMEOUT_MS = 15_000;
const REDIRECT = `${location.origin}/dashboard`;

/** @returns {Promise<OidcClient | undefined>} nothing if the server offers no single sign-on */
export async function findClient() {
  const response = await fetch("/.well-known/oauth-protected-resource", { cache: "no-store" });
  if (!response.ok) return undefined;
  const { shoal_console, authorization_servers, scopes_supported } = await response.json();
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
 * @param {string} endpoint
 * @param {Record<string, string | undefined>} values
 */
function post(endpoint, values) {
  const body = withQuery(REDIRECT, values).searchParams;
  return fetch(endpoint, { method: "POST", body, signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => {
    throw new Error(`The issuer does not answer, or does not allow requests from ${location.origin}.`);
  });
}

/** Leaves the page for the issuer's. */
export async function beginSignIn() {
  const client = await findClient();
  if (!client?.authorization_endpoint || !client.token_endpoint) {
    throw new Error("The server cannot reach the issuer. Try again later.");
  }
  if (!isSecureContext) throw new Error("Single sign-on needs HTTPS.");
  const random = () => base64url(crypto.getRandomValues(new Uint8Array(32)));
  const attempt = { client, state: random(), verifier: random(), back: location.search };
  const challenge = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(attempt.verifier));
  sessionStorage.setItem(ATTEMPT, JSON.stringify(attempt));
  location.assign(
    withQuery(client.authorization_endpoint, {
      response_type: "code",
      client_id: client.client_id,
      redirect_uri: REDIRECT,
      scope: client.scope,
      resource: client.resource,
      state: attempt.state,
      code_challenge: base64url(new Uint8Array(challenge)),
      code_challenge_method: "S256",
    }),
  );
}

/**
 * Asks the issuer for tokens, and returns the session that they make.
 * @param {Pick<OidcSession, "client" | "refreshToken" | "idToken">} former
 * @param {Record<string, string | undefined>} grant
 * @returns {Promise<OidcSession>}
 */
async function requestTokens({ client, refreshToken, idToken }, grant) {
  const { token_endpoint = "", client_id, resource } = client;
  const response = await post(token_endpoint, { ...grant, client_id, resource });
  const reply = await response.json().catch(() => ({}));
  if (!response.ok || !reply.access_token) {
    throw new Error(
      `The issuer gives no token: ${reply.error_description ?? reply.error ?? response.status}`,
    );
  }
  return {
    client,
    accessToken: reply.access_token,
    refreshToken: reply.refresh_token ?? refreshToken,
    idToken: reply.id_token ?? idToken,
    renewAt: Date.now() + 0.8 * 1000 * (reply.expires_in ?? 60),
  };
}

/** @param {OidcSession} session */
function keep(session) {
  sessionStorage.setItem(SESSION, JSON.stringify(session));
  storeKey(session.accessToken);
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
  const proof = { code: answer.get("code") ?? "", code_verifier: attempt.verifier, redirect_uri: REDIRECT };
  keep(await requestTokens(attempt, { grant_type: "authorization_code", ...proof }));
}

/** @returns {OidcSession | undefined} nothing unless the page's key has come from the issuer */
export function currentSession() {
  const session = JSON.parse(sessionStorage.getItem(SESSION) ?? "null");
  return session?.accessToken === storedKey() ? session : undefined;
}

export function forgetSession() {
  sessionStorage.removeItem(SESSION);
}

/** If the issuer fails, the old token serves until the server refuses it, which ends the session. */
async function renew() {
  const session = currentSession();
  if (!session?.refreshToken || Date.now() < session.renewAt) return storedKey();
  const grant = { grant_type: "refresh_token", refresh_token: session.refreshToken };
  const next = await requestTokens(session, grant).catch((error) => {
    console.warn(error);
    return { ...session, renewAt: Date.now() + TIMEOUT_MS };
  });
  if (!currentSession()) return storedKey(); // The person has signed out meanwhile.
  keep(next);
  return next.accessToken;
}

/** Forgets and revokes the tokens. Returns the address that ends the issuer's own session, if it has one. */
export async function endSession() {
  const session = currentSession();
  forgetSession();
  if (!session) return undefined;
  const { client_id, revocation_endpoint, end_session_endpoint } = session.client;
  if (revocation_endpoint && session.refreshToken) {
    await post(revocation_endpoint, { client_id, token: session.refreshToken }).catch(console.warn);
  }
  const query = { client_id, id_token_hint: session.idToken, post_logout_redirect_uri: REDIRECT };
  return end_session_endpoint && withQuery(end_session_endpoint, query);
}

keepKeyFresh(renew);
