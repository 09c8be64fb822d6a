/** Runs the host's disk and volume management tools. @module */
import { resultOf } from "../../host/linux/system/command.ts";

const BOUNDS = { limitMs: 60_000, bytesMax: 1024 ** 2, env: { LC_ALL: "C" } };

/**
 * Options that make LVM commands skip DRBD devices. By default, LVM scans all devices, and would
 * hang on a replicated disk whose writes are suspended.
 */
export const WITHOUT_DRBD = ["--config", 'devices { global_filter = ["r|^/dev/drbd|"] }'] as const;

/** The result of running a program. */
export interface Ran {
  readonly code: number;
  readonly output: string;
  /** The last line of output, which gives the reason if the program failed. */
  readonly said: string;
}

/** Runs a program, and waits for it. Throws an Error if it is not installed, or times out. */
export async function run(...command: readonly string[]): Promise<Ran> {
  const { code, out, err } = await resultOf(command, BOUNDS).catch((error) => {
    if (error instanceof Deno.errors.NotFound) throw new Error(`${command[0]} is not installed`);
    throw error;
  });
  return { code, output: out, said: `${out}\n${err}`.trim().split("\n").at(-1) ?? "" };
}

/** Like {@link run}, but throws an Error with the program's error message if it fails. */
export async function must(...command: readonly string[]): Promise<string> {
  const { code, output, said } = await run(...command);
  if (code !== 0) throw new Error(`${command.slice(0, 2).join(" ")} exited with ${code}: ${said}`);
  return output;
}
