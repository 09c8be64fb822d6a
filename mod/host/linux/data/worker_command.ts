/** Tells the scripts of this process how to start the data worker. @module */
import { workerVariables } from "../../../base/shell/data_worker.ts";

let selfCommand: readonly string[] | null = null;

/** Without this, as in a test of one driver, the worker runs from the sources. */
export function useSelfCommand(command: readonly string[]): void {
  selfCommand = command;
}

export function findSelfCommand(): readonly string[] {
  const main = `${import.meta.dirname}/../../../../main.ts`;
  return selfCommand ??= [Deno.execPath(), "run", "-A", "--quiet", "--no-check", main];
}

export function workerEnvironment(): Readonly<Record<string, string>> {
  return workerVariables(findSelfCommand());
}
