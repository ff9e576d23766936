import { createHash } from 'node:crypto';
import grpc from '@grpc/grpc-js';

const TOLD = ['ratelimit', 'ratelimit-policy', 'retry-after'];

/** Shortens a name that is over Shoal's 200 bytes. */
function keyOf(name) {
  return Buffer.byteLength(name) <= 200 ? name : createHash('sha256').update(name).digest('hex');
}

/** Asks Shoal whether the customer may make a request; resolves to null, or to the call's status. */
async function check({ url, apiKey = '', rules }, name) {
  const ask = new Request(`${url}/v1/limits/check`, {
    method: 'POST',
    headers: { 'api-key': apiKey },
    body: JSON.stringify({ key: keyOf(name), limits: rules, refuse: true }),
    signal: AbortSignal.timeout(1000),
  });
  let answer, text;
  try {
    answer = await fetch(ask);
    text = await answer.text();
  } catch (error) {
    console.error(`limits: a request passes uncounted: ${error.cause ?? error}`);
    return null;
  }
  if (answer.status === 200) return null;
  if (answer.status >= 500) {
    console.error(`limits: a request passes uncounted: ${answer.status} ${text}`);
    return null;
  }
  const problem = `Shoal refuses the check: ${answer.status} ${text}`;
  if (answer.status !== 429) throw new Error(problem);
  if (!answer.headers.has('ratelimit')) console.error(`limits: ${problem}`); // no rule refused
  const metadata = new grpc.Metadata();
  for (const field of TOLD) {
    if (answer.headers.has(field)) metadata.set(field, answer.headers.get(field));
  }
  return { code: grpc.status.RESOURCE_EXHAUSTED, details: 'too many requests', metadata };
}

/**
 * An interceptor for grpc.Server: calls over their limit end with RESOURCE_EXHAUSTED. `of` gives the
 * name whose budget a call is counted in, from its metadata.
 */
export function limits(options, of) {
  return (method, call) =>
    new grpc.ServerInterceptingCall(call, {
      start: (next) =>
        next({
          onReceiveMetadata: async (metadata, pass) => {
            let refusal;
            try {
              refusal = await check(options, of(metadata));
            } catch (error) {
              console.error(`limits: ${error.message}`);
              refusal = { code: grpc.status.INTERNAL, details: 'the limits cannot be checked' };
            }
            if (refusal) call.sendStatus(refusal);
            else pass(metadata);
          },
        }),
    });
}
