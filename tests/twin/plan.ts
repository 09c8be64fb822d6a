/** The only generator of steps, and their text, in which stories are written too. Pure. @module */
import { Prng } from "../../mod/base/prng.ts";
import type { Action } from "./actions/action.ts";
import { ACTIONS } from "./actions/all.ts";
import { FAULTS } from "./faults.ts";
import { LIFECYCLE } from "./lifecycle/all.ts";
import { CUTS } from "./lifecycle/past/cuts.ts";
import { DISK_SERVICE } from "./lifecycle/past/past.ts";
import { PAST_STAGES, PAST_TROUBLES } from "./lifecycle/past/steps.ts";
import type { Procedure } from "./lifecycle/procedure.ts";
import { type Service, SERVICES } from "./services/all.ts";

export interface ProcedureStep {
  readonly kind: "procedure";
  readonly name: string;
  readonly procedure: Procedure;
  readonly service: Service | null;
  /** See `Scene.number`. */
  readonly number: number | null;
  /** The steps through which a fault lasts. */
  readonly during: readonly Step[];
}

export type Step = { readonly kind: "action"; readonly action: Action } | ProcedureStep;

export const PROCEDURES: Readonly<Record<string, Procedure>> = { ...LIFECYCLE, ...FAULTS };

/** A round ends with a step that concerns the whole pair. */
const STEPS_PER_ROUND = 8;
const STEPS_PER_EARLY_ACTION = 10;
/** The share of a round's other steps that are stages of a service's life. */
const STAGE_CHANCE = 0.22;
/** The chance that a fault lasts through one more step. */
const LASTING_CHANCE = 0.6;
/** The deck of stages has so many cards that stand for a step with snapshots or backups. */
const PAST_CARDS = 4;

type DeckName = "stage" | "past" | "ending" | "takeover" | "cut" | "other";

/** Deals its cards in a random order, and none again until all that fit have had their turn. */
class Deck {
  readonly #cards: readonly string[];
  readonly #random: Prng;
  #left: string[] = [];

  constructor(cards: readonly string[], random: Prng) {
    this.#cards = cards;
    this.#random = random;
  }

  deal(fits: (card: string) => boolean = () => true): string {
    if (!this.#left.some(fits)) this.#left.push(...this.#cards);
    const card = this.#random.pick(this.#left.filter(fits)) ?? "";
    this.#left.splice(this.#left.indexOf(card), 1);
    return card;
  }
}

/** Knows enough of the services' state to draw only steps that make sense. */
class PlanGenerator {
  readonly #random: Prng;
  readonly #services: readonly Service[];
  readonly #decks: Readonly<Record<DeckName, Deck>>;
  #actions: Action[];
  /** At most one is, so that one node can always be a mere standby. */
  #unprotected: Service | null = null;
  #hasJobs = false;

  constructor(seed: number, services: readonly Service[]) {
    const random = this.#random = new Prng(seed);
    this.#services = services;
    this.#actions = ACTIONS.filter(({ service }) => services.includes(service));

    const faults = Object.keys(FAULTS);
    const isTakeover = (name: string) => FAULTS[name]?.isTakeover === true;
    const stages = ["job", "protect-again", "change", "restore", "unprotect", "protect"];
    const endings = ["takeover", "update", "other", "other"];
    if (services.includes(DISK_SERVICE)) {
      stages.push(...Array.from({ length: PAST_CARDS }, () => "past"));
      endings.push("cut");
    }
    this.#decks = {
      stage: new Deck(stages, random),
      past: new Deck(Object.keys({ ...PAST_STAGES, ...PAST_TROUBLES }), random),
      ending: new Deck(endings, random),
      cut: new Deck(Object.keys(CUTS), random),
      takeover: new Deck(faults.filter(isTakeover), random),
      other: new Deck(
        [...faults.filter((name) => !isTakeover(name)), "replace", "replace"],
        random,
      ),
    };
  }

