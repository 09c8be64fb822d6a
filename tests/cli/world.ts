/** A fake node behind the API on a real socket, and two ways to run the command line. */
import assert from "node:assert/strict";
import type { DiskPort } from "../../mod/host/ports.ts";
import { serveApi } from "../../mod/api/serve.ts";
import { run } from "../../mod/cli/mod.ts";
import type { Settings } from "../../mod/base/settings.ts";
import { openOffline } from "../../mod/daemon/history/offline_node.ts";
import { pentad as command } from "../support/pentad_command.ts";
import { FakeNode } from "../api/fakes/fake_node.ts";
import type { Io } from "../../mod/cli/io.ts";

/** Output and exit code of a run. */
export interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** The environment of a run. */
export interface Given {
  readonly input?: string;
  readonly files?: Readonly<Record<string, string | Uint8Array | Error>>;
  readonly env?: Readonly<Record<string, string>>;
  readonly terminal?: boolean;
  readonly openToOthers?: boolean;
  readonly signal?: AbortSignal;
  readonly disks?: DiskPort;
  /** The executable from which it pretends to run. */
  readonly file?: string;
  /** What the daemon throws instead of starting. */
  readonly failure?: Error;
  /** Called with everything that goes to standard output, as it is written. */
  readonly heard?: (text: string) => void;
}

/** Runs a command in this process. */
export async function cli(args: readonly string[], given: Given = {}): Promise<Ran> {
  const encoder = new TextEncoder();
  const decoder = new TextDecoder();
  let out = "";
  let err = "";
  const io: Io = {
    out: (data) => {
      const text = typeof data === "string" ? data : decoder.decode(data);
      out += text;
      given.heard?.(text);
    },
    err: (text) => void (err += text),
    terminal: given.terminal ?? false,
    inputTerminal: given.input === undefined,
    columns: 100,
    env: (name) => given.env?.[name],
    stdin: (bytesMax) => Promise.resolve(within(encoder.encode(given.input), bytesMax)),
    readFile: (path, bytesMax) => {
      const content = given.files?.[path] ?? new Deno.errors.NotFound();
      if (content instanceof Error) return Promise.reject(content);
      const bytes = typeof content === "string" ? encoder.encode(content) : content;
      return Promise.resolve(within(bytes, bytesMax));
    },
    isSpecial: () => false,
    openToOthers: () => given.openToOthers ?? false,
    signal: given.signal ?? new AbortController().signal,
    outputClosed: new AbortController().signal,
  };
  const wiring = {
    file: given.file ?? null,
    command: [],
    daemon: (settings: Settings) => {
      if (given.failure !== undefined) throw given.failure;
      out += `daemon ${settings.name}\n`;
      return Promise.resolve(0);
    },
    disks: () => Promise.resolve(given.disks ?? assert.fail("no disk is given")),
    offline: (path: string) => Promise.resolve().then(() => openOffline(path)),
  };
  const code = await run(args, wiring, io);
  return { code, out, err };
}

function within(bytes: Uint8Array, bytesMax: number): Uint8Array | null {
  return bytes.length > bytesMax ? null : bytes;
}

/** Runs a command in a separate process, as an administrator would. */
export async function pentad(
  args: readonly string[],
  input?: string | Uint8Array,
  env: Readonly<Record<string, string>> = {},
): Promise<Ran> {
  const [program, ...words] = command();
  const child = new Deno.Command(program, {
    args: [...words, ...args],
    stdin: input === undefined ? "null" : "piped",
    stdout: "piped",
    stderr: "piped",
    env: { NO_COLOR: "1", ...env },
  }).spawn();
  if (input !== undefined) {
    const writer = child.stdin.getWriter();
    // The command may refuse and exit before it has read everything.
    await writer.write(typeof input === "string" ? new TextEncoder().encode(input) : input)
      .catch(() => {});
    await writer.close().catch(() => {});
  }
  const { code, stdout, stderr } = await child.output();
  const decoder = new TextDecoder();
  return { code, out: decoder.decode(stdout), err: decoder.decode(stderr) };
}

/** Asserts that a command succeeded. */
export function done(ran: Ran): Ran {
  assert.equal(ran.code, 0, ran.err);
  return ran;
}

/** The output of a command with --json: one object, and no human-readable text. */
export function json(ran: Ran): Record<string, unknown> {
  done(ran);
  assert.equal(ran.err, "");
  assert.ok(ran.out.endsWith("}\n"));
  return JSON.parse(ran.out);
}

/** A daemon with a fake node. */
export interface World {
  readonly node: FakeNode;
  readonly socket: string;
  readonly directory: string;
  /** Stops serving. */
  stop(): Promise<void>;
  /** Runs a command in this process, with this daemon. */
  cli(args: readonly string[], given?: Given): Promise<Ran>;
  /** Runs a command in a separate process, with this daemon. */
  pentad(args: readonly string[], input?: string | Uint8Array): Promise<Ran>;
}

/** Runs `body` while the API serves a fake node. */
export async function withDaemon(body: (world: World) => Promise<void>): Promise<void> {
  const directory = Deno.makeTempDirSync();
  const socket = `${directory}/api.sock`;
  const node = new FakeNode();
  const server = await serveApi(node, { socket, closeLimitMs: 100 });
  let open = true;
  const stop = async () => {
    if (open) await server.close();
    open = false;
  };
  try {
    await body({
      node,
      socket,
      directory,
      stop,
      cli: (args, given) => cli([...args, "--socket", socket], given),
      pentad: (args, input) => pentad([...args, "--socket", socket], input),
    });
  } finally {
    await stop();
    Deno.removeSync(directory, { recursive: true });
  }
}
