// Requests to one server with one credential: addresses, sessions, errors, and the wait for a model.

import { type AskEvent, type AskRequest, type Envelope, type Operations, routes } from "./api.ts";
import { errorOf, errorOfReply, invalid, ShoalError } from "./errors.ts";
import { readEvents } from "./events.ts";
import { isObject, parse, refuseGaps, stringify } from "./json.ts";
import { Session } from "./session.ts";

export interface ConnectionOptions {
  /** An API key or a token, if the server needs one. */
  apiKey?: string | undefined;
  /** Takes the place of the global `fetch`. */
  fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined;
  /** Gets what was done as requested, but is probably a mistake. By default, `console.warn`. */
  onWarning?: ((message: string) => void) | undefined;
  /**
   * Gets the server's report of its progress, again and again, while a call waits for a model. By
   * default the first report of each call goes to `onWarning`.
   */
  onWait?: ((message: string) => void) | undefined;
  /** Many records are sent in requests of up to so many bytes; 4 MiB by default. */
  batchBytes?: number | undefined;
}

export interface CallOptions {
  /** Ends the call, which then throws the signal's reason. A write may still be applied. */
  signal?: AbortSignal | undefined;
  /** The seconds that the server may take for each request, from 1 to 3,600. */
  timeout?: number | undefined;
}

export interface ReadOptions extends CallOptions {
  /** With `true`, goes on without shards that do not answer. `coverage` names them. */
  partial?: boolean | undefined;
}

/** Whom a backend acts for. */
export interface Caller {
  /** Reads and writes reach only this tenant's documents. Use it for a user's own records. */
  tenant?: string;
  /**
   * Reads see the documents that have no `readers`, or this user or one of the groups among them.
   * It makes nothing private: other users read and delete what is stored without `readers`.
   */
  user?: string | undefined;
  groups?: readonly string[] | undefined;
}

export type Name = keyof Operations;
/** The values for the placeholders of a path. */
type Place = { collection?: string; id?: string };
interface Route {
  method: string;
  path: string;
  /** The query arguments that it takes. */
  query: string[];
}
/** The members that are no options of the call go into the body. */
type Arguments<N extends Name> = ReadOptions &
  (Operations[N]["request"] extends object ? Operations[N]["request"] : unknown);

const BATCH_BYTES = 4 << 20;

function encode(what: string, name: unknown): string {
  if (typeof name !== "string" || name === "" || !name.isWellFormed()) {
    throw invalid(`the ${what} is named by a text, not by ${stringify(name)}`);
  }
  return encodeURIComponent(name);
}

/** A caller who is lost by a mistake would share the documents of no tenant with all such callers. */
function checkCaller(caller: Caller): void {
  const form = "actingFor takes { tenant, user, groups }";
  if (!isObject(caller)) throw invalid(`${form}, not ${stringify(caller)}`);
  const known = ["tenant", "user", "groups"];
  const other = Object.keys(caller).find((key) => !known.includes(key));
  if (other !== undefined) throw invalid(`${form}, and no "${other}"`);
  const kind = Object.getPrototypeOf(caller)?.constructor?.name ?? "Object";
  if (kind !== "Object" && !known.some((key) => key in caller)) {
    throw invalid(`${form}, not this ${kind}`);
  }
  if ("tenant" in caller && caller.tenant === undefined) {
    throw invalid("tenant is undefined; leave it out only for the documents that have no tenant");
  }
  if (caller.groups !== undefined && !Array.isArray(caller.groups)) {
    throw invalid("groups: must be an array of names");
  }
}

function routeOf(name: Name, place: Place): Route {
  const path = routes[name].path.replace(/\{(\w+)\}/g, (_, key: keyof Place) => {
    if (place[key] === "." || place[key] === "..") {
      throw invalid(`the ${key} "${place[key]}" cannot be a part of a URL`);
    }
    return encode(key, place[key]);
  });
  return { ...routes[name], path };
}

function sleep(seconds: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", wake);
      resolve();
    };
    const timer = setTimeout(wake, signal?.aborted ? 0 : seconds * 1000);
    signal?.addEventListener("abort", wake);
  });
}

export class Connection {
  readonly #url: string;
  readonly #options: ConnectionOptions;
  readonly #session: Session;

  constructor(url: string | URL, options: ConnectionOptions, session = new Session()) {
    const parsed = URL.parse(url);
    if (!parsed?.protocol.startsWith("http") || parsed.username || parsed.password) {
      throw invalid("the address must be like http://localhost:6333; give a key as `apiKey`");
    }
    if (/[^ -~]/.test(options.apiKey ?? "")) {
      throw invalid("the key has a line break, or another character that no header can have");
    }
    this.#url = parsed.origin + parsed.pathname.replace(/\/$/, "");
    this.#options = options;
    this.#session = session;
  }

  get batchBytes(): number {
    return this.#options.batchBytes ?? BATCH_BYTES;
  }

