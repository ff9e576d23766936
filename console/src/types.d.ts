// The types that the modules share. Those of replies hold only the fields that the console reads.

// --- the page ---

type Child = Node | string | number | false | null | undefined | Child[];

type Listeners = {
  [Name in keyof HTMLElementEventMap as `on${Name}`]?: (event: HTMLElementEventMap[Name]) => unknown;
};
type Attributes = Listeners & { style?: Record<string, string | number>; [name: string]: unknown };

/** The element of a selector such as "button.primary". */
type ElementOf<Selector extends string> = Selector extends `${infer Tag}.${string}`
  ? ElementOf<Tag>
  : Selector extends keyof HTMLElementTagNameMap
    ? HTMLElementTagNameMap[Selector]
    : never;

type Tone = "good" | "warn" | "bad" | "plain";

/** What every screen is given. The signal is aborted when the user leaves the screen. */
interface View {
  caller: Caller;
  params: URLSearchParams;
  signal: AbortSignal;
}

interface CollectionView extends View {
  collection: Collection;
}

interface Collection {
  name: string;
  /** It tells a collection from an earlier one of its name. */
  created?: string;
  points: number;
  /** It changes with every write. A caller who sees only some points gets none. */
  writeMark?: string;
  /** It is an attached publication. */
  isReadOnly?: boolean;
  embedder?: string;
  /** The dense vectors, by name. */
  vectors: string[];
  /** The types of the indexed payload fields. */
  fields: Record<string, string>;
}

interface Series {
  name: string;
  /** Times in milliseconds with their values. A value of null is a gap. */
  points: [number, number | null][];
}

/** An integer beyond 2^53, as JSON.rawJSON keeps it. */
interface RawNumber {
  rawJSON: string;
}

interface JSON {
  rawJSON?(text: string): RawNumber;
}

// --- callers, tenants and limits ---

type Access = "read" | "write" | "manage";

interface OidcClient {
  issuer: string;
  client_id: string;
  scope: string;
  resource?: string;
  authorization_endpoint?: string;
  end_session_endpoint?: string;
}

interface OidcSession {
  client: OidcClient;
  code_verifier: string;
  key: string;
  refresh_token?: string;
  id_token?: string;
  renewAt: number;
}

interface Caller {
  name: string;
  subject?: string;
  role: "operator" | "reader" | "tenant";
  grants: { collections: string; access: Access; all_points: boolean }[];
}

interface Key {
  id: string;
  access: Access;
  collections: string[];
  all_points: boolean;
  limits: string;
  expires: string | null;
}

interface Tenant {
  name: string;
  parent: string | null;
  limits: string;
  weight: number;
  keys: Key[];
}

interface LimitUse {
  of: string;
  who: string;
  limit: { name: string; unit: string; quota: number; window_s: number; burst: number; dry_run: boolean };
  remaining: number;
  reset_after_ms: number | null;
}

// --- documents and answers ---

interface Box {
  page: number;
  left: number;
  top: number;
  right: number;
  bottom: number;
}

interface Passage {
  section?: string;
  text?: string;
  page?: number;
  line?: number;
  begin?: number;
  end?: number;
  boxes?: Box[];
  ocr?: boolean;
}

interface Citation extends Passage {
  document: string;
  tenant?: string;
  number?: number;
  id?: string;
  quote?: string;
  relevance?: number;
  uncited?: boolean;
  title?: string;
  digest?: string;
  version?: number;
  /** Release 0.6.0 kept the document's hash instead of those two. */
  hash?: string;
  /** evidence.js adds the rest. */
  marks?: Mark[];
  excerpt?: Block[];
  rows?: number;
  truncated?: boolean;
  /** These two are not kept. */
  state?: Standing;
  problem?: string;
}

type Standing = "stands" | "changed" | "gone" | "unknown";
type CitationState = Passage & { state: Standing; version?: number; id?: string };

/** Bytes of a document's plain text. */
type Span = { begin: number; end: number };
/** In a row it marks the cells of these columns, or else all. */
type Mark = Span & { columns?: string[] };
/** The citation has only a document if no place is cited. */
type Reading = { collection: string; citation: Citation; signal: AbortSignal };

