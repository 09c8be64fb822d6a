/** Carries out the steps of `storage/volumes/handover.ts` on this host. @module */
import { definitionPath } from "../../ha/agents/vm/vm.ts";
import { readSmallText } from "../../host/linux/fs/off_thread.ts";
import {
  advanceMigration,
  chooseStep,
  type HandoverStep,
  hasSwitched,
  needsHandover,
} from "../../storage/mod.ts";
import { run } from "../copies/programs.ts";
import { type LocalVolume, waitUntil } from "./local_volume.ts";
import type { MappingFacts } from "./mappings.ts";
import { predates } from "../../base/build/build.ts";
import { findSetting } from "../../base/proxmox/drives.ts";
import { LABELS_SINCE, parseVmid } from "../../base/volumes/labels.ts";
import { findMigrant } from "../../base/volumes/owners.ts";

const QEMU_FOLDER = "/run/qemu-server";
/** Long enough for a pair to find its majority again if the source dies at the switch. */
const ARRIVAL_MS = 45_000;

/** On the target: lets QEMU open a volume that the source still writes to. */
export async function expectGuest(volume: LocalVolume, vmid: number): Promise<void> {
  const { self, mapping, record } = volume;
  checkSource(volume, vmid);
  const isRepeat = record.claim?.node === self && record.claim.phase === "expected" &&
    findMigrant(record) === vmid;
  if (isRepeat && (await mapping.inspect()).mapping === "standby") return;
  if (!await mapping.remove()) throw volume.busy(`a process on ${self} has it open`);
  await volume.expectInSync("a live migration");
  await volume.edit(
    `its guest migrates to ${self}`,
    () => ({ claim: { node: self, phase: "expected", vmid } }),
  );
  await mapping.createStandby({ device: volume.place, bytes: volume.record.bytes });
}

/** On the source: `sending` comes before the first page of memory, and `sent` after the last. */
export async function reportProgress(
  volume: LocalVolume,
  phase: "sending" | "sent",
  vmid: number,
): Promise<void> {
  const { mapping, isOpen } = await volume.mapping.inspect();
  if (!needsHandover({ claim: volume.record.claim, isOpen })) return;
  const { self, peer } = volume;
  // The handover would take the volume from the guest that stays.
  if (isOpen && volume.vmids.length > 1 && await volume.mapping.countOpens() > 1) {
    throw volume.busy(`the guests ${volume.vmids.join(" and ")} share it`);
  }
  const isInSync = await volume.isInSync();
  await volume.edit(`its guest's memory is ${phase === "sent" ? "" : "being "}sent`, (record) => {
    const claim = advanceMigration({ self, mapping, claim: record.claim }, phase, isInSync);
    if (claim !== null && findMigrant(record) === vmid) return { claim };
    throw volume.unready(
      isInSync ? `${peer} does not expect it` : "one of its copies is not current",
    );
  });
  if (phase === "sent" || await waitUntil(() => volume.record.claim?.phase === "held")) return;
  throw volume.unready(`${peer} did not get ready for it`);
}

export class Handover {
  readonly #volume: LocalVolume;
  /** False while the mapping may be in a state that must not last. */
  #isSteady = false;
  #waitingSince: number | null = null;
  /** The guest of the latest migration, which may still be here when its claim is gone. */
  #migrant: number | null = null;

  constructor(volume: LocalVolume) {
    this.#volume = volume;
  }

  /** False if there is certainly nothing to do. Needs no program, so idle volumes cost nothing. */
  isDue(isQuorate: boolean): boolean {
    const { record, drbd } = this.#volume;
    if (drbd === null) return false;
    return !this.#isSteady || record.claim !== null || drbd.isFrozen ||
      (drbd.isPrimary && !isQuorate);
  }

  /** Has the mapping looked at again, because a request has failed half-way. */
  doubt(): void {
    this.#isSteady = false;
  }

