// A collection of documents: its records, searches and answers.

import type * as api from "./api.ts";
import { batches, type Many, ranges } from "./batches.ts";
import type { CallOptions, Connection } from "./connection.ts";
import {
  type EmbedderChoice,
  embedPassages,
  embedQuery,
  embeds,
  naming,
  probeDimension,
} from "./embedder.ts";
import { invalid, ShoalError } from "./errors.ts";
import { isObject } from "./json.ts";
import type * as t from "./records.ts";

type Write = "put_documents" | "update_documents" | "mirror_documents";
type Citations = readonly api.SentCitation[];

/** The vectors of a text can have so many times its size. */
const VECTORS_PER_TEXT = 16;

function isMany<T>(value: T | Many<T>): value is Many<T> {
  return isObject(value) && (Symbol.iterator in value || Symbol.asyncIterator in value);
}

/** A filter on the caller's type of metadata is one of the server's short filters. */
function forServer<T extends { filter?: unknown }>(options: T) {
  return options as Omit<T, "filter"> & { filter?: api.AnyFilter | undefined };
}

/** @typeParam M The type of the records' metadata. */
export class Collection<M extends object = t.Metadata> {
  readonly name: string;
  readonly #connection: Connection;
  readonly #place: { collection: string };
  readonly #embedder: EmbedderChoice | undefined;

  /** `Shoal.collection` and `Shoal.create` make one. */
  constructor(connection: Connection, name: string, embedder: EmbedderChoice | undefined) {
    this.name = name;
    this.#connection = connection;
    this.#place = { collection: name };
    this.#embedder = embedder;
  }

  /** Returns the collection's embedder, size and settings. */
  info(options: CallOptions = {}): Promise<api.CollectionDescription> {
    return this.#connection.result("describe_collection", this.#place, options);
  }

