/** What the drivers that can reload a resource have in common. @module */
import { oneLine } from "../../base/text/one_line.ts";
import type { Millis } from "../../base/time.ts";
import type { OperationResult, ProcessPort } from "../../host/ports.ts";
import { type Done, once, type ReloadSpec } from "./agent_driver.ts";
import type { Failure } from "./ocf/ocf.ts";

/** The time limit of a reload. A stop waits for a reload that has begun. */
export const RELOAD_MS: Millis = 60_000;
/** The signals that programs use for a reload. The others would end or suspend them. */
export const RELOAD_SIGNALS: readonly string[] = ["HUP", "USR1", "USR2"];
/** Prefix of the error message for a resource that has no way to reload. The reason follows. */
export const NO_RELOAD = "It cannot reload: ";

/** How much of a refusal is quoted. A program often names the cause before its last line. */
const QUOTED = { lines: 5, characters: 1000 } as const;

/** Returns the signal that the property `reload` names, without `SIG`; null for a command. */
export function signalIn(words: readonly string[]): string | null {
  return /^(?:SIG)?([A-Z]+\d?)$/.exec(words.join(" "))?.[1] ?? null;
}

export function noReload(why: string): Failure {
  return once(`${NO_RELOAD}${why}`);
}

/** Returns why a reload failed, in the words of the service; null if it succeeded. */
export function reloadFailure({ status, failure, output }: OperationResult): Failure | null {
  if (status === 0) return null;
  const lines = output.split("\n").map((line) => line.trim()).filter((line) => line !== "");
  const words = [...lines.slice(-QUOTED.lines), ...(failure === null ? [] : [failure.why])];
  return once(oneLine(words.join("; ") || `it exited with ${status}`, QUOTED.characters));
}

/** How a kind carries out the property `reload`. */
export interface ReloadMeans {
  /** Returns the command that sends a signal to the resource. */
  readonly signalCommand: (signal: string) => readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
}

/** Runs the command, or sends the signal, that the resource's definition names. */
export function reloadAsDefined(
  processes: ProcessPort,
  { spec: { id, node, reload }, means }: { readonly spec: ReloadSpec; readonly means: ReloadMeans },
  done: Done,
): void {
  if (reload === undefined) {
    const how = `pentad ha set ${id} --reload HUP, or give --reload a command`;
    return done(noReload(`its definition does not say how; if the program can, run ${how}`));
  }
  const signal = signalIn(reload);
  processes.operate({
    id,
    command: signal === null ? reload : means.signalCommand(signal),
    environment: { PATH: processes.places.path, PENTAD_NODE_NAME: node, ...means.environment },
    timeoutMs: RELOAD_MS,
    role: "look",
    output: "all",
  }, (result) => done(reloadFailure(result)));
}
