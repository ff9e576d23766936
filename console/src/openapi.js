// Reads what the page for requests needs from an OpenAPI document.

/**
 * Follows a reference within the document.
 * @template {{ $ref?: string }} T
 * @param {OpenApi} api
 * @param {T} node
 * @returns {T}
 */
export function resolve(api, node) {
  if (!node.$ref) return node;
  const { $ref, ...rest } = node;
  /** @type {unknown} */
  let found = api;
  for (const name of $ref.split("/").slice(1)) found = /** @type {Record<string, unknown>} */ (found)[name];
  return resolve(api, { .../** @type {T} */ (found), ...rest });
}

/**
 * @param {OpenApi} api
 * @returns {Endpoint[]}
 */
export function endpoints(api) {
  return Object.entries(api.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({
      ...operation,
      path,
      method: method.toUpperCase(),
      parameters: operation.parameters?.map((parameter) => resolve(api, parameter)),
    })),
  );
}

/**
 * Returns a value to begin with. An object has only its required members.
 * @param {OpenApi} api
 * @param {Schema} given
 * @returns {unknown}
 */
export function example(api, given) {
  const schema = resolve(api, given);
  const variant = (schema.oneOf ?? schema.anyOf)?.[0];
  const known = schema.examples?.[0] ?? schema.default ?? schema.enum?.[0];
  if (known !== undefined) return known;
  if (variant && !schema.properties) return example(api, variant);
  const members = (schema.required ?? []).map((name) => [
    name,
    example(api, schema.properties?.[name] ?? {}),
  ]);
  const blanks = {
    string: "",
    integer: schema.minimum ?? 0,
    number: schema.minimum ?? 0,
    boolean: false,
    array: [],
  };
  return (
    Object.entries(blanks).find(([type]) => type === [schema.type].flat()[0])?.[1] ??
    Object.fromEntries(members)
  );
}

/**
 * Says in a few words which values a schema allows.
 * @param {OpenApi} api
 * @param {Schema} given
 * @returns {string}
 */
export function typeOf(api, given, depth = 0) {
  const schema = resolve(api, given);
  const variants = schema.oneOf ?? schema.anyOf;
  if (depth > 2) return "any";
  if (schema.enum) return schema.enum.map((value) => JSON.stringify(value)).join(" or ");
  if (variants) return [...new Set(variants.map((each) => typeOf(api, each, depth + 1)))].join(" or ");
  if (schema.items) return `list of ${typeOf(api, schema.items, depth + 1)}`;
  if (schema.properties) return `{ ${Object.keys(schema.properties).join(", ")} }`;
  return [schema.type ?? "any"].flat().join(" or ");
}
