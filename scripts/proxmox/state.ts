/** What a run knows beyond what the hosts show. It is saved at each step, so a run can continue. @module */
import { KINDS, type PastStep } from "./draw.ts";
import type { Content } from "./observation.ts";
import { type Backup, SPARE_PAIR } from "./situation.ts";

/** `untested`: the command has failed on the reference too, although it should work. */
const VERDICTS = ["same", "accepted", "untested", "DIFFERENT"] as const;
export type Verdict = typeof VERDICTS[number];

export interface RunState {
  /** Names the hosts, the storages and the VMIDs. */
  readonly scope: string;
  readonly history: (PastStep & { readonly verdict: Verdict })[];
  /** The pairs that the run has made, and has yet to remove. */
  owned: number[];
  /** The pairs that are no longer twins, or whose step was interrupted. */
  spoiled: number[];
  backups: Backup[];
  spares: string[];
  ledger: Record<string, Content>;
  /** The last number that each pair's candidate has confirmed. */
  readonly counters: Record<number, number>;
  confirmedWrites: number;
  /** These were there before the run, or have been reported. */
  readonly leftovers: string[];
  /** The number of commands before the last power cut. */
  cutAt: number | null;
  isSecondOff: boolean;
}

export function newState(scope: string, leftovers: readonly string[]): RunState {
  return {
    scope,
    history: [],
    owned: [SPARE_PAIR],
    spoiled: [],
    backups: [],
    spares: [],
    ledger: {},
    counters: {},
    confirmedWrites: 0,
    leftovers: [...leftovers],
    cutAt: null,
    isSecondOff: false,
  };
}

export function loadState(path: string): RunState | null {
  try {
    return JSON.parse(Deno.readTextFileSync(path));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

export function saveState(path: string, state: RunState): void {
  Deno.writeTextFileSync(`${path}.new`, JSON.stringify(state));
  Deno.renameSync(`${path}.new`, path);
}

/** Power cuts and returns are steps, but not commands. */
export function countCommands({ history }: RunState): number {
  return history.filter(({ kind }) => KINDS.includes(kind)).length;
}

export function summarize(state: RunState): string {
  const { history, confirmedWrites } = state;
  const columns = [...VERDICTS, "running", "efi", "alone"];
  const format = (name: string, cells: readonly unknown[]) =>
    name.padEnd(30) + cells.map((cell) => String(cell).padStart(10)).join("");
  const tally = (steps: RunState["history"]) =>
    columns.map((column) =>
      steps.filter(({ verdict, circumstances }) =>
        verdict === column || circumstances.includes(column)
      ).length || "-"
    );
  const byKind = Map.groupBy(history, ({ kind }) => kind);
  return [
    format("", columns),
    ...[...byKind].map(([kind, steps]) => format(kind, tally(steps))).sort(),
    format("all", tally(history)),
    `not drawn: ${KINDS.filter((kind) => !byKind.has(kind)).join(", ") || "none"}`,
    `${countCommands(state)} commands; the candidates confirmed ${confirmedWrites} writes`,
  ].join("\n");
}
