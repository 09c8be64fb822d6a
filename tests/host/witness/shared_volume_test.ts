/**
 * Several nodes use one volume, which is always replaced as a whole: no change is lost or applied
 * twice.
 *
 * @module
 */
import assert from "node:assert/strict";
import { Prng } from "../../../mod/base/prng.ts";
import { FolderHome } from "../../../mod/host/witness/folder_home.ts";
import { shortMemory } from "../../../mod/host/witness/revision_file.ts";
import {
  callVolume,
  type HomeAnswer,
  type HomeStep,
  parseCopy,
  Sight,
} from "../../../mod/host/witness/shared_volume.ts";
import {
  EMPTY_VOLUME,
  perform,
  type Volume,
  type VolumeCall,
} from "../../../mod/host/witness/volume.ts";

type Swap = Extract<HomeStep, { step: "swap" }>;

/** Where the volume's bytes are stored. */
interface Home {
  perform(step: Exclude<HomeStep, { step: "pause" }>): HomeAnswer;
}

/** A store with compare-and-swap, like a bucket. */
class Register implements Home {
  #held: { readonly bytes: Uint8Array; readonly version: string } | null = null;

  perform(step: Exclude<HomeStep, { step: "pause" }>): HomeAnswer {
    if (step.step === "read") {
      return this.#held === null ? { answer: "nothing" } : { answer: "found", ...this.#held };
    }
    if (step.over !== (this.#held?.version ?? null)) return { answer: "conflict" };
    this.#held = { bytes: step.bytes, version: `v${step.revision}` };
    return { answer: "done" };
  }
}

const LOST: HomeAnswer = { answer: "lost", busy: false, detail: "The test lost it" };
const MODEL = "a test";

interface Made {
  readonly change: string;
  readonly nexus: string;
  readonly call: VolumeCall;
}

/** Nodes whose steps run in any order, on a store whose answers may be late or lost. */
class Race {
  readonly #prng: Prng;
  readonly #home: Home;
  /** Swaps that their nodes have abandoned, but that may still arrive. */
  readonly #late: Swap[] = [];
  readonly made = new Map<string, Made>();
  /** The changes that were answered, and how. */
  readonly ends: { readonly change: string; readonly end: string }[] = [];

  constructor(seed: number, home: Home) {
    this.#prng = new Prng(seed);
    this.#home = home;
  }

  run(nodes: number, calls: number): void {
    const running = Array.from({ length: nodes }, (_, at) => this.#node(at, calls));
    while (running.length > 0) {
      const at = this.#prng.between(0, running.length - 1);
      if (running[at]?.next().done) running.splice(at, 1);
      if (this.#prng.chance(0.1)) this.#arrive();
    }
    while (this.#late.length > 0) this.#arrive();
  }

  #arrive(): void {
    const [late] = this.#late.splice(this.#prng.between(0, this.#late.length), 1);
    if (late !== undefined) this.#home.perform(late);
  }

  /** Performs a node's calls; yields after each step. */
  *#node(at: number, calls: number): Generator<void, void> {
    const nexus = String(at + 1).padStart(16, "0");
    const sight = new Sight(shortMemory());
    const fraction = () => this.#prng.fraction();
    for (let count = 0; count < calls; count++) {
      const change = `${at}-${count}`;
      const call = this.#call(at);
      this.made.set(change, { change, nexus, call });
      const steps = callVolume(call, {
        nexus,
        change,
        model: MODEL,
        place: "there",
        sight,
        fraction,
      });
      let step = steps.next({ answer: "done" });
      while (!step.done) {
        yield;
        step = steps.next(this.#answer(step.value));
      }
      const { value } = step;
      this.ends.push({ change, end: value.kind === "failed" ? value.failure : value.kind });
    }
  }

  #call(at: number): VolumeCall {
    const bytes = new Uint8Array(4096).fill(this.#prng.between(1, 255));
    if (this.#prng.chance(0.6)) return { kind: "write", offset: (at + 20) * 4096, bytes };
    const key = this.#prng.between(1, 9).toString().padStart(16, "0");
    const more = { persist: null, allTargetPorts: false, initiatorPorts: [] };
    return { kind: "command", command: { kind: "register", old: null, key, ...more } };
  }

  #answer(step: HomeStep): HomeAnswer {
    if (step.step === "pause") return { answer: "done" };
    if (step.step === "read" || this.#prng.chance(0.7)) return this.#home.perform(step);
    const fate = this.#prng.between(0, 2);
    if (fate === 0) this.#home.perform(step);
    if (fate === 1) this.#late.push(step);
    return LOST;
  }
}

/** The stored changes, oldest first, and the resulting volume. */
function kept(home: Home): { readonly changes: readonly string[]; readonly volume: Volume } {
  const found = home.perform({ step: "read" });
  const copy = found.answer === "found" ? parseCopy(found.bytes) : null;
  assert.ok(copy !== null);
  return { changes: copy.changes.toReversed(), volume: copy.volume };
}

function check(race: Race, home: Home, seed: number): void {
  const { changes, volume } = kept(home);
  assert.equal(new Set(changes).size, changes.length, `seed ${seed}: a change was made twice`);
  assert.equal(volume.revision, changes.length, `seed ${seed}: each revision is one change`);
  for (const { change, end } of race.ends) {
    if (end === "done") assert.ok(changes.includes(change), `seed ${seed}: ${change} was lost`);
    else if (end !== "hung") assert.ok(!changes.includes(change), `seed ${seed}: ${change} failed`);
  }
  const again = changes.reduce((now, change) => {
    const made = race.made.get(change);
    assert.ok(made !== undefined);
    return perform(now, made.call, { nexus: made.nexus, model: MODEL }).volume;
  }, EMPTY_VOLUME);
  assert.deepEqual(volume, again, `seed ${seed}: what lies there is what the changes make`);
}

Deno.test("no concurrent change is lost or applied twice, even with late or lost replies", () => {
  for (let seed = 1; seed <= 200; seed++) {
    const home = new Register();
    const race = new Race(seed, home);
    race.run(seed % 2 + 2, 12);
    check(race, home, seed);
  }
});

Deno.test("a directory neither loses nor repeats a change, even with very late requests", () => {
  for (let seed = 1; seed <= 6; seed++) {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-folder-" });
    const home = new FolderHome(`${folder}/pentad`, 3);
    const race = new Race(seed, home);
    race.run(3, 12);
    check(race, home, seed);
    Deno.removeSync(folder, { recursive: true });
  }
});

Deno.test("the last seen revision is remembered, even if only a slot changed", () => {
  const seen: string[] = [];
  const sight = new Sight({
    load: () => 0,
    save: (revision) => void seen.push(`saved ${revision}`),
    note: (revision) => void seen.push(`noted ${revision}`),
  });
  let volume = EMPTY_VOLUME;
  for (const block of [1, 20, 20, 1]) {
    const bytes = new Uint8Array(4096).fill(volume.revision + 1);
    const call: VolumeCall = { kind: "write", offset: block * 4096, bytes };
    volume = perform(volume, call, { nexus: "a".repeat(16), model: MODEL }).volume;
    sight.see(volume);
    sight.see(volume);
  }
  assert.deepEqual(seen, ["saved 1", "noted 2", "noted 3", "saved 4"]);
});