  /** Shares this connection's session. */
  actingFor(caller: Caller): Connection {
    checkCaller(caller);
    const { tenant, user, groups = [] } = caller;
    const names = [
      ...(tenant === undefined ? [] : [`tenant=${encode("tenant", tenant)}`]),
      ...(user === undefined ? [] : [`user=${encode("user", user)}`]),
      ...groups.map((group) => `group=${encode("group", group)}`),
    ];
    const apiKey = `shoal_for:${names.join("&")}:${this.#options.apiKey ?? ""}`;
    return new Connection(this.#url, { ...this.#options, apiKey }, this.#session);
  }

  /** Returns the result of an operation, with what stands beside it. */
  async reply<N extends Name>(name: N, place: Place, args: Arguments<N>) {
    const { signal, timeout, partial, ...members } = args;
    const route = routeOf(name, place);
    const body = route.method === "GET" || route.method === "DELETE" ? undefined : members;
    const reply = await this.call(route, body, { signal, timeout, partial });
    if (!(isObject(reply) && "result" in reply)) {
      throw errorOf({ code: "bad_message", message: `${this.#url} does not answer as Shoal does` });
    }
    return reply as Envelope & { result: Operations[N]["result"] };
  }

  async result<N extends Name>(name: N, place: Place, args: Arguments<N>) {
    return (await this.reply(name, place, args)).result;
  }

  /** Returns the JSON of any reply, or its text if it is no JSON. */
  async call(route: Route, body: unknown, options: ReadOptions): Promise<unknown> {
    const response = await this.#send(route, body, options);
    const text = await this.#network(options, response.text());
    if (!response.headers.get("Content-Type")?.includes("application/json")) return text;
    const reply = parse(text) as Partial<Envelope> | null;
    if (reply?.warning) this.#warn(reply.warning);
    if (reply?.ignored) this.#warn(`${reply.ignored} had no effect`);
    return reply;
  }

  async bytes(name: Name, place: Place, options: CallOptions): Promise<Uint8Array<ArrayBuffer>> {
    const response = await this.#send(routeOf(name, place), undefined, options);
    return new Uint8Array(await this.#network(options, response.arrayBuffer()));
  }

  /** Yields the events of an answer. Whoever stops reading them closes the stream. */
  async *answer(place: Place, args: ReadOptions & AskRequest) {
    const { signal: given, timeout, partial, ...body } = args;
    const left = new AbortController();
    const signal = AbortSignal.any(given ? [given, left.signal] : [left.signal]);
    const options = { signal, timeout, partial };
    try {
      const response = await this.#send(routeOf("ask", place), { ...body, stream: true }, options);
      const reader = response.body?.getReader();
      const read = async () => reader && (await this.#network(options, reader.read())).value;
      for await (const data of readEvents(read)) {
        signal.throwIfAborted();
        const event = parse(data) as AskEvent;
        if (event.type === "error") throw errorOf(event);
        yield event;
        if (event.type === "done") return;
      }
      throw errorOf({ code: "unavailable", message: "the stream has ended before the answer" });
    } finally {
      left.abort();
    }
  }

  /** Repeats the request for as long as the server is fetching a model for it. */
  async #send(route: Route, body: unknown, options: ReadOptions): Promise<Response> {
    if (isObject(body) && "filter" in body && body.filter !== undefined) {
      refuseGaps(body.filter, "filter");
    }
    for (let isFirst = true; ; isFirst = false) {
      try {
        return await this.#sendOnce(route, body, options);
      } catch (error) {
        if (!(error instanceof ShoalError && error.cause === "model_downloading")) throw error;
        if (this.#options.onWait) this.#options.onWait(error.message);
        else if (isFirst) this.#warn(`waiting: ${error.message}`);
        await sleep(error.retryAfter ?? 1, options.signal);
        options.signal?.throwIfAborted();
      }
    }
  }

  /** Returns a response with a status of 2xx. */
  async #sendOnce(route: Route, body: unknown, options: ReadOptions): Promise<Response> {
    const { apiKey, fetch: send = fetch } = this.#options;
    const { tokens, isWhole } = this.#session.toSend();
    const url = new URL(this.#url + route.path);
    if (options.timeout !== undefined) url.searchParams.set("timeout", String(options.timeout));
    if (options.partial) url.searchParams.set("partial", "true");
    // Such a read sees every acknowledged write, and so also those whose tokens did not fit.
    if (!isWhole && route.query.includes("consistency")) url.searchParams.set("consistency", "all");
    const init = {
      method: route.method,
      headers: {
        ...(apiKey && { Authorization: `Bearer ${apiKey}` }),
        // The server then reports a download at once, and not after half of the timeout.
        Prefer: "wait=0",
        ...(tokens.length > 0 && { "Shoal-Session": tokens.join(",") }),
        ...(body !== undefined && { "Content-Type": "application/json" }),
      },
      body: body === undefined ? null : stringify(body),
      signal: options.signal ?? null,
    };
    const response = await this.#network(options, send(url.href, init));
    const token = response.headers.get("Shoal-Session");
    if (token) this.#session.replace(tokens, token);
    if (response.ok) return response;
    const error = errorOfReply(response, await this.#network(options, response.text()));
    if (error.code !== "unknown_session" || tokens.length === 0) throw error;
    this.#session.replace(tokens); // The server has other data now, and has done nothing.
    return this.#sendOnce(route, body, options);
  }

  /** Turns a failure of the network into `Unavailable`. */
  async #network<T>({ signal }: CallOptions, pending: Promise<T>): Promise<T> {
    try {
      return await pending;
    } catch (error) {
      signal?.throwIfAborted();
      const { message, cause } = error as Error & { cause?: { message?: string; code?: string } };
      const why = cause?.message || cause?.code || message;
      throw errorOf({ code: "unavailable", message: `no reply from ${this.#url}: ${why}` });
    }
  }

  #warn(message: string): void {
    if (this.#options.onWarning) this.#options.onWarning(message);
    else console.warn(`shoal: ${message}`);
  }
}
