/** Draws the next command: among those that are possible, one that has been tried least. Pure. @module */
import { GENERAL_COMMANDS, GUEST_COMMANDS } from "./commands.ts";
import type { Pair, Situation, Step } from "./situation.ts";

/** These come more often than others, because they make others possible, or risk the most. */
const WEIGHTS: Readonly<Record<string, number>> = {
  "vm start": 2,
  "vm stop": 2,
  "ct start": 2,
  "ct stop": 2,
  "vm migrate-live": 3,
  "vm create-two-disks": 1.5,
  "vm reassign": 3,
  "vm attach-foreign": 2,
};

export interface DrawnStep extends Step {
  readonly kind: string;
  readonly pair?: Pair;
  /** Such as `running`, `efi` or `alone`. */
  readonly circumstances: readonly string[];
}

export type PastStep = Pick<DrawnStep, "kind" | "circumstances">;

export const KINDS: readonly string[] = [
  ...Object.keys(GENERAL_COMMANDS),
  ...Object.keys(GUEST_COMMANDS).flatMap((name) =>
    name.includes(" ") ? [name] : [`vm ${name}`, `ct ${name}`]
  ),
].sort();

export function listPossibleSteps(now: Situation): DrawnStep[] {
  const common = now.nodes.length < 2 ? ["alone"] : [];
  const steps: DrawnStep[] = Object.entries(GENERAL_COMMANDS).flatMap(([kind, plan]) => {
    const step = plan(now);
    return step ? [{ ...step, kind, circumstances: common }] : [];
  });
  for (const pair of now.pairs) {
    const traits = {
      running: pair.isRunning,
      template: pair.isTemplate,
      efi: pair.firmware.length > 0,
      borrowing: pair.isBorrowing,
      ha: pair.isInHa,
    };
    const circumstances = [
      ...common,
      ...Object.entries(traits).filter(([, has]) => has).map(([name]) => name),
    ];
    for (const [name, plan] of Object.entries(GUEST_COMMANDS)) {
      const kind = name.includes(" ") ? name : `${pair.kind} ${name}`;
      const step = kind.startsWith(pair.kind) && plan(pair, now);
      if (step) steps.push({ ...step, kind, pair, circumstances });
    }
  }
  return steps;
}

export function drawStep(
  now: Situation,
  past: readonly PastStep[],
  wanted?: string,
): DrawnStep | undefined {
  const steps = listPossibleSteps(now).filter(({ kind }) => kind === (wanted ?? kind));
  const scores = steps.map((step) => scoreStep(step, now, past));
  const lowest = Math.min(...scores);
  return now.pick(steps.filter((_, at) => scores[at] === lowest));
}

/** The lowest score wins. */
function scoreStep(
  { kind, pair, circumstances, mustFail }: DrawnStep,
  now: Situation,
  past: readonly PastStep[],
): number {
  if (kind.endsWith("destroy")) {
    // A guest goes only to make room, and then one of the commonest sort.
    const peers = now.pairs.filter((each) =>
      each.kind === pair?.kind && each.isTemplate === pair.isTemplate &&
      each.firmware.length === pair.firmware.length
    );
    return now.freePair === undefined ? -peers.length * (pair?.isTemplate ? 3 : 1) : Infinity;
  }
  const earlier = past.filter((each) => each.kind === kind);
  const alike = earlier.filter((each) => each.circumstances.join() === circumstances.join());
  const isAlone = circumstances.includes("alone");
  const asAlone = earlier.filter((each) => each.circumstances.includes("alone") === isAlone);
  const weight = WEIGHTS[kind] ?? (mustFail ? 0.4 : 1);
  // A snapshot stays until the other kinds have had their turn with it.
  const delay = kind.endsWith("delete-snapshot") ? 1 : 0;
  return Math.floor(
    (earlier.length + asAlone.length + Math.min(1, alike.length)) / weight,
  ) + delay;
}
