// A database: its collections, and the users that a backend acts for.

import type { CreateDocumentsRequest } from "./api.ts";
import { Collection } from "./collection.ts";
import { type Caller, type CallOptions, Connection, type ConnectionOptions } from "./connection.ts";
import { type EmbedderChoice, embeds, naming, probeDimension } from "./embedder.ts";
import { invalid } from "./errors.ts";
import { isObject } from "./json.ts";
import type { Metadata } from "./records.ts";

export interface CollectionOptions {
  /**
   * Your own embedder, the name of a model of the server, or `false` for words alone. By default it
   * is the collection's, and the server's default model for a new one.
   */
  embedder?: EmbedderChoice | undefined;
}

export interface ShoalOptions extends ConnectionOptions, CollectionOptions {}

export interface CreateOptions
  extends Omit<CreateDocumentsRequest, "embedder" | "dimensions">,
    CollectionOptions,
    CallOptions {}

/** A client of one server. It holds no connection of its own, so there is nothing to close. */
export class Shoal {
  #connection: Connection;
  readonly #url: string | URL;
  readonly #embedder: EmbedderChoice | undefined;

  /** @param url The address of the HTTP API, such as `http://localhost:6333`. */
  constructor(url: string | URL, options: ShoalOptions = {}) {
    this.#connection = new Connection(url, options);
    this.#url = url;
    this.#embedder = options.embedder;
  }

  /**
   * Returns a client that reads and writes as this tenant or user. It sends no request. Only `tenant`
   * keeps what it stores from other users.
   */
  actingFor(caller: Caller): Shoal {
    const narrowed = new Shoal(this.#url, { embedder: this.#embedder });
    narrowed.#connection = this.#connection.actingFor(caller);
    return narrowed;
  }

  /**
   * Returns the collection of this name, which its first write creates. It sends no request.
   *
   * @typeParam M The type of its records' metadata. Nothing checks it when the program runs.
   */
  collection<M extends object = Metadata>(name: string, options: CollectionOptions = {}) {
    return new Collection<M>(this.#connection, name, options.embedder ?? this.#embedder);
  }

  /** Creates a collection. If it exists, that throws `AlreadyExists`, unless `if_missing` is set. */
  async create<M extends object = Metadata>(name: string, options: CreateOptions = {}) {
    const { embedder = this.#embedder, ...settings } = options;
    const named = naming(embedder);
    if (embeds(embedder)) named.dimensions ??= await probeDimension(embedder, options.signal);
    await this.#connection.result(
      "create_documents",
      { collection: name },
      { ...settings, ...named },
    );
    return this.collection<M>(name, { embedder });
  }

  /** Returns the names of the collections that the key may use. */
  async collections(options: CallOptions = {}): Promise<string[]> {
    const { collections } = await this.#connection.result("get_collections", {}, options);
    return collections.map(({ name }) => name);
  }

  /** Deletes a collection with all that it holds. */
  async drop(name: string, options: CallOptions = {}): Promise<void> {
    await this.#connection.result("drop_collection", { collection: name }, options);
  }

  /** Sends any other request of the HTTP API. Returns its `result`, or else the whole reply. */
  async call<T = unknown>(method: string, path: string, body?: unknown, options: CallOptions = {}) {
    if (!path.startsWith("/")) throw invalid(`the path must begin with a slash: ${path}`);
    const reply = await this.#connection.call({ method, path, query: [] }, body, options);
    const hasResult = isObject(reply) && "result" in reply && "status" in reply;
    return (hasResult ? reply.result : reply) as T;
  }
}
