/**
 * Takes and thins out the snapshots of the disks that this host has mounted, and answers for all
 * others. It needs no majority: only the summary in the tree waits for one.
 *
 * @module
 */
import { diskPath, parseDisk } from "../../base/cluster/replicated_disk.ts";
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { parseJson } from "../../base/codec/json.ts";
import { isProblemCode, ProblemError } from "../../base/problem/problem.ts";
import type {
  ListedSnapshot,
  PlainDiskStatus,
  SnapshotList,
  SnapshotsStatus,
} from "../../base/snapshots/status.ts";
import {
  locateSummary,
  parseSummary,
  SNAPSHOTS_FOLDER,
  type SnapshotSummary,
} from "../../base/snapshots/summary.ts";
import type { Millis } from "../../base/time.ts";
import { DISKS_FOLDER, PROTECTED_FILE, touches } from "../../base/tree_paths.ts";
import type { MemberCall } from "../../operations/control/calls.ts";
import { Draft } from "../../operations/draft.ts";
import { storageOf } from "../../operations/protect/group/members.ts";
import { parsePlans } from "../../operations/protect/plan.ts";
import type { SnapshotCall } from "../../operations/snapshots/calls.ts";
import { findSnapshotService } from "../../operations/snapshots/stored.ts";
import { describeStatus, listPlainDisks, listSnapshots } from "../../operations/snapshots/views.ts";
import type { ResourceId } from "../../base/id.ts";
import type { Answer, Fact } from "../../streams.ts";
import { editFile, type TreeParts } from "../members/edit_tree_file.ts";
import type { Recorder } from "../recorder/event_log.ts";
import { DiskWatch } from "./disk_watch.ts";
import { listMountedDisks, listPoolDisks, type PoolDisk } from "./mounted_disks.ts";
import { POOL_HOST } from "./pool_host.ts";
import { RestoredCopies } from "./restored_copies.ts";

/** A full pool holds writes back for 60 s, and then fails them. */
const TICK_MS: Millis = 3000;

export interface SnapshotsParts extends TreeParts {
  readonly recorder: Pick<Recorder, "write">;
  readonly callMember: (node: string, call: MemberCall) => Promise<Answer>;
}

export class Snapshots {
  /** The services that could have snapshots. */
  plainDisks: readonly PlainDiskStatus[] = [];
  readonly copies: RestoredCopies;
  readonly #parts: SnapshotsParts;
  readonly #watches = new Map<string, DiskWatch>();
  #disks: readonly PoolDisk[] = [];
  #summaries = new Map<string, SnapshotSummary | null>();
  #timer: ReturnType<typeof setInterval> | undefined;
  #isClosed = false;

  constructor(parts: SnapshotsParts) {
    this.#parts = parts;
    this.copies = new RestoredCopies(parts);
  }

