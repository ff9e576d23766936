// A shoald on a temporary directory and a free port of the loopback address. It needs Node.js.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";

export interface ServerOptions {
  /** The path of `shoald`. By default it is looked for on the PATH. */
  program?: string | undefined;
  /** With `true` the server runs its own models, and fetches those that a call needs. */
  localModels?: boolean | undefined;
  /** Further options of `shoald`, such as `["--provider", url]`. */
  args?: readonly string[] | undefined;
}

export interface Server {
  readonly url: string;
  readonly apiKey: string;
  [Symbol.asyncDispose](): Promise<void>;
}

/** What is to be done for each running server if this process exits first. */
const atExit = new Set<() => void>();

function endAll(): void {
  for (const end of atExit) end();
}

/** The developer's variables are for other servers. They could name a cluster, or a provider. */
function environment(apiKey: string): Record<string, string | undefined> {
  const kept = Object.entries(process.env).filter(([name]) => !name.startsWith("SHOALD_"));
  return { ...Object.fromEntries(kept), SHOALD_API_KEY: apiKey };
}

/** Returns when the server is ready. It does not keep this process from exiting. */
export async function startServer(options: ServerOptions): Promise<Server> {
  const { program = "shoald", localModels = false, args = [] } = options;
  const folder = mkdtempSync(join(tmpdir(), "shoal-"));
  const apiKey = crypto.randomUUID();
  const roles = localModels ? "gateway,node,catalog,generator" : "gateway,node,catalog";
  const ports = ["--http", "127.0.0.1:0", "--nng", "tcp://127.0.0.1:0"];
  const log = openSync(join(folder, "log"), "w");
  const child = spawn(
    program,
    ["--data", join(folder, "data"), "--roles", roles, ...ports, ...args],
    { env: environment(apiKey), stdio: ["ignore", "pipe", log] },
  );
  closeSync(log);
  const closed = new Promise((resolve) => child.once("close", resolve));

  const remove = () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  const endAtOnce = () => {
    child.kill("SIGKILL");
    remove();
  };
  const end = async () => {
    child.ref();
    child.kill("SIGKILL");
    await closed;
    remove();
    atExit.delete(endAtOnce);
    if (atExit.size === 0) process.off("exit", endAll);
  };
  if (atExit.size === 0) process.on("exit", endAll);
  atExit.add(endAtOnce);

  try {
    await once(child, "spawn").catch((cause) => {
      const advice = "put shoald on the PATH, or give its path as `program`";
      throw new Error(`cannot start ${program} (${cause.code}); ${advice}`, { cause });
    });
    for await (const line of child.stdout ? createInterface(child.stdout) : []) {
      const address = /^shoald ready http=(\S+)/.exec(line)?.[1];
      if (address) {
        child.stdout?.destroy();
        child.unref();
        return { url: `http://${address}`, apiKey, [Symbol.asyncDispose]: end };
      }
    }
    throw new Error(`shoald did not start:\n${readFileSync(join(folder, "log"), "utf8")}`);
  } catch (error) {
    await end();
    throw error;
  }
}
