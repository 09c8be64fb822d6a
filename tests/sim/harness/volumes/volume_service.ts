/**
 * One volume during one life of a daemon. Follows `requests.ts`, `ownership.ts` and `migration.ts`
 * in `mod/daemon/volumes/` step by step, under the same names.
 *
 * @module
 */
import { ALREADY_WRITER, PROMOTION } from "../../../../mod/base/cluster/replicated_disk.ts";
import type { Claim } from "../../../../mod/base/volumes/volume.ts";
import {
  advanceMigration,
  chooseStep,
  type HandoverStep,
  hasSwitched,
  isServing,
  needsHandover,
  QUORUM_GRACE_MS,
  type VolumeView,
  whyNotActivate,
} from "../../../../mod/storage/mod.ts";
import { DISK } from "../copies/replicated_disk.ts";
import { CopyService } from "./copy_service.ts";
import type { Device } from "./device.ts";
import type { Qemu } from "./qemu.ts";
import { type Host, VMID } from "./stage.ts";
import { attempt, type Job, Queue, Refusal, type Task, waitUntil } from "./tasks.ts";

const [RETRY_MS, AGAIN_MS, PEER_MS, ARRIVAL_MS, PROGRAM_MS] = [500, 1000, 25_000, 45_000, 60_000];

export type Request = "activate" | "incoming" | "deactivate" | "sending" | "sent";
type Facts = Pick<VolumeView, "mapping" | "isOpen">;

export class VolumeService {
  readonly #device: Device;
  readonly #host: Host;
  readonly #copies: CopyService;
  readonly #queue: Queue;
  readonly #findQemu: () => Qemu | null;
  #isSteady = false;
  #quorateAt: number;
  #waitingSince: number | null = null;

  constructor(device: Device, findQemu: () => Qemu | null) {
    this.#device = device;
    this.#host = device.host;
    this.#quorateAt = device.host.stage.world.now;
    this.#findQemu = findQemu;
    this.#queue = new Queue(device.host.daemon);
    this.#copies = new CopyService(device, () => this.look());
    device.host.daemon.spawn(this.#tick());
  }

  call(request: Request): Job {
    return this.#queue.add(this.#serveCall(request));
  }

  look(): void {
    this.#copies.look();
    const isQuorate = this.#hadQuorumLately();
    const drbd = this.#copies.state;
    if (drbd === null) return;
    const isDue = !this.#isSteady || this.#claim !== null || drbd.isFrozen ||
      (drbd.isPrimary && !isQuorate);
    if (isDue) this.#queue.offer(this.#advance());
  }

  *#tick(): Task {
    for (;;) {
      yield AGAIN_MS;
      this.#host.catchUp();
      this.look();
    }
  }

