// The types of a collection's methods. They are the server's, with the caller's type of metadata,
// and with the values of JavaScript where JSON has a text or a list.

import type * as api from "./api.ts";
import type { CallOptions, ReadOptions } from "./connection.ts";
import type { Vector } from "./embedder.ts";

/** The fields of a record, unless the collection is given a type for them. */
export type Metadata = Record<string, unknown>;

interface HasMetadata<M> {
  /** The record's fields. */
  metadata?: M | undefined;
}

interface Expires {
  /** The time at which the record vanishes, as a date or in RFC 3339; or `never`. */
  expires_at?: Date | string | undefined;
}

interface HasVector {
  /** The vector of the text, in the place of one by the embedder. */
  vector?: Vector | undefined;
}

type CommonField = "id" | "title" | "source" | "readers" | "if_version" | "ttl" | "allow_empty";

/** A record to store. It replaces the one with its id. */
export interface NewRecord<M = Metadata>
  extends Pick<api.NewDocument, CommonField | "type" | "original">,
    HasMetadata<M>,
    Expires,
    HasVector {
  text: string;
}

/** A file to store. It replaces the record with its id. */
export interface NewFile<M = Metadata>
  extends Pick<api.NewDocument, CommonField | "name" | "ocr" | "encoding" | "drop_original">,
    HasMetadata<M>,
    Expires,
    HasVector {
  /** Its bytes. The name of a `File` is the default for `name`. */
  data: Blob | Uint8Array | ArrayBuffer;
}

/** What an update changes. The record keeps all else. */
export interface Changes<M = Metadata>
  extends Omit<api.DocumentUpdate, "id" | "metadata" | "expires_at" | "vector">,
    Expires,
    HasVector {
  /** The fields to set. `null` removes one, and the others stay. */
  metadata?: { [K in keyof M]?: M[K] | null } | undefined;
}

/** What has become of a record that was written. */
export interface Stored
  extends Omit<api.DocumentOutcome, "id" | "status" | "version" | "error" | "code" | "cause"> {
  id: string;
  status: "added" | "replaced" | "unchanged";
  /** Its version now, for `if_version`. */
  version: number;
}

/** A stored record, as lists have it. */
export interface RecordInfo<M = Metadata>
  extends Omit<api.DocumentInfo, "metadata">,
    HasMetadata<M> {}

/** A stored record with its text. */
export interface StoredRecord<M = Metadata> extends RecordInfo<M> {
  /** The text that was stored, or the plain text of a file. */
  text: string;
}

export interface Page<M = Metadata> extends Pick<api.DocumentPage, "next_offset"> {
  documents: RecordInfo<M>[];
}

export interface Passage<M = Metadata> extends Omit<api.Passage, "metadata">, HasMetadata<M> {}

interface Found<M> extends Pick<api.Envelope, "coverage"> {
  /** The passages, the best first. */
  passages: Passage<M>[];
}

export interface SearchResult<M = Metadata>
  extends Omit<api.SearchPassagesResult, "passages">,
    Found<M> {}

export interface Context<M = Metadata> extends Omit<api.Context, "passages">, Found<M> {}

export type Mirrored = Pick<
  api.MirrorDocumentsResult,
  "added" | "replaced" | "unchanged" | "deleted"
>;

/** A question, or a conversation that ends with one. */
export type Question = string | Readonly<NonNullable<api.AskRequest["messages"]>>;

/** An event of a streamed answer. An error is thrown instead. */
export type AnswerEvent = Exclude<api.AskEvent, api.AskEventError>;

/** A short filter on the fields of `M`. An interface lacks the index signature of `ShortFilter`. */
type FieldFilter<M> = string extends keyof M
  ? never
  : { [K in keyof M]?: M[K] | api.ShortFilter[string] };

/** A filter in the short or the long form. Nothing in it may be `undefined`. */
export type Filter<M = Metadata> = api.AnyFilter | FieldFilter<M>;

interface HasFilter<M> {
  /** Only the records that match. */
  filter?: Filter<M> | undefined;
}

/** The records to delete: those with these ids, those that match a filter, or all. */
export type Selection<M = Metadata> =
  | string
  | Readonly<NonNullable<api.DeleteDocumentsRequest["documents"]>>
  | { id: string; if_version?: number | undefined }
  | { filter: Filter<M> }
  | { all: true };

export interface KeyOptions extends CallOptions, Pick<api.PutDocumentsRequest, "shard_key"> {}

export interface UpdateOptions extends KeyOptions, Pick<api.PutDocumentsRequest, "defer"> {}

export interface AddOptions extends UpdateOptions, Pick<api.PutDocumentsRequest, "create"> {}

export interface MirrorOptions
  extends AddOptions,
    Pick<api.MirrorDocumentsRequest, "allow_empty"> {}

export interface ListOptions<M = Metadata>
  extends CallOptions,
    HasFilter<M>,
    Omit<api.ListDocumentsRequest, "documents" | "offset" | "filter"> {
  /** The `next_offset` of the previous page. */
  offset?: api.DocumentPage["next_offset"] | undefined;
}

export interface CountOptions<M = Metadata>
  extends CallOptions,
    HasFilter<M>,
    Omit<api.CountDocumentsRequest, "filter"> {}

/** The method's own argument and the collection's embedder fill these in. */
type Asked = "text" | "question" | "messages" | "stream" | "embedder" | "vector";

export interface SearchOptions<M = Metadata>
  extends Omit<api.SearchPassagesRequest, Asked | "filter">,
    HasFilter<M>,
    ReadOptions,
    HasVector {}

export interface ContextOptions<M = Metadata>
  extends Omit<api.GetContextRequest, Asked | "filter">,
    HasFilter<M>,
    ReadOptions,
    HasVector {}

export interface AskOptions<M = Metadata>
  extends Omit<api.AskRequest, Asked | "filter">,
    HasFilter<M>,
    ReadOptions,
    HasVector {}
