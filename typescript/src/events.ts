// Reads server-sent events. A chunk of the stream may end anywhere, also within a character.

/** Yields the data of each event. `read` gives the next chunk, or nothing at the end. */
export async function* readEvents(
  read: () => Promise<Uint8Array | undefined>,
): AsyncGenerator<string, void> {
  const decoder = new TextDecoder();
  let rest = "";
  let data: string[] = [];
  for (let chunk = await read(); chunk; chunk = await read()) {
    const lines = decoder.decode(chunk, { stream: true }).split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    for (const line of lines) {
      if (line.startsWith("data:")) {
        data.push(line.slice("data:".length));
      } else if (line.trim() === "" && data.length > 0) {
        yield data.join("\n");
        data = [];
      }
    }
  }
}
