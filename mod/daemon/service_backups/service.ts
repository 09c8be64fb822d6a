/** Runs the backups of protected services, their cleanups and their trials. See `DESIGN.md`. @module */
import {
  type BackupConfig,
  locateBackupConfig,
  parseBackupConfig,
} from "../../base/backups/config.ts";
import {
  applyReport,
  BACKUP_TASKS,
  type BackupTask,
  isRequested,
  locateBackupRecord,
  parseBackupRecord,
  type TaskReport,
} from "../../base/backups/record.ts";
import { isTaskDue, type Schedule } from "../../base/backups/schedule.ts";
import { type BackupOverview, describeBackups } from "../../base/backups/status.ts";
import { diskPath, parseDisk } from "../../base/cluster/replicated_disk.ts";
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { resourceId } from "../../base/id.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Millis } from "../../base/time.ts";
import {
  BACKUP_SECRETS_FOLDER,
  BACKUPS_FOLDER,
  PROTECTED_FILE,
  touches,
} from "../../base/tree_paths.ts";
import { mountAt, readMounts } from "../../host/linux/fuse/mountinfo.ts";
import type { ProcessPort } from "../../host/ports.ts";
import { Draft } from "../../operations/draft.ts";
import { rootOf, storageOf } from "../../operations/protect/group/members.ts";
import { isServer, parsePlans, type Plan } from "../../operations/protect/plan.ts";
import type { Fact } from "../../streams.ts";
import { RepeatedFaults } from "../copies/faults.ts";
import { Peers } from "../copies/peers.ts";
import { editFile, type TreeParts } from "../members/edit_tree_file.ts";
import type { Recorder } from "../recorder/event_log.ts";
import { TaskProcess } from "./task_process.ts";
import { describeCall, describeOutcome } from "./tasks.ts";

const TICK_MS: Millis = 2000;
/** A service that has just come to a host boots first. Only a request does not wait for that. */
const SETTLE_MS: Millis = 30_000;
const SOURCES = [PROTECTED_FILE, BACKUP_SECRETS_FOLDER];

export interface ServiceBackupsParts extends TreeParts {
  readonly recorder: Pick<Recorder, "write">;
  readonly processes: ProcessPort;
}

interface Service {
  readonly name: string;
  readonly plan: Plan;
  readonly config: BackupConfig;
}

interface Run {
  readonly name: string;
  readonly task: BackupTask;
  readonly since: number;
  readonly asked: number;
  readonly process: TaskProcess;
}

