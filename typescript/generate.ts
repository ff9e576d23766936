// Prints src/api.ts: the routes and types of the operations that the client uses, from the OpenAPI
// document of a shoald. A schema is printed only if one of those operations reaches it.
//
//   node generate.ts SHOALD

import { startServer } from "./src/server.ts";

const OPERATIONS = [
  "get_collections",
  "create_documents",
  "describe_collection",
  "drop_collection",
  "put_documents",
  "mirror_documents",
  "update_documents",
  "delete_documents",
  "list_documents",
  "count_documents",
  "get_file",
  "search_passages",
  "get_context",
  "ask",
  "check_citations",
];
/** These belong to no single operation. */
const COMMON_SCHEMAS = ["Envelope", "Error"];
/** These names would hide a type of JavaScript or of the DOM. */
const RENAMED: Record<string, string> = { Error: "ErrorReply" };

interface Schema {
  $ref?: string;
  description?: string;
  type?: string | string[];
  const?: unknown;
  enum?: unknown[];
  anyOf?: Schema[];
  oneOf?: Schema[];
  allOf?: Schema[];
  items?: Schema;
  properties?: Record<string, Schema>;
  required?: string[];
  additionalProperties?: boolean | Schema;
  contentSchema?: Schema;
}
type Content = Record<string, { schema: Schema }>;
interface Parameter {
  $ref?: string;
  name?: string;
  in?: string;
}
interface Operation {
  operationId: string;
  parameters: Parameter[];
  requestBody?: { content: Content };
  responses: Record<string, { content?: Content }>;
}
interface OpenApi {
  paths: Record<string, Record<string, Operation>>;
  components: { schemas: Record<string, Schema>; parameters: Record<string, Parameter> };
}

function fail(message: string): never {
  throw new Error(message);
}

function lastPart(reference: string): string {
  return reference.slice(reference.lastIndexOf("/") + 1);
}

function comment(text: string | undefined, indent: string): string {
  return text ? `${indent}/** ${text.replaceAll("*/", "*\\/")} */\n` : "";
}

/** The schemas that were referred to. The set grows while they are printed. */
const reached = new Set(COMMON_SCHEMAS);

function objectType(schema: Schema, indent: string): string {
  const inner = `${indent}  `;
  const lines = Object.entries(schema.properties ?? {}).map(([name, member]) => {
    const key = /^[a-z_$][\w$]*$/i.test(name) ? name : JSON.stringify(name);
    const type = typeOf(member, inner);
    const line = schema.required?.includes(name) ? `: ${type}` : `?: ${type} | undefined`;
    return `${comment(member.description, inner)}${inner}${key}${line};\n`;
  });
  const others = schema.additionalProperties;
  if (others || lines.length === 0) {
    const type = others === true ? "unknown" : others ? typeOf(others, inner) : "never";
    lines.push(`${inner}[key: string]: ${type};\n`);
  }
  return `{\n${lines.join("")}${indent}}`;
}

function typeOfKind(kind: string, schema: Schema, indent: string): string {
  switch (kind) {
    case "object":
      return objectType(schema, indent);
    case "array":
      return `Array<${typeOf(schema.items ?? {}, indent)}>`;
    case "integer":
      return "number";
    default:
      return kind;
  }
}

/**
 * A plain number is a count, a size or a version, which a double holds. One that may as well be a
 * string is an id or a value of the user's, and may have 64 bits.
 */
function typeOf(schema: Schema, indent: string): string {
  if (schema.$ref) {
    const name = lastPart(schema.$ref);
    reached.add(name);
    return RENAMED[name] ?? name;
  }
  const values = "const" in schema ? [schema.const] : schema.enum;
  const types = new Set(
    values?.map((value) => JSON.stringify(value)) ??
      (schema.anyOf ?? schema.oneOf)?.map((one) => typeOf(one, indent)) ??
      [schema.type ?? "unknown"].flat().map((kind) => typeOfKind(kind, schema, indent)),
  );
  if (types.has("number") && types.has("string")) types.add("bigint");
  if (types.has("Array<number>") && types.has("Array<string>")) types.add("Array<number | bigint>");
  return [...types].join(" | ");
}

/** Returns the operation's row of `routes` and its member of `Operations`. */
function describe(api: OpenApi, name: string): { route: string; types: string } {
  for (const [path, methods] of Object.entries(api.paths)) {
    for (const [method, operation] of Object.entries(methods)) {
      if (operation.operationId !== name) continue;
      const query = operation.parameters
        .map((one) => (one.$ref ? api.components.parameters[lastPart(one.$ref)] : one))
        .flatMap((one) => (one?.in === "query" ? [one.name] : []));
      const reply = operation.responses["200"]?.content;
      const parts = {
        request: operation.requestBody?.content["application/json"]?.schema,
        result: reply?.["application/json"]?.schema.allOf?.[1]?.properties?.result,
        event: reply?.["text/event-stream"]?.schema.properties?.data?.contentSchema,
      };
      const members = Object.entries(parts).map(
        ([part, schema]) => `    ${part}: ${schema ? typeOf(schema, "    ") : "undefined"};\n`,
      );
      return {
        route: `  ${name}: ${JSON.stringify({ method: method.toUpperCase(), path, query })},\n`,
        types: `  ${name}: {\n${members.join("")}  };\n`,
      };
    }
  }
  return fail(`the OpenAPI document has no operation ${name}`);
}

function source(api: OpenApi): string {
  const operations = OPERATIONS.map((name) => describe(api, name));
  const parts = [
    "// generate.ts makes this file from the server's OpenAPI document.\n",
    `export const routes = {\n${operations.map((one) => one.route).join("")}};\n`,
    `export interface Operations {\n${operations.map((one) => one.types).join("")}}\n`,
  ];
  for (const name of reached) {
    const schema = api.components.schemas[name] ?? fail(`there is no schema ${name}`);
    const own = RENAMED[name] ?? name;
    const head = schema.type === "object" ? `interface ${own}` : `type ${own} =`;
    parts.push(`${comment(schema.description, "")}export ${head} ${typeOf(schema, "")}\n`);
  }
  return parts.join("\n");
}

await using server = await startServer({
  program: process.argv[2] ?? fail("usage: generate.ts SHOALD"),
});
const reply = await fetch(`${server.url}/openapi.json`, { headers: { "api-key": server.apiKey } });
if (!reply.ok) fail(`GET /openapi.json: ${reply.status} ${await reply.text()}`);
process.stdout.write(source(await reply.json()));