  /** Stores a record, in the place of the one with its id. */
  add(record: t.NewRecord<M>, options?: t.AddOptions): Promise<t.Stored>;
  /** Stores records, in several requests if need be. If one fails, the earlier ones stay stored. */
  add(records: Many<t.NewRecord<M>>, options?: t.AddOptions): Promise<t.Stored[]>;
  async add(given: t.NewRecord<M> | Many<t.NewRecord<M>>, options: t.AddOptions = {}) {
    if (!isMany(given)) return this.#writeOne("put_documents", given, options);
    const stored: unknown[] = [];
    for await (const documents of this.#batches(given)) {
      stored.push(...(await this.#write("put_documents", { ...options, documents })).documents);
    }
    return stored;
  }

  /** Stores a file of any kind that the server reads, such as a PDF. */
  async upload(file: t.NewFile<M>, options: t.AddOptions = {}): Promise<t.Stored> {
    const { data } = file;
    if (!(data instanceof Blob || data instanceof ArrayBuffer || ArrayBuffer.isView(data))) {
      throw invalid("data: must be a Blob, a Uint8Array or an ArrayBuffer; `add` stores a text");
    }
    const bytes = await new Blob([data as BlobPart]).bytes();
    const name = file.name ?? (data instanceof File ? data.name : undefined);
    return this.#writeOne("put_documents", { ...file, name, data: bytes.toBase64() }, options);
  }

  /** Returns the bytes of a file, if the collection keeps originals. */
  async download(id: string, options: CallOptions = {}): Promise<Uint8Array<ArrayBuffer>> {
    return this.#connection.bytes("get_file", { ...this.#place, id }, options);
  }

  /** Changes a record in one step. It throws `NotFound` if the record is not stored. */
  update(id: string, changes: t.Changes<M>, options: t.UpdateOptions = {}): Promise<t.Stored> {
    return this.#writeOne("update_documents", { ...changes, id }, options);
  }

  /**
   * Makes a set equal to the records: stores those that have changed, and then deletes the set's
   * other documents. If a record cannot be read or stored, nothing is deleted.
   */
  async mirror(set: string, records: Many<t.NewRecord<M>>, options: t.MirrorOptions = {}) {
    const sums: t.Mirrored = { added: 0, replaced: 0, unchanged: 0, deleted: 0 };
    const send = async (part: object) => {
      const done = await this.#write("mirror_documents", { ...options, set, ...part });
      for (const key of ["added", "replaced", "unchanged", "deleted"] as const) {
        sums[key] += done[key];
      }
    };
    const ids = new Set<string>();
    for await (const documents of this.#batches(records)) {
      for (const { id } of documents) {
        if (ids.has(id)) throw invalid(`two records have the id "${id}"`);
        ids.add(id);
      }
      await send({ documents, more: true });
    }
    for (const range of await ranges(ids, this.#connection.batchBytes)) {
      await send({ documents: [], ...range });
    }
    return sums;
  }

  /** Returns a record with its text, or `undefined` if it is not stored. */
  get(id: string, options?: t.KeyOptions): Promise<t.StoredRecord<M> | undefined>;
  /** Returns those of the records that are stored, in the order of the ids. */
  get(ids: readonly string[], options?: t.KeyOptions): Promise<t.StoredRecord<M>[]>;
  async get(given: string | readonly string[], options: t.KeyOptions = {}) {
    const ids = new Set(isMany(given) ? given : [given]);
    const found: t.RecordInfo<M>[] = [];
    for await (const documents of batches(ids, this.#connection.batchBytes)) {
      const query = { ...options, documents, limit: documents.length, with_text: true };
      for await (const record of this.records(query)) found.push(record);
    }
    return isMany(given) ? found : found[0];
  }

  /** Returns one page of records. */
  async documents(options: t.ListOptions<M> = {}): Promise<t.Page<M>> {
    const query = { ...forServer(options), offset: options.offset ?? undefined };
    return (await this.#connection.result("list_documents", this.#place, query)) as t.Page<M>;
  }

  /** Yields the records of all pages. `limit` is the size of a page. */
  async *records(options: t.ListOptions<M> = {}): AsyncGenerator<t.RecordInfo<M>, void> {
    let { offset } = options;
    do {
      const page = await this.documents({ ...options, offset });
      yield* page.documents;
      offset = page.next_offset;
    } while (offset !== null);
  }

  /** Returns how many records there are, or how many match the filter. */
  async count(options: t.CountOptions<M> = {}): Promise<number> {
    const args = forServer(options);
    return (await this.#connection.result("count_documents", this.#place, args)).count;
  }

  /** Deletes records, and returns how many there were. */
  async delete(selection: t.Selection<M>, options: t.KeyOptions = {}): Promise<number> {
    if ("if_version" in options) {
      throw invalid("if_version: belongs to the id, as in delete({ id, if_version })");
    }
    const send = async (part: object) => {
      const args = { ...options, ...part };
      if ("filter" in args && (args.filter ?? null) === null) {
        throw invalid(`filter: is ${args.filter}; to delete everything, give { all: true } alone`);
      }
      return (await this.#connection.result("delete_documents", this.#place, args)).deleted;
    };
    if (!isObject(selection) || "id" in selection) {
      return send({ documents: [selection] });
    }
    if (!(Symbol.iterator in selection)) return send(selection);
    let deleted = 0;
    for await (const documents of batches(selection, this.#connection.batchBytes)) {
      deleted += await send({ documents });
    }
    return deleted;
  }

  /** Returns the passages that fit a query best, by their meaning and their words. */
  async search(query: string, options: t.SearchOptions<M> = {}): Promise<t.SearchResult<M>> {
    const args = { ...(await this.#withVector(query, options)), text: query };
    const { result, coverage } = await this.#connection.reply("search_passages", this.#place, args);
    return { ...result, coverage } as t.SearchResult<M>;
  }

  /** Returns numbered passages for a prompt, within a budget of tokens. */
  async context(query: string, options: t.ContextOptions<M> = {}): Promise<t.Context<M>> {
    const args = { ...(await this.#withVector(query, options)), text: query };
    const { result, coverage } = await this.#connection.reply("get_context", this.#place, args);
    return { ...result, coverage } as t.Context<M>;
  }

  /** Answers a question from the documents, with citations. */
  async ask(question: t.Question, options: t.AskOptions<M> = {}): Promise<api.Answer> {
    return this.#connection.result("ask", this.#place, await this.#asking(question, options));
  }

  /**
   * Tells whether the passages that an earlier answer has cited still stand. It takes an answer, a
   * context, or up to 256 citations, sources or passages.
   */
  checkCitations(
    cited: Citations | { citations: Citations } | { passages: Citations },
    options: CallOptions & Omit<api.CheckCitationsRequest, "citations"> = {},
  ): Promise<api.CitationCheck> {
    const list =
      "citations" in cited ? cited.citations : "passages" in cited ? cited.passages : cited;
    const citations = list.map(({ document, tenant, id, digest, quote, uncited }) => {
      return { document, tenant, id, digest, quote, uncited };
    });
    return this.#connection.result("check_citations", this.#place, { ...options, citations });
  }

  /**
   * Yields an answer as it is made: its `passages`, the `token`s of its text, its `citations`, and
   * `done`. Leaving the loop stops the model.
   */
  async *stream(
    question: t.Question,
    options: t.AskOptions<M> = {},
  ): AsyncGenerator<t.AnswerEvent, void> {
    yield* this.#connection.answer(this.#place, await this.#asking(question, options));
  }

  async #asking(question: t.Question, options: t.AskOptions<M>) {
    if (typeof question === "string") {
      return { ...(await this.#withVector(question, options)), question };
    }
    const last = question.findLast(({ role }) => role === "user");
    return { ...(await this.#withVector(last?.content, options)), messages: [...question] };
  }

  /** Adds the name of the embedder, and the vector of the text if that is this program's to make. */
  async #withVector<T extends t.SearchOptions<M>>(text: string | undefined, options: T) {
    const { vector: given, ...others } = forServer(options);
    const { embedder } = naming(this.#embedder);
    if (given) return { ...others, embedder, vector: Array.from(given) };
    const isNeeded = text && options.weights?.vectors !== 0;
    const vector = isNeeded ? await embedQuery(this.#embedder, text, options.signal) : undefined;
    return { ...others, embedder, vector };
  }

  #batches(records: Many<t.NewRecord<M>>) {
    const share = embeds(this.#embedder) ? VECTORS_PER_TEXT : 1;
    return batches(records, this.#connection.batchBytes / share);
  }

  async #writeOne(name: Write, document: object, options: t.AddOptions): Promise<t.Stored> {
    const { documents } = await this.#write(name, { ...options, documents: [document] });
    return documents[0] as t.Stored;
  }

  /**
   * With the caller's embedder, the server stores nothing while passages lack vectors, but lists
   * their texts. The request is then repeated with those vectors.
   */
  async #write<N extends Write>(name: N, request: t.AddOptions & Record<string, unknown>) {
    const embedder = this.#embedder;
    const args = { ...request, ...naming(embedder) };
    const send = (more: object) =>
      this.#connection.result(name, this.#place, { ...args, ...more } as never);
    if (!embeds(embedder)) return send({});

    let vectors: Awaited<ReturnType<typeof embedPassages>> = [];
    for (;;) {
      const result = await send({ list_missing: true, vectors }).catch(async (error) => {
        const isMissing = error instanceof ShoalError && error.cause === "collection_missing";
        const creates = name !== "update_documents" && request.create !== false;
        if (!isMissing || !creates || args.dimensions !== undefined) throw error;
        args.dimensions = await probeDimension(embedder, request.signal);
        return send({ list_missing: true, vectors });
      });
      if (!result.missing?.length) return result;
      const sent = new Set(vectors.map(({ text }) => text));
      if (result.missing.some((text) => sent.has(text))) {
        throw new ShoalError({
          code: "bad_message",
          message: "the server asks for a vector twice",
        });
      }
      vectors = vectors.concat(await embedPassages(embedder, result.missing, request.signal));
    }
  }
}
