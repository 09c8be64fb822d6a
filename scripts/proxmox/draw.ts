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
  "vm reassign": 3,
  "vm attach-foreign": 2,
};

/** Many kinds need a guest of these sorts, so one is made as soon as there is none. */
const CREATED_SORTS: Readonly<Record<string, string>> = {
  "ct create": "ct",
  "vm create-efi-tpm-cloudinit": "efi",
};
/** A creation that keeps failing must not use up the run. */
const STEPS_BETWEEN_CREATIONS = 8;
/** These kinds also work on EFI disks, TPM state and cloud-init drives. */
const WHOLE_GUEST = /start|stop|snapshot|rollback|clone|backup|restore|move|migrate/;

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
function scoreStep(step: DrawnStep, now: Situation, past: readonly PastStep[]): number {
  const { kind, pair, circumstances } = step;
  const countSort = (sort: string) => now.pairs.filter((each) => nameSort(each) === sort).length;
  if (pair && kind.endsWith("destroy")) {
    // A guest goes only to make room, and then one of the commonest sort.
    const surplus = countSort(nameSort(pair)) * (pair.isTemplate ? 2 : 1) - 1;
    return now.freePair === undefined && surplus > 0 ? -surplus : Infinity;
  }
  const sort = CREATED_SORTS[kind];
  const isRecent = past.slice(-STEPS_BETWEEN_CREATIONS).some((each) => each.kind === kind);
  if (sort && countSort(sort) === 0 && !isRecent) return -1;

  const earlier = past.filter((each) => each.kind === kind);
  const countAlike = (trait: string) =>
    earlier.filter((each) => each.circumstances.includes(trait) === circumstances.includes(trait))
      .length;
  const tries = countAlike("alone") +
    (WHOLE_GUEST.test(kind) ? countAlike("efi") : earlier.length) +
    Math.min(1, countAlike("running"));
  const isCreation = step.others?.some((each) => each === now.freePair);
  const weight = WEIGHTS[kind] ?? (step.mustFail || isCreation ? 0.4 : 1);
  // These end what other kinds need, so those go first.
  const delay = / (delete-snapshot|template)$/.test(kind) ? 1 : 0;
  return Math.floor(tries / weight) + delay;
}

function nameSort({ kind, isTemplate, firmware }: Pair): string {
  if (isTemplate) return `${kind} template`;
  return firmware.length > 0 ? "efi" : kind;
}
