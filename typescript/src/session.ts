// What a client has written, so that it reads that through any gateway and replica.
//
// The server answers each write with a token, which also stands for the tokens that the write has
// carried. So there is one token, and more only after writes that ran side by side.

/** Proxies take a field of this length. */
const FIELD_MAX = 4095;

export class Session {
  readonly #tokens = new Set<string>();

  /** The tokens for the next request. If `isWhole` is false, others did not fit. */
  toSend(): { tokens: string[]; isWhole: boolean } {
    const tokens: string[] = [];
    let length = -1;
    for (const token of this.#tokens) {
      length += token.length + 1;
      if (length > FIELD_MAX) return { tokens, isWhole: false };
      tokens.push(token);
    }
    return { tokens, isWhole: true };
  }

  /** Puts the token of a reply in the place of those that its request has carried. */
  replace(sent: string[], token?: string): void {
    for (const old of sent) this.#tokens.delete(old);
    if (token) this.#tokens.add(token);
  }
}
