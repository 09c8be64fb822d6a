/** A service's disk inside one lab host, driven by the real drivers, keeper and pool. @module */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { MOUNTS_FOLDER } from "../../../mod/base/requirements/places.ts";
import type { PoolState } from "../../../mod/base/snapshots/catalog.ts";
import { sizeDeviceFor } from "../../../mod/base/snapshots/layout.ts";
import { after } from "../../../mod/base/time.ts";
import { printNote } from "../../../mod/ha/agents/agent_driver.ts";
import { DiskDriver } from "../../../mod/ha/agents/disk/disk_driver.ts";
import { Drbd } from "../../../mod/ha/agents/disk/drbd.ts";
import type { Failure } from "../../../mod/ha/agents/ocf/ocf.ts";
import { OcfDriver } from "../../../mod/ha/agents/ocf/ocf_driver.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import { formatDisk } from "../../../mod/host/linux/data/service_disk.ts";
import { readPool } from "../../../mod/host/linux/pool/snapshots.ts";
import type { LinuxProcessPort } from "../../../mod/host/linux/process/port.ts";
import { outputOf } from "../../../mod/host/linux/system/command.ts";

export const MIB = 1024 ** 2;
export const VOLUME_BYTES = 16 * MIB;
export const DEVICE = "/dev/drbd0";
export const ROOT = `${MOUNTS_FOLDER}/data`;
export const UNNAMED = { origin: "request", name: null } as const;
const LEASE_MS = 600_000;
const COMMON = { node: "h1", timeoutMs: null, calledOff: () => false };
export const DISK = {
  ...COMMON,
  id: resourceId("disk:r0"),
  action: { kind: "disk", disk: "r0" },
} as const;

export async function shell(script: string): Promise<string> {
  const { code, out, err } = await outputOf(["sh", "-ec", script]);
  assert.equal(code, 0, `${script}: ${err}`);
  return out.trim();
}

export async function readState(): Promise<PoolState> {
  return await readPool(ROOT) ?? assert.fail("the disk has no pool");
}

export function failureOf(
  call: (done: (failure: Failure | string | null) => void) => void,
): Promise<string | null> {
  return new Promise((resolve) =>
    call((failure) => resolve(typeof failure === "string" ? failure : failure?.why ?? null))
  );
}

/** DRBD without a peer, on a file. */
export class LabDisk {
  readonly processes: LinuxProcessPort;
  readonly #driver: OcfDriver;
  #parameters: Record<string, string> = {};

  constructor(processes: LinuxProcessPort) {
    this.processes = processes;
    this.#driver = new OcfDriver(processes);
  }

  /** Replaces the disk by a new one, and mounts it. */
  async create(kind: "pool" | "plain", deviceBytes = sizeDeviceFor(VOLUME_BYTES)): Promise<void> {
    await this.killAll();
    await shell("drbdsetup down r0; losetup -D");
    // The kernel detaches a loop device only once its last user has closed it.
    await shell("timeout 60 sh -c 'while [ -e /sys/block/loop0/loop ]; do sleep 0.1; done'");
    await shell(`rm -f /disk/0; truncate -s 400M /disk/0
      losetup /dev/loop0 /disk/0; drbdmeta --force 0 v08 /dev/loop0 internal create-md
      drbdsetup new-resource r0; drbdsetup new-minor r0 0 0
      drbdsetup attach 0 /dev/loop0 /dev/loop0 internal
      drbdsetup primary 0 --force; drbdsetup resize 0 --size=${deviceBytes / 1024}k`);
    await this.promote();
    const volumeBytes = kind === "pool" ? VOLUME_BYTES : undefined;
    await formatDisk({ device: DEVICE, inodes: 256, volumeBytes });
    assert.equal(await this.mount(), null);
  }

  async resize(bytes: number): Promise<void> {
    await shell(`drbdsetup resize 0 --size=${bytes / 1024}k --assume-peer-has-space`);
  }

  async promote(undo = new Drbd(this.processes).demotion("r0")): Promise<void> {
    this.processes.guardUntil(after(boottime(), LEASE_MS));
    const held = { id: DISK.id, note: printNote(DISK), undo: [undo] };
    assert.equal(await failureOf((done) => this.processes.hold(held, done)), null);
    await shell("drbdsetup primary 0");
    this.processes.made(DISK.id);
  }

  async demote(): Promise<void> {
    const driver = new DiskDriver(this.processes);
    assert.equal(await failureOf((done) => driver.stop(DISK, null, done)), null);
    await this.mustBeReleased();
  }

  /** Returns why the start has failed. */
  mount(parameters: Record<string, string> = {}): Promise<string | null> {
    this.#parameters = parameters;
    return failureOf((done) => this.#driver.start(this.#files, done));
  }

  async unmount(): Promise<void> {
    assert.equal(await failureOf((done) => this.#driver.stop(this.#files, null, done)), null);
  }

  async remount(): Promise<void> {
    await this.unmount();
    assert.equal(await this.mount(), null);
  }

  /** Has the keeper clean up, as at the end of the lease. */
  async killAll(): Promise<void> {
    assert.equal(await failureOf((done) => this.processes.killAll(done)), null);
  }

  async mustBeReleased(): Promise<void> {
    assert.match(await shell("drbdsetup role 0"), /^Secondary/);
  }

  get #files() {
    const parameters = { device: DEVICE, directory: ROOT, fstype: "ext4", ...this.#parameters };
    const agent = { provider: "heartbeat", type: "Filesystem", checkLevel: 0 };
    const action = { kind: "ocf", ...agent, parameters } as const;
    return { ...COMMON, id: resourceId("ocf:data-files"), action };
  }
}