export class ServiceBackups {
  readonly #parts: ServiceBackupsParts;
  readonly #faults: RepeatedFaults;
  readonly #peers: Peers;
  #services: readonly Service[] = [];
  #others: BackupOverview = {};
  /** The reports that the tree lacks, as on a sole owner. Each key is a service's name. */
  readonly #unsent = new Map<string, readonly TaskReport[]>();
  /** The host of each service, and when this node first saw it there. */
  readonly #hosts = new Map<string, { readonly node: string | null; readonly at: number }>();
  #run: Run | null = null;
  #isSending = false;
  #isClosed = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(parts: ServiceBackupsParts) {
    this.#parts = parts;
    this.#faults = new RepeatedFaults(parts.recorder, "backups");
    this.#peers = new Peers(parts);
  }

  onFact(fact: Fact): void {
    this.#peers.onFact(fact);
    if (fact.fact !== "config.applied") return;
    if (SOURCES.some((path) => touches(fact, path))) this.#readServices();
    else if (!touches(fact, BACKUPS_FOLDER)) return;
    this.#schedule(0);
  }

  status(): BackupOverview {
    if (this.#services.length === 0) return this.#others;
    const described = this.#services.map((service) => {
      const run = this.#run?.name === service.name ? this.#run : null;
      const status = describeBackups(service.name, this.#findHost(service), this.#read(service));
      return run
        ? { ...status, running: { task: run.task, progress: run.process.progress } }
        : status;
    });
    return { ...this.#others, service_backups: described };
  }

  /** Says how far this host has got with a task; empty if the task is not this host's. */
  describeProgress(name: string, task: string): string {
    const run = this.#run;
    if (run === null) return "";
    if (run.name === name && run.task === task) return run.process.progress;
    const service = this.#services.find((each) => each.name === name);
    const isOwn = service &&
      BACKUP_TASKS.some((each) => each === task && this.#isOwn(service, each));
    return isOwn ? `waiting for the ${run.task} of ${run.name}` : "";
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#run?.process.end();
  }

  get #self(): string {
    const { spec, self } = this.#parts.runtime;
    return spec.members.find(({ id }) => id === self)?.name ?? "";
  }

  #readServices(): void {
    // A damaged list of services has a warning of its own, and must not end the backups.
    const plans = parsePlans(this.#readText(PROTECTED_FILE));
    if (plans === null) return;
    const [services, missing, unreadable]: [Service[], string[], string[]] = [[], [], []];
    for (const plan of plans) {
      const { name } = plan.service;
      const text = this.#readText(locateBackupConfig(name));
      const config = parseBackupConfig(text);
      if (config !== null) services.push({ name, plan, config });
      else if (text !== "") unreadable.push(name);
      else if (isServer(plan.request)) missing.push(name);
    }

    this.#services = services;
    this.#others = {
      ...missing.length > 0 && { servers_without_backup: missing },
      ...unreadable.length > 0 && { backups_unreadable: unreadable },
    };
  }

  #schedule(delayMs: Millis): void {
    clearTimeout(this.#timer);
    if (this.#isClosed || (this.#services.length === 0 && this.#run === null)) return;
    this.#timer = setTimeout(() => {
      this.#schedule(TICK_MS);
      Promise.try(() => this.#tick()).catch(this.#report);
    }, delayMs);
  }

  /** The next tick repeats a refused commit. Until then, `status` here shows what it would store. */
  readonly #report = (error: unknown): void => {
    if (!(error instanceof ProblemError) && !this.#isClosed) this.#faults.report(error);
  };

  async #tick(): Promise<void> {
    for (const service of this.#services) {
      const node = this.#findHost(service);
      if (this.#hosts.get(service.name)?.node === node) continue;
      this.#hosts.set(service.name, { node, at: performance.now() });
    }

    if (this.#run === null) this.#startNext();
    else if (!this.#isWanted(this.#run)) this.#run.process.end();

    if (this.#isSending || !this.#parts.runtime.node.config.view().quorate) return;
    this.#isSending = true;
    await this.#sendReports().finally(() => this.#isSending = false);
  }

  /** Requests come first. Otherwise the order is by task, so that no trial delays a backup. */
  #startNext(): void {
    const due = BACKUP_TASKS.flatMap((task) =>
      this.#services.filter((service) => this.#isOwn(service, task)).flatMap((service) => {
        const schedule = this.#read(service);
        const isAsked = isRequested(schedule.record, task);
        const isReady = isAsked || (this.#isSettled(service) && isTaskDue(task, schedule));
        const mayStart = isReady && (task === "trial" || isMounted(service.plan));
        return mayStart ? [{ service, task, isAsked }] : [];
      })
    );
    const next = due.find(({ isAsked }) => isAsked) ?? due[0];
    if (next !== undefined) this.#perform(next.service, next.task).catch(this.#report);
  }

  async #perform(service: Service, task: BackupTask): Promise<void> {
    const { name, plan, config: { since } } = service;
    const schedule = this.#read(service);
    const process = new TaskProcess(this.#parts.processes);
    const run = { name, task, since, asked: schedule.record.asked[task], process };
    this.#run = run;

    try {
      const resources = task === "trial" ? [] : storageOf(plan).map(resourceId);
      const ground = { plan, files: this.#openTree(), cluster: this.#parts.runtime.spec.id };
      const outcome = await Promise.try(describeCall, task, schedule, ground).then(
        (call) => process.run(call, resources),
        (error) => ({ problem: { code: "backup.failed" as const, why: messageOf(error) } }),
      );
      if (outcome === null || ("problem" in outcome && !this.#isWanted(run))) {
        this.#hosts.delete(name);
        return this.#say(`the ${task} of ${name} was cut off, and will be made up for`);
      }

      const report = describeOutcome({ ...run, node: this.#self }, outcome, this.#read(service));
      const earlier = (this.#unsent.get(name) ?? []).filter((each) => each.task !== task);
      this.#unsent.set(name, [...earlier, report]);
      const { failure } = report.state;
      if (failure) this.#say(`the ${task} of ${name} has failed: ${failure.why}`, failure.code);
      else this.#say(`the ${task} of ${name} has succeeded`);
    } finally {
      this.#run = null;
    }
  }

  /** False once the service has left, has another repository, or the request has been withdrawn. */
  #isWanted({ name, task, since, asked }: Run): boolean {
    const service = this.#services.find((each) => each.name === name);
    if (service?.config.since !== since || !this.#isOwn(service, task)) return false;
    return this.#read(service).record.asked[task] >= asked;
  }

  async #sendReports(): Promise<void> {
    for (const [name, reports] of this.#unsent) {
      const edit = (bytes: Uint8Array) => {
        const config = this.#services.find((each) => each.name === name)?.config;
        const stored = config && parseBackupRecord(decodeText(bytes) ?? "", config);
        const next = stored && reports.reduce(applyReport, stored);
        return next === stored ? null : encodeText(JSON.stringify(next));
      };
      const reason = `${this.#self} reports the ${reports.at(-1)?.task} of ${name}`;
      const file = { path: locateBackupRecord(name), folder: BACKUPS_FOLDER };
      await editFile(this.#parts, { ...file, edit, reason });
      if (this.#unsent.get(name) === reports) this.#unsent.delete(name);
    }
  }

  /** A trial belongs to the standby. Without one, only a request runs it beside the service. */
  #isOwn(service: Service, task: BackupTask): boolean {
    const host = this.#findHost(service);
    if (host === null || task !== "trial") return host === this.#self;
    const nodes = parseDisk(this.#readBytes(diskPath(service.name)))?.nodes ?? [];
    const standby = nodes.find((node) => node !== host && this.#peers.isAlive(node));
    if (standby !== undefined) return standby === this.#self;
    return host === this.#self && isRequested(this.#read(service).record, task);
  }

  #isSettled(service: Service): boolean {
    const seen = this.#hosts.get(service.name);
    return seen !== undefined && performance.now() >= seen.at + SETTLE_MS;
  }

  /** Returns the node on which the manager wants the service's disk mounted; null during a move. */
  #findHost({ plan }: Service): string | null {
    const { node: { ha }, spec } = this.#parts.runtime;
    const host = ha.findHost(resourceId(storageOf(plan)[1]));
    return spec.members.find(({ id }) => id === host)?.name ?? null;
  }

  #read({ name, config }: Service): Schedule {
    const stored = parseBackupRecord(this.#readText(locateBackupRecord(name)), config);
    const record = (this.#unsent.get(name) ?? []).reduce(applyReport, stored);
    return { config, record, now: Date.now(), zoneMs: -60_000 * new Date().getTimezoneOffset() };
  }

  #openTree(): Draft {
    const { member, runtime: { node: { config } } } = this.#parts;
    return new Draft({
      entry: (path) => member.entry(path),
      read: (path) => config.read(path),
      list: (folder) => (config.list(folder) ?? []).map(({ path }) => path),
    });
  }

  #say(text: string, code: string | null = null): void {
    if (this.#isClosed) return;
    this.#parts.recorder.write({ stream: "storage", text, routine: code === null, code });
  }

  #readText(path: string): string {
    return decodeText(this.#readBytes(path)) ?? "?";
  }

  #readBytes(path: string): Uint8Array {
    return this.#parts.runtime.node.config.read(path) ?? new Uint8Array();
  }
}

/** The manager names a service's new host before that host has mounted the disk. */
function isMounted(plan: Plan): boolean {
  return Boolean(mountAt(readMounts(), rootOf(plan)));
}