  /** Returns null if none is left, because no action comes twice. */
  drawAction(isBeforeProtect: boolean): string | null {
    const action = this.#random.pick(
      this.#actions.filter(({ service, isEarly }) =>
        isEarly || !(isBeforeProtect || service === this.#unprotected)
      ),
    );
    this.#actions = this.#actions.filter((each) => each !== action);
    return action?.name ?? null;
  }

  drawRound(count: number, isLast: boolean): string[] {
    const random = this.#random;
    const kind = isLast ? "takeover" : this.#decks.ending.deal();
    const ending = kind === "takeover" || kind === "other" ? this.#decks[kind].deal() : kind;
    const lasts = PROCEDURES[ending]?.canLast && count > 1 && random.chance(LASTING_CHANCE);

    const steps = Array.from(
      { length: count - (lasts ? 2 : 1) },
      () => (random.chance(STAGE_CHANCE) ? null : this.drawAction(false)) ?? this.#drawStage(false),
    );
    if (kind === "cut") return [...steps, this.#drawCut()];
    const service = (kind === "other" ? this.#unprotected : null) ?? random.pick(this.#services);
    if (!lasts) return [...steps, `${ending}@${service}`];
    const during = random.chance(0.1) ? "update" : this.#drawStage(true);
    return [...steps, `${ending}@${service}+${during}`];
  }

  /** Without its disk, the service has nothing that a cut could interrupt. */
  #drawCut(): string {
    if (this.#unprotected === DISK_SERVICE) return `power-cut@${DISK_SERVICE}`;
    const name = this.#decks.cut.deal();
    return `${name}:${this.#random.between(0, CUTS[name]?.highestNumber ?? 0)}@${DISK_SERVICE}`;
  }

  #drawStage(isInFault: boolean): string {
    const stage = this.#decks.stage.deal((each) =>
      each === "job" ? !this.#hasJobs && !isInFault : this.#listCandidates(each).length > 0
    );
    if (stage === "job") {
      this.#hasJobs = true;
      return stage;
    }

    if (stage === "past") {
      // A fault would be a second cause of the failure that a trouble expects.
      return `${
        this.#decks.past.deal((each) => !isInFault || each in PAST_STAGES)
      }@${DISK_SERVICE}`;
    }

    const service = this.#random.pick(this.#listCandidates(stage)) ?? null;
    if (stage === "unprotect") this.#unprotected = service;
    if (stage === "protect") this.#unprotected = null;
    return `${stage}@${service}`;
  }

  #listCandidates(stage: string): Service[] {
    return this.#services.filter((service) => {
      if (service === this.#unprotected) return stage === "protect";
      if (stage === "unprotect") return this.#unprotected === null;
      if (stage === "past") return service === DISK_SERVICE;
      return stage === "change" ? service === "nginx" : stage !== "protect";
    });
  }
}

/** Draws `count` steps besides the first `protect`. The last one is a takeover. */
export function drawPlan(seed: number, count: number, services: readonly Service[]): string[] {
  const generator = new PlanGenerator(seed, services);
  const early = Array.from(
    { length: count / STEPS_PER_EARLY_ACTION },
    () => generator.drawAction(true),
  )
    .filter((name) => name !== null);

  const names = [...early, "protect"];
  for (let left = count - early.length; left > 0;) {
    const size = left % STEPS_PER_ROUND || STEPS_PER_ROUND;
    left -= size;
    names.push(...generator.drawRound(size, left === 0));
  }
  return names;
}

/** Returns the only service that a step concerns; null if it concerns the whole pair. */
export function findLane(step: Step): Service | null {
  if (step.kind === "action") return step.action.service;
  return step.procedure.isPerService ? step.service : null;
}

/**
 * Returns rounds, each of lanes that run side by side. Between two steps of the whole pair, each
 * service has a lane, because most of a step's time is spent waiting.
 */
export function splitIntoRounds(steps: readonly Step[], services: readonly Service[]): Step[][][] {
  const single = steps.flatMap((step): Step[] =>
    step.kind === "procedure" && step.procedure.isPerService && step.service === null
      ? services.map((service) => ({ ...step, service }))
      : [step]
  );

  const rounds: Step[][] = [];
  for (const step of single) {
    const last = rounds.at(-1);
    if (findLane(step) !== null && last?.every(findLane)) last.push(step);
    else rounds.push([step]);
  }
  return rounds.map((round) => [...Map.groupBy(round, findLane).values()]);
}

/** Writes a step as `SERVICE/ACTION`, or as `PROCEDURE[:NUMBER][@SERVICE][+STEP…]`. */
export function formatStep(step: Step): string {
  if (step.kind === "action") return step.action.name;
  const name = step.number === null ? step.name : `${step.name}:${step.number}`;
  const head = step.service === null ? name : `${name}@${step.service}`;
  return [head, ...step.during.map(formatStep)].join("+");
}

/** Reads what {@link formatStep} wrote. `own` are the procedures that only one story has. */
export function parsePlan(
  texts: readonly string[],
  own: Readonly<Record<string, Procedure>> = {},
): Step[] {
  return texts.map((text): Step => {
    const action = ACTIONS.find((each) => each.name === text);
    if (action !== undefined) return { kind: "action", action };

    const [head = "", ...during] = text.split("+");
    const [, name = "", digits, subject] = /^([^:@]+)(?::(\d+))?(?:@(.+))?$/.exec(head) ?? [];
    const number = digits === undefined ? null : Number(digits);
    const procedure = own[name] ?? PROCEDURES[name];
    const service = subject === undefined ? null : SERVICES.find((each) => each === subject);
    if (procedure === undefined || service === undefined) {
      throw new Error(`There is no step "${text}"`);
    }
    return { kind: "procedure", name, procedure, service, number, during: parsePlan(during, own) };
  });
}
