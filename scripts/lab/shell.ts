/** Runs programs on this machine for the lab. @module */
import { pacer } from "../../tests/support/pace.ts";

/** The result of a program. */
export interface Ran {
  readonly code: number;
  /** Standard output. */
  readonly out: string;
  readonly err: string;
}

/** Runs a program to completion. */
export async function ran(command: readonly string[]): Promise<Ran> {
  const [program = "", ...args] = command;
  const { code, stdout, stderr } = await new Deno.Command(program, { args, stdin: "null" })
    .output();
  const decoder = new TextDecoder();
  return { code, out: decoder.decode(stdout), err: decoder.decode(stderr) };
}

/** Runs a program that must succeed; returns its standard output. */
export async function must(...command: readonly string[]): Promise<string> {
  const { code, out, err } = await ran(command);
  if (code === 0) return out;
  throw new Error(`${command.join(" ")}: exit ${code}: ${err}${out}`);
}

/** Polls `done` until it returns true; throws after `seconds`. */
export async function until(
  what: string,
  seconds: number,
  done: () => boolean | Promise<boolean>,
): Promise<void> {
  const rest = pacer(20);
  for (const end = performance.now() + seconds * 1000; performance.now() < end; await rest()) {
    if (await done()) return;
  }
  throw new Deno.errors.TimedOut(`${what}: not within ${seconds} s`);
}