interface Block extends Passage {
  kind: string;
  parent?: number;
  children?: Block[];
  name?: string;
  level?: number;
  number?: number;
  row?: string;
  box?: Box;
  columns?: { name: string; type?: string }[];
  cells?: { column: number; text: string }[];
  unconfirmed?: boolean;
  layout?: string;
  mismatch?: string;
}

interface Sentence {
  passage: number;
  quote: string;
  cells?: (Citation & { columns: string[]; rows: number; ranges: Span[] })[];
}

interface DocumentInfo {
  id: string;
  tenant?: string;
  title?: string;
  pages?: number;
  size?: number;
  stored?: string;
  updated?: string;
  expires_at?: string;
  version: number;
  chunks?: number;
  whole?: boolean;
  hash?: string;
  readers?: string[];
  warnings?: string[];
  file?: { size: number; type: string };
}

type DocumentPage = { documents: DocumentInfo[]; next_offset: PointId | null };

interface Source extends Record<"documents" | "files" | "unread" | "scans" | "originals" | "failed", number> {
  collection: string;
  name: string;
  settings: { address: string };
  state: string;
  problem?: string;
  warning?: string;
  last_success?: string;
  failures?: { path: string; text: string }[];
}

interface Step {
  step: string;
  detail: string;
  ms: number;
  candidates?: { text: string; document: string; confidence: number }[];
}

interface Answer {
  answer: string;
  verdict: "verified" | "unverified" | "conflicting" | "no_answer";
  confidence: number;
  step: string;
  understood?: string;
  evidence?: unknown;
  notes: string[];
  finish: string;
  generated: boolean;
  hint?: string;
  model?: string;
  timings: { total_ms: number };
  trace?: Step[];
}

type AnswerEvent =
  | { type: "passages"; passages: Citation[]; sources: Citation[] }
  | { type: "step"; tool: string; detail: string }
  | { type: "token"; text: string }
  | { type: "citations"; citations: Citation[]; sentences: Sentence[]; passages?: Citation[] }
  | ({ type: "done" } & Answer)
  | { type: "error"; message: string };

type Found = { trace?: Step[]; passages: Citation[]; sources: Citation[] };
type Choices = { effort: string; model: string; scope: string[] };
type Kept = { choices: Choices; turns: Turn[] };

interface Conversation extends Kept {
  id: string;
  key: string;
  /** It has been in the storage, so its absence there means that another tab has deleted it. */
  isStored: boolean;
  isDeleted: boolean;
  running: AbortController | null;
  onChange(): void;
}

interface Turn {
  at: number;
  question: string;
  answer?: Answer;
  citations: Citation[];
  /** The rest is not kept. */
  found?: Found;
  isRunning?: boolean;
  /** It shows the answer as it comes, and then why it did not. */
  progress?: HTMLElement;
}

// --- points ---

type PointId = number | string | RawNumber;

interface Point {
  id: PointId;
  score?: number;
  payload?: Record<string, unknown> | null;
  vector?: number[] | Record<string, unknown> | null;
}

interface Condition {
  key?: string;
  match?: { value?: unknown; text?: string };
  range?: { gte?: unknown; lte?: unknown };
}

interface Filter {
  must?: Condition[];
  must_not?: Condition[];
}

interface SearchView extends CollectionView {
  filter?: Filter;
}

// --- the cluster ---

interface Status {
  version: string;
  name: string;
  ready: boolean;
  nodes: { name: string; state: string }[];
  models: Model[];
  providers: { name: string; url: string; up: boolean; trouble?: string }[];
  collections: {
    name: string;
    status: "green" | "yellow" | "grey" | "red";
    points: number;
    write_mark?: string;
    shards_asked: number;
    shards_answered: number;
    shards_short_of_copies: number;
    asleep?: boolean;
    trouble?: string;
  }[];
  backups: BackupStore[];
  store_cache?: StoreCache;
  problems: {
    kind: string;
    severity: "warning" | "error";
    collection?: string;
    subject?: string;
    cause: string;
    since: string;
    remedy: string;
  }[];
}