  onFact(fact: Fact): void {
    if (fact.fact !== "config.applied" || this.#isClosed) return;
    this.copies.onFact(fact);
    if (![PROTECTED_FILE, DISKS_FOLDER, SNAPSHOTS_FOLDER].some((path) => touches(fact, path))) {
      return;
    }

    this.#disks = listPoolDisks(this.#parts.runtime);
    this.#summaries = new Map(
      this.#disks.map(({ name }) => [name, parseSummary(this.#readText(locateSummary(name)))]),
    );
    const plans = parsePlans(this.#readText(PROTECTED_FILE)) ?? [];
    this.plainDisks = listPlainDisks(plans, this.#disks.map(({ name }) => name));
    if (this.#disks.length > 0) this.#timer ??= setInterval(() => this.#tick(), TICK_MS);
  }

  status(): readonly SnapshotsStatus[] {
    return this.#disks.map(({ name, plan }) =>
      describeStatus(plan, this.#readSummary(name), Date.now())
    );
  }

  async list(service: string): Promise<SnapshotList> {
    // A snapshot that was just taken through another node must be in the list.
    if (this.#hasMajority) await this.#parts.member.barrier().catch(() => {});
    const plan = findSnapshotService(service, { files: this.#openTree() });
    const summary = this.#readSummary(plan.service.name);
    return { ...describeStatus(plan, summary, Date.now()), snapshots: listSnapshots(summary) };
  }

  /** Has the host with the service's disk carry out a call. */
  async change(service: string, call: SnapshotCall): Promise<ListedSnapshot | null> {
    const plan = findSnapshotService(service, { files: this.#openTree() });
    const { name } = plan.service;
    const own = this.#followMounts().get(name);
    if (own !== undefined) return await own.call(call);

    const { runtime: { node, spec, self }, callMember } = this.#parts;
    const hostId = node.ha.findHost(storageOf(plan)[1] as ResourceId);
    const holders = parseDisk(node.config.read(diskPath(name)) ?? new Uint8Array())?.nodes ?? [];
    // While HA is disarmed, the manager does not say where the disk is.
    const hosts = spec.members.filter((each) =>
      each.id !== self && (hostId === null ? holders.includes(each.name) : each.id === hostId)
    );
    for (const host of hosts) {
      const { outcome, text } = await callMember(host.name, { kind: "snapshots", name, call });
      if (outcome === "done") return JSON.parse(text);
      if (outcome === "unsupported") continue;
      const { code, why = text } = Object(parseJson(text));
      throw new ProblemError(isProblemCode(String(code)) ? code : "ha.task-failed", String(why));
    }
    const why = `no host has the disk of ${name} mounted; run pentad start ${name}`;
    throw new ProblemError("storage.snapshots-unavailable", why);
  }

  /** Answers another member, and passes nothing on. */
  async serve(name: string, call: SnapshotCall): Promise<Answer> {
    const watch = this.#followMounts().get(name);
    if (watch === undefined) return { outcome: "unsupported", text: "its disk is not mounted" };
    try {
      return { outcome: "done", text: JSON.stringify(await watch.call(call)) };
    } catch (error) {
      if (!(error instanceof ProblemError)) throw error;
      const { code, why } = error.problem;
      return { outcome: "failed", text: JSON.stringify({ code, why }) };
    }
  }

  close(): void {
    this.#isClosed = true;
    this.copies.close();
    this.#disks = [];
    this.#followMounts();
  }

  get #hasMajority(): boolean {
    return this.#parts.runtime.node.config.view().quorate;
  }

  /** The first look starts a worker. So it waits one tick, in which the service can start. */
  #tick(): void {
    const known = new Set(this.#watches.values());
    for (const watch of this.#followMounts().values()) if (known.has(watch)) watch.look();
  }

  /** Returns a watch for each disk that is mounted here, and ends the others. */
  #followMounts(): ReadonlyMap<string, DiskWatch> {
    const mounted = listMountedDisks(this.#parts.runtime, this.#disks);
    for (const [name, watch] of this.#watches) {
      if (mounted.some((each) => each.name === name)) continue;
      watch.close();
      this.#watches.delete(name);
    }
    for (const disk of mounted) {
      const watch = this.#watches.get(disk.name) ?? this.#createWatch(disk);
      watch.disk = disk;
      this.#watches.set(disk.name, watch);
    }

    if (this.#disks.length === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
    return this.#watches;
  }

  #createWatch(disk: PoolDisk): DiskWatch {
    return new DiskWatch(disk, {
      host: POOL_HOST,
      say: (text, code) =>
        this.#parts.recorder.write({ stream: "storage", text, routine: false, code }),
      readPublished: () => this.#summaries.get(disk.name) ?? null,
      publish: (summary) => this.#publish(disk.name, summary),
    });
  }

  async #publish(name: string, summary: SnapshotSummary): Promise<void> {
    if (!this.#hasMajority) return;
    await editFile(this.#parts, {
      path: locateSummary(name),
      folder: SNAPSHOTS_FOLDER,
      edit: () => this.#followMounts().has(name) ? encodeText(JSON.stringify(summary)) : null,
      reason: `the snapshots of ${name} have changed`,
    });
  }

  #readSummary(name: string): SnapshotSummary | null {
    return this.#watches.get(name)?.summary ?? this.#summaries.get(name) ?? null;
  }

  #openTree(): Draft {
    const { member, runtime: { node: { config } } } = this.#parts;
    return new Draft({
      entry: (path) => member.entry(path),
      read: (path) => config.read(path),
      list: (folder) => (config.list(folder) ?? []).map(({ path }) => path),
    });
  }

  #readText(path: string): string {
    return decodeText(this.#parts.runtime.node.config.read(path) ?? new Uint8Array()) ?? "";
  }
}
