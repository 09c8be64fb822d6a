/** Proxmox VE's task for a live migration, with the steps that pentad adds to it. @module */
import type { VolumePlan } from "./plan.ts";
import type { PveNode } from "./pve_node.ts";
import { attempt, join, Refusal, type Task, waitUntil } from "./tasks.ts";

const SSH_MS = 3000;

export class MigrationTask {
  readonly source: PveNode;
  readonly target: PveNode;
  readonly #tpm: VolumePlan["tpm"];
  /** True once the task would no longer let the guest go on at the source. */
  isSwitching = false;

  constructor(source: PveNode, target: PveNode, tpm: VolumePlan["tpm"]) {
    this.source = source;
    this.target = target;
    this.#tpm = tpm;
  }

  *run(): Task {
    const { source, target, source: { host, host: { stage } } } = this;
    if (!(yield* attempt(this.#send()))) {
      source.qemu?.resume();
      yield* this.#reachTarget();
      return yield* join(target.programs.spawn(target.stopGuest()));
    }
    this.isSwitching = true;
    stage.onMoment("sent");
    yield* host.change(({ owner }) => {
      if (owner !== host.name) throw new Refusal();
      stage.onMoment("renamed");
      return { owner: target.host.name };
    });
    if (yield* attempt(this.#reachTarget())) target.qemu?.resume();
    // Proxmox VE waits up to ten seconds for a SPICE client.
    if (stage.prng.chance(0.3)) yield stage.prng.between(0, 10_000);
    yield* source.stopGuest();
  }

  /** `phase2` of `PVE::QemuMigrate`. */
  *#send(): Task {
    const { source, target, source: { host: { stage } } } = this;
    stage.onMoment("begun");
    yield* this.#reachTarget();
    yield* join(target.programs.spawn(target.startGuest(true)));
    stage.onMoment("expected");
    yield* this.#reachTarget();
    const [leaving, arriving] = [source.qemu, target.qemu];
    if (!target.hasTicket || leaving === null || arriving === null) throw new Refusal();
    target.hasTicket = false;
    yield* source.call("sending");
    stage.onMoment("held");
    yield stage.prng.between(100, 4000);
    yield* leaving.halt();
    yield* this.#reachTarget();
    if (leaving.isKilled || arriving.isKilled) throw new Refusal();
    arriving.receive(leaving, this.#tpm !== "none");
    stage.onMoment("halted");
    if (this.#tpm === "stalling") {
      yield* waitUntil(() => arriving.isKilled);
      throw new Refusal();
    }
    yield* source.call("sent");
  }

  *#reachTarget(): Task {
    const isLinked = () => this.source.host.isReachable && this.target.host.isReachable;
    yield this.source.host.stage.drawDelay();
    if (!(yield* waitUntil(isLinked, SSH_MS))) throw new Refusal();
  }
}