interface Model {
  name: string;
  kind: string;
  context?: number;
  dim?: number;
  asleep?: boolean;
  fetch?: string;
  device?: string;
  provider?: string;
  default?: boolean;
}

interface FleetModel {
  name: string;
  bytes: number;
  asleep: boolean;
  loading: boolean;
  fetch?: string;
  refused?: boolean;
  trouble?: string;
  read_tokens_per_s: number;
  write_tokens_per_s: number;
  running: number;
  waiting: number;
  wait_ms: number;
}

interface FleetWorker {
  name: string;
  name_is_shared?: boolean;
  gateway?: string;
  zone: string;
  labels: string;
  memory_bytes: number;
  used_bytes: number;
  fetching?: string;
  trouble?: string;
  models: FleetModel[];
}

interface Fleet {
  scheduler: string;
  held: number;
  workers: FleetWorker[];
}

interface ClusterNode {
  id: PointId;
  name: string;
  url: string;
  state: string;
  has_catalog: boolean;
  shards: number;
  bytes: number;
}

interface Move {
  collection: string;
  shard: number;
  from: string | null;
  to: string | null;
  bytes: number;
}

interface Split {
  collection: string;
  shard: number;
  parts: number;
  state: string;
}

interface Cluster {
  nodes: ClusterNode[];
  moving: Move[];
  planned: Move[];
  splits: Split[];
  short_of_copies: { collection: string; shard: number; copies: number; wanted: number }[];
}

interface Backup {
  name: string;
  created: string;
  scheduled: boolean;
  state: "complete" | "partial" | "damaged" | "unfinished";
  latest: boolean;
  damaged: string[];
  collections: string[];
  missing: { name: string; reason: string; kept: string | null }[];
  zone?: string;
  tenants: number;
  bytes: number;
}

interface VerifyReport {
  sound: boolean;
  parts: number;
  bytes: number;
  repaired: number;
  damaged: { backup: string; collection: string | null; reason: string }[];
  faults: string[];
}

interface RestoreReport extends Record<"aliases" | "tenants" | "shards_short_of_copies", number> {
  collections: string[];
  asleep: string[];
  revived_keys: { tenant: string; id: string }[];
  notes: string[];
}

interface BackupStore {
  store?: string;
  gateway?: string;
  zone?: string;
  state: "ok" | "none" | "warning" | "incomplete" | "late" | "failed";
  last_backup?: string;
  oldest_check?: string;
  trouble?: string;
}

type StoreCache = Record<
  "limit_bytes" | "block_bytes" | "copy_bytes" | "hits" | "misses" | "requests" | "fetched_bytes",
  number
>;

interface SleepingSnapshot {
  name: string;
  collection: string;
  state: "asleep" | "woken" | "stray";
  damaged: boolean;
  slept: string;
  points: number;
  bytes: number;
  own: boolean;
}

interface Metric {
  name: string;
  labels: Record<string, string>;
  value: number;
}

// --- OpenAPI ---

interface Schema {
  $ref?: string;
  type?: string | string[];
  description?: string;
  properties?: Record<string, Schema>;
  required?: string[];
  items?: Schema;
  enum?: unknown[];
  oneOf?: Schema[];
  anyOf?: Schema[];
  default?: unknown;
  examples?: unknown[];
  minimum?: number;
}

interface Parameter {
  $ref?: string;
  name: string;
  in: string;
  description?: string;
  schema?: Schema;
}

interface Operation {
  operationId: string;
  summary?: string;
  description?: string;
  tags: string[];
  deprecated?: boolean;
  "x-destructive": boolean;
  parameters?: Parameter[];
  requestBody?: { content: Record<string, { schema?: Schema; example?: unknown }> };
}

interface OpenApi {
  tags: { name: string }[];
  paths: Record<string, Record<string, Operation>>;
}

interface Endpoint extends Operation {
  method: string;
  path: string;
}
