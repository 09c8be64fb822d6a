/**
 * Performs file operations that it reads as lines of JSON from standard input, and answers each on
 * standard output. It must be a separate process: close(2) waits for the FLUSH, so a process that
 * serves a mount cannot use it itself.
 *
 * @module
 */
import fs from "node:fs/promises";
import { Buffer } from "node:buffer";
import { TextLineStream } from "./lines.ts";
import { errnoName } from "../sim/harness/fuse/errno_name.ts";

/** One operation. `bytes` are in base64. */
export interface ClientCall {
  readonly id: number;
  readonly call: string;
  readonly path: string;
  readonly other?: string;
  readonly number?: number;
}

/** Its result: a value that depends on the operation, or an error code. */
export type Told =
  | { readonly id: number; readonly value: unknown }
  | { readonly id: number; readonly code: string };

async function perform({ call, path, other = "", number = 0 }: ClientCall): Promise<unknown> {
  switch (call) {
    case "write":
      return await fs.writeFile(path, Buffer.from(other, "base64"));
    case "read":
      return (await fs.readFile(path)).toString("base64");
    case "list":
      return await fs.readdir(path);
    case "stat": {
      const { size, mode, mtimeMs } = await fs.lstat(path);
      return { size, mode: mode & 0o7777, mtime: mtimeMs / 1000 };
    }
    case "mkdir":
      return await fs.mkdir(path);
    case "rmdir":
      return await fs.rmdir(path);
    case "unlink":
      return await fs.unlink(path);
    case "rename":
      return await fs.rename(path, other);
    case "truncate":
      return await fs.truncate(path, number);
    case "utime":
      return await fs.utimes(path, number, number);
    case "symlink":
      return await fs.symlink(other, path);
    case "readlink":
      return await fs.readlink(path);
    default:
      throw new Error(`Unknown call "${call}"`);
  }
}

/** For some errors Deno has no name or a different one, but it always has the number. */
function codeOf(error: unknown): string {
  const { code, errno } = error as { code?: string; errno?: number };
  return errnoName(-(errno ?? 0)) ?? code ?? String(error);
}

async function answer(line: string): Promise<void> {
  const ask = JSON.parse(line) as ClientCall;
  let told: Told;
  try {
    told = { id: ask.id, value: await perform(ask) ?? null };
  } catch (error) {
    told = { id: ask.id, code: codeOf(error) };
  }
  console.log(JSON.stringify(told));
}

if (import.meta.main) {
  const lines = Deno.stdin.readable.pipeThrough(new TextDecoderStream())
    .pipeThrough(new TextLineStream());
  for await (const line of lines) void answer(line);
}