  *#serveCall(request: Request): Task {
    const task = request === "deactivate"
      ? this.#release()
      : request === "sending" || request === "sent"
      ? this.#reportProgress(request)
      : this.#activate(request === "incoming");
    if (yield* attempt(task)) return;
    this.#host.stage.say(this.#device.name, `refuses ${request}`);
    this.#isSteady = false;
    throw new Refusal();
  }

  *#activate(isIncoming: boolean): Task {
    const facts = yield* this.#inspect();
    if (isServing(this.#view(facts))) return;
    if (isIncoming && this.#copies.state?.isPeerPrimary) return yield* this.#expectGuest();
    if (["standby", "held"].includes(facts.mapping) && facts.isOpen) throw new Refusal();
    yield* this.#acquire();
    yield* this.#device.create("active");
  }

  *#acquire(): Task {
    const { world } = this.#host.stage;
    yield* this.#host.barrier();
    const facts = { mapping: "none", isOpen: !(yield* this.#device.remove()) } as const;
    const deadline = world.now + PEER_MS;
    for (;;) {
      yield* this.#claimFromPeer();
      if (whyNotActivate(this.#view(facts)) !== null) throw new Refusal();
      if (yield* this.#promote()) break;
      if (world.now > deadline) throw new Refusal();
      yield RETRY_MS;
    }
    yield* this.#edit(() => null);
  }

  *#claimFromPeer(): Task {
    const isFree = () => this.#copies.state?.isPeerPrimary !== true;
    if (isFree()) return;
    const { name: node, stage: { world } } = this.#host;
    const isKept = (claim: Claim) => claim.node !== node || claim.phase === "wanted";
    for (const deadline = world.now + PEER_MS; world.now < deadline;) {
      yield* this.#edit((claim) => claim && isKept(claim) ? claim : { node, phase: "wanted" });
      if (yield* waitUntil(isFree, RETRY_MS)) return;
    }
    throw new Refusal();
  }

  *#expectGuest(): Task {
    const node = this.#host.name;
    const isRepeat = this.#claim?.node === node && this.#claim.phase === "expected";
    if (isRepeat && (yield* this.#inspect()).mapping === "standby") return;
    if (!(yield* this.#device.remove()) || !this.#isInSync()) throw new Refusal();
    yield* this.#edit(() => ({ node, phase: "expected", vmid: VMID }));
    yield* this.#device.create("standby");
  }

  *#reportProgress(phase: "sending" | "sent"): Task {
    yield* this.#host.barrier();
    const { mapping, isOpen } = yield* this.#inspect();
    if (!needsHandover({ claim: this.#claim, isOpen })) return;
    const isInSync = this.#isInSync();
    yield* this.#edit((claim) => {
      const next = advanceMigration({ self: this.#host.name, mapping, claim }, phase, isInSync);
      if (next === null) throw new Refusal();
      return next;
    });
    if (phase === "sent") return;
    if (!(yield* waitUntil(() => this.#claim?.phase === "held", PEER_MS))) throw new Refusal();
  }

  *#advance(): Task {
    for (let last: HandoverStep | null = null;;) {
      const facts = yield* this.#inspect();
      const isOverdue = this.#isOverdue(facts);
      const step = chooseStep(this.#view(facts, isOverdue));
      this.#isSteady = step === null && ["none", "active"].includes(facts.mapping);
      if (step === null || step === last) return;
      if (["surrender", "abandon"].includes(step) && !isOverdue) yield* this.#host.barrier();
      if (step === chooseStep(this.#view(facts, isOverdue))) yield* this.#take(step, facts);
      last = step;
    }
  }

  #isOverdue(facts: Facts): boolean {
    const isWaiting = facts.mapping === "held" &&
      (hasSwitched(this.#view(facts)) || this.#findQemu()?.isTpmBlocked === true);
    const { now } = this.#host.stage.world;
    this.#waitingSince = isWaiting ? this.#waitingSince ?? now : null;
    return now - (this.#waitingSince ?? now) > ARRIVAL_MS;
  }

  *#take(step: HandoverStep, facts: Facts): Task {
    const [device, { stage, name }] = [this.#device, this.#host];
    stage.say(device.name, step);
    switch (step) {
      case "release":
        return yield* this.#release();
      case "surrender":
        if (facts.mapping === "active") yield* device.change("failed");
        return yield* device.demote();
      case "hold":
        return yield* device.change("held");
      case "acknowledge":
        return yield* this.#edit((it) => it?.phase === "sending" ? { ...it, phase: "held" } : it);
      case "take":
        stage.onMoment("taking");
        if (!(yield* this.#promote()) || !hasSwitched(this.#view(facts))) return;
        if (!device.drbd.isConnected) stage.count(device.name, "taken alone");
        return yield* device.change("active");
      case "abandon":
        stage.count(device.name, "abandoned");
        if (facts.isOpen) this.#findQemu()?.kill();
        return yield* device.change("failed");
      case "withdraw":
        return yield* this.#edit((claim) => claim?.node === name ? null : claim);
      case "resume":
        return yield* device.change("active");
    }
  }

  get #claim(): Claim | null {
    return this.#host.tree.claims[this.#device.volume.index];
  }

  #hadQuorumLately(): boolean {
    const { now } = this.#host.stage.world;
    if (this.#host.isQuorate) this.#quorateAt = now;
    return now - this.#quorateAt < QUORUM_GRACE_MS;
  }

  #view(facts: Facts, isOverdue = false): VolumeView {
    const { name: self, stage } = this.#host;
    const isQuorate = this.#hadQuorumLately();
    const guest = {
      owner: stage.findOwner(this.#host, this.#device.volume.index),
      isOwnerDead: false,
    };
    const { isPrimary = false, isPeerPrimary = false, isReached = false } = this.#copies.state ??
      {};
    const isCurrent = this.#copies.read().disk?.current.includes(self) === true;
    const copy = { isCurrent, isPrimary, isPeerPrimary, isReached };
    return { self, claim: this.#claim, isQuorate, isOverdue, ...guest, ...facts, ...copy };
  }

  *#inspect(): Task<Facts> {
    const facts = { mapping: this.#device.mapping, isOpen: this.#device.users.size > 0 };
    yield this.#host.stage.drawDelay();
    return facts;
  }

  /** Like `editFile`, this asks no majority if there is nothing to change in the node's own tree. */
  *#edit(change: (claim: Claim | null) => Claim | null): Task {
    const { index } = this.#device.volume;
    for (;;) {
      const [before, next] = [this.#claim, change(this.#claim)];
      if (next === before) return;
      const isStored = yield* this.#host.change(({ claims }) =>
        claims[index] === before ? { claims: { ...claims, [index]: next } } : null
      );
      if (isStored) return;
    }
  }

  *#promote(): Task<boolean> {
    if (this.#copies.state === null) return false;
    const codes: (number | null)[] = [];
    const question = { event: PROMOTION, about: DISK } as const;
    const kill = this.#device.helpers.start(question, (code) => codes.push(code));
    if (!(yield* waitUntil(() => codes.length > 0, PROGRAM_MS))) {
      kill();
      throw new Refusal();
    }
    return (codes[0] === 0 || codes[0] === ALREADY_WRITER) && (yield* this.#device.promote());
  }

  *#release(): Task {
    if (yield* this.#device.remove()) yield* this.#device.demote();
  }

  #isInSync(): boolean {
    const { own, peer } = this.#device.drbd;
    const { disk } = this.#copies.read();
    return own === "UpToDate" && peer === "UpToDate" && disk?.current.length === 2;
  }
}