  /** Takes steps for as long as they lead anywhere. */
  async advance(): Promise<void> {
    const volume = this.#volume;
    for (let last = null;;) {
      this.#migrant = findMigrant(volume.record) ?? this.#migrant;
      const facts = await volume.mapping.inspect();
      const isOverdue = await this.#isOverdue(facts);
      const step = chooseStep(volume.view(facts, isOverdue));
      this.#isSteady = step === null && ["none", "active"].includes(facts.mapping);
      if (step === null || step === last) return;
      // A daemon that has just started may have an old tree, by which it would harm a guest.
      if (["surrender", "abandon"].includes(step) && !isOverdue) {
        await volume.parts.member.barrier();
      }
      if (step === chooseStep(volume.view(facts, isOverdue))) await this.#take(step, facts);
      last = step;
    }
  }

  async #isOverdue(facts: MappingFacts): Promise<boolean> {
    const isHeld = facts.mapping === "held";
    const isBlocked = isHeld && await isTpmBlocked(this.#vmid);
    const hasArrived = isHeld && hasSwitched(this.#volume.view(facts));
    // A takeover renames the definition too, but unlocks it. The TPM's waiting write may then be old.
    if (isBlocked && hasArrived && !isLockedForMigration(this.#volume)) return true;
    const isWaiting = isBlocked || hasArrived;
    const now = performance.now();
    this.#waitingSince = isWaiting ? this.#waitingSince ?? now : null;
    return now - (this.#waitingSince ?? now) > ARRIVAL_MS;
  }

  async #take(step: HandoverStep, facts: MappingFacts): Promise<void> {
    const volume = this.#volume;
    const { self, mapping } = volume;
    switch (step) {
      case "release":
        return void await volume.release();
      case "surrender":
        if (facts.mapping === "active") await mapping.fail();
        return await volume.demote();
      case "hold":
        return await mapping.suspend();
      case "acknowledge":
        return await volume.edit(
          `${self} is ready`,
          ({ claim }) => claim?.phase === "sending" ? { claim: { ...claim, phase: "held" } } : null,
        );
      case "take":
        // The promotion may wait for a majority, which may have given the guest to another node.
        if (await volume.promote() !== null || !hasSwitched(volume.view(facts))) return;
        return await mapping.redirect(volume.extent);
      case "abandon":
        if (facts.isOpen) await killMachine(this.#vmid);
        return await mapping.fail();
      case "withdraw":
        return await volume.edit(
          `the claim of ${self} has ended`,
          ({ claim }) => claim?.node === self ? { claim: null } : null,
        );
      case "resume":
        return await mapping.resume();
    }
  }

  get #vmid(): number {
    return this.#migrant ?? this.#volume.owner?.vmid ?? 0;
  }
}

export function isLockedForMigration({ owner, parts: { runtime } }: LocalVolume): boolean {
  const definition = owner && runtime.node.config.read(definitionPath(owner.node, owner.vmid));
  return findSetting(new TextDecoder().decode(definition ?? undefined), "lock") === "migrate";
}

/** An older source hands over only the volumes with the guest's number, and would not notice. */
function checkSource(volume: LocalVolume, vmid: number): void {
  const { peer, record, parts: { runtime: { spec, node } } } = volume;
  const id = spec.members.find(({ name }) => name === peer)?.id;
  const version = node.heartbeat.view().peers.find((each) => each.node === id)?.build?.version;
  if (vmid === parseVmid(record.name) || !predates(version ?? "0.1.0", LABELS_SINCE)) return;
  throw volume.unready(`it can follow VM ${vmid} only once ${peer} has pentad ${LABELS_SINCE}`);
}

/** A machine whose disk fails would keep running, and HA would take it for healthy. */
async function killMachine(vmid: number): Promise<void> {
  await run("pkill", "-KILL", "--pidfile", `${QEMU_FOLDER}/${vmid}.pid`, "--full", ` -id ${vmid} `);
}

/** Such an emulator blocks the arriving QEMU, and can keep the source from ever finishing. */
async function isTpmBlocked(vmid: number): Promise<boolean> {
  const pid = Number(await readSmallText(`${QEMU_FOLDER}/${vmid}.swtpm.pid`));
  return pid > 0 && (await readSmallText(`/proc/${pid}/stat`))?.includes("(swtpm) D") === true;
}
