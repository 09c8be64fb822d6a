/** Carries out `storage/copies/decisions.ts` for one volume, during one life of a daemon. @module */
import {
  type CopyDecision,
  CopyDecisions,
  type CopyQuestion,
  type CopyStep,
  type DrbdState,
  type KnownDisk,
  showsPeerCurrent,
} from "../../../../mod/storage/mod.ts";
import { uuidOf } from "../copies/drbd.ts";
import { DISK } from "../copies/replicated_disk.ts";
import type { Device } from "./device.ts";
import { Queue, type Task } from "./tasks.ts";
import type { CopyNode } from "../../../../mod/storage/copies/copy_node.ts";

export class CopyService implements CopyNode {
  readonly self: string;
  readonly boot: string;
  readonly #device: Device;
  readonly #decisions = new CopyDecisions<CopyQuestion>(this);
  readonly #answers: Queue;
  readonly #proofs: Queue;

  constructor(device: Device, onEvent: () => void) {
    const { host, drbd, volume } = this.#device = device;
    this.self = host.name;
    this.boot = uuidOf(host.boots);
    this.#answers = new Queue(host.daemon);
    this.#proofs = new Queue(host.daemon);
    const events = new Queue(host.daemon);
    volume.pair.powerOn(drbd);
    device.onState = () => {};
    volume.settle();
    device.helpers.onQuestion = () => host.hasDaemon && this.look();
    device.onState = () => host.hasDaemon && events.add(this.#take(device.lines, onEvent));
    device.onState();
  }

  get state(): DrbdState | null {
    return this.#decisions.states.of(DISK);
  }

  now(): number {
    return Math.round(this.#device.host.stage.world.now);
  }

  read(): KnownDisk {
    return this.#device.host.tree.disks[this.#device.volume.index];
  }

  isContested(): boolean {
    const { host, volume } = this.#device;
    return host.stage.isContested(host, volume.index);
  }

  look(): void {
    this.#proofs.offer(this.#carryOut(this.#decisions.proofs.check(DISK)));
    this.#answers.offer(this.#answer());
  }

  *#take(lines: string, onEvent: () => void): Task {
    yield this.#device.host.stage.drawDelay();
    for (const line of lines.split("\n")) this.#decisions.states.take(line);
    onEvent();
  }

  *#answer(): Task {
    yield* this.#carryOut(this.#decisions.answerAll(this.#device.helpers.questions));
    yield* this.#carryOut(this.#decisions.record(DISK));
  }

  *#carryOut(decision: CopyDecision<CopyQuestion>): Task {
    let next = decision.next(true);
    while (!next.done) next = decision.next(yield* this.#perform(next.value));
  }

  *#perform(step: CopyStep<CopyQuestion>): Task<boolean> {
    const { host, drbd, helpers, lines, name, volume } = this.#device;
    switch (step.step) {
      case "answer":
        helpers.answer(step.question.id, step.status);
        return true;
      case "confirm":
        yield host.stage.drawDelay();
        return showsPeerCurrent(lines, DISK);
      case "inspect":
        step.take(drbd.metadata);
        yield host.stage.drawDelay();
        return true;
      case "command":
        if (step.verb === "connect") drbd.isStandAlone = false;
        else if (step.verb === "disconnect") volume.pair.disconnect(drbd);
        else yield* this.#device.demote();
        volume.settle();
        return true;
      case "barrier":
        yield* host.barrier();
        return true;
      case "change":
        return yield* host.change(({ disks }) => {
          const { version, disk, reason } = step.change;
          if (disks[volume.index].version !== version) return null;
          host.stage.say(name, `current=${disk.current}, because ${reason}`);
          return { disks: { ...disks, [volume.index]: { disk, version: version + 1 } } };
        });
      default:
        // The other steps concern an administrator, and there is none.
        return true;
    }
  }
}
