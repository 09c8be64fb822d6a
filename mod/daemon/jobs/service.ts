/** Makes timers and cron jobs follow their protected service. See `DESIGN.md`. @module */
import { voters } from "../../base/cluster/cluster.ts";
import { databasePath, parseDatabase } from "../../base/cluster/replicated_database.ts";
import { diskPath, parseDisk } from "../../base/cluster/replicated_disk.ts";
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { type JobRecord, locateJobRecord, parseJobRecord } from "../../base/jobs/runs.ts";
import { classifySource, nameJob, runsBefore } from "../../base/jobs/source.ts";
import type { JobFinding, JobStatus, JobWait } from "../../base/jobs/status.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { REQUIREMENTS_FOLDER } from "../../base/requirements/record.ts";
import type { Settings } from "../../base/settings.ts";
import type { Millis } from "../../base/time.ts";
import {
  COMMANDS_FILE,
  DATABASES_FOLDER,
  DISKS_FOLDER,
  JOBS_FOLDER,
  PROTECTED_FILE,
  RELEASED_JOBS_FILE,
  touches,
} from "../../base/tree_paths.ts";
import { readJob, readTimeZone } from "../../host/linux/jobs/definition.ts";
import type { ProcessPort } from "../../host/ports.ts";
import { parsePlans } from "../../operations/protect/plan.ts";
import { describeJobOwner } from "../../operations/protect/watch.ts";
import type { Fact } from "../../streams.ts";
import { RepeatedFaults } from "../copies/faults.ts";
import { Peers } from "../copies/peers.ts";
import { editFile, type TreeParts } from "../members/edit_tree_file.ts";
import type { Recorder } from "../recorder/event_log.ts";
import type { InspectorProcess } from "../requirements/inspector_process.ts";
import { readRequirements } from "../requirements/records.ts";
import { openGrantNote } from "./grant_note.ts";
import { Launcher } from "./launcher.ts";
import { Ledger } from "./ledger.ts";
import { JobRecordStore } from "./record_store.ts";
import {
  describeJob,
  type HostReport,
  listJobFindings,
  parseReport,
  REPORT_PREFIX,
  type ServiceJobs,
  surveyHost,
} from "./reports.ts";
import { Scheduler } from "./scheduler.ts";
import { isJobPaused } from "../../operations/jobs/waiting.ts";
import { openOperations } from "../../operations/journal.ts";
import { listJobSecrets } from "../../host/linux/jobs/survey.ts";
import { listFormerJobs, listHeldJobs, parseHeirs } from "../../base/jobs/heirs.ts";
import type { ResourceId } from "../../base/id.ts";

const TICK_MS: Millis = 1000;
const SURVEY_MS: Millis = 20_000;
/** Without jobs, there are only strays to look for. */
const IDLE_MS: Millis = 60_000;
/** Without a majority no move goes on, and nothing ends its pause. An election takes less than this. */
const STALLED_MS: Millis = 60_000;
const SOURCES = [
  PROTECTED_FILE,
  RELEASED_JOBS_FILE,
  REQUIREMENTS_FOLDER,
  DISKS_FOLDER,
  DATABASES_FOLDER,
  REPORT_PREFIX,
];

export interface JobsParts extends TreeParts {
  readonly settings: Pick<Settings, "run" | "state">;
  readonly recorder: Pick<Recorder, "write">;
  readonly inspect: InspectorProcess["call"];
  readonly processes: ProcessPort;
}

export class Jobs {
  /** What `status` warns of, apart from failed runs. */
  findings: readonly JobFinding[] = [];
  readonly #parts: JobsParts;
  readonly #faults: RepeatedFaults;
  readonly #launcher: Launcher;
  readonly #ledger: Ledger;
  readonly #schedulers = new Map<string, Scheduler>();
  readonly #stores = new Map<string, JobRecordStore>();
  readonly #peers: Peers;
  /** What this host last found about its jobs, which the tree may lack. */
  #ownReport: HostReport | null = null;
  #services: readonly ServiceJobs[] = [];
  #isDamaged = false;
  /** When this node last had a majority, or else when this daemon started. */
  #majorityAt = performance.now();
  #surveyAt = -Infinity;
  #isSurveying = false;
  #isBusy = false;
  #isClosed = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(parts: JobsParts) {
    this.#parts = parts;
    this.#faults = new RepeatedFaults(parts.recorder, "jobs");
    this.#launcher = new Launcher(
      parts.processes,
      parts.settings.run,
      (source) => listJobSecrets(source, this.#services.flatMap(({ directories }) => directories)),
    );
    this.#ledger = new Ledger(parts.settings.state);
    this.#peers = new Peers(parts);
  }

  onFact(fact: Fact): void {
    this.#peers.onFact(fact);
    if (fact.fact !== "config.applied" || !SOURCES.some((path) => touches(fact, path))) return;
    const isReported = touches(fact, REPORT_PREFIX) && !touches(fact, REPORT_PREFIX + this.#self);
    if (isReported || touches(fact, PROTECTED_FILE)) this.#surveyAt = -Infinity;
    this.#readServices();
    this.#schedule(0);
  }

  status(): readonly JobStatus[] {
    return this.#services.flatMap((each) =>
      each.sources.map((source) => {
        const waits = this.#findWait(source, each);
        return describeJob(
          this.#provideScheduler(source).readSeen(),
          { source, service: each.name, node: this.#findHost(each), ...waits && { waits } },
          { earlier: this.#readEarlier(source), now: Date.now() },
        );
      })
    );
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.#ledger.revokePermits().catch(this.#report);
  }

  get #self(): string {
    const { spec, self } = this.#parts.runtime;
    return spec.members.find(({ id }) => id === self)?.name ?? "";
  }

  get #hasMajority(): boolean {
    return this.#parts.runtime.node.config.view().quorate;
  }

  /**
   * True if one more failure could take the majority from this node, and leave it its services: as a
   * sole owner, or with half of the votes. The grant is not held otherwise, because the next host can
   * make up for no run of a holder that dies.
   */
  get #needsGrants(): boolean {
    const { node, spec } = this.#parts.runtime;
    if (node.ha.isSoleOwner) return true;
    const all = voters(spec);
    const isEven = all.length > 2 && all.reduce((sum, { votes }) => sum + votes, 0) % 2 === 0;
    return isEven && all.some(({ name }) => !this.#peers.isAlive(name));
  }

  /** A damaged file must not hand the jobs back to every host. */
  #readServices(): void {
    const plans = parsePlans(this.#readText(PROTECTED_FILE));
    this.#isDamaged = plans === null;
    if (plans === null) return;

    this.#services = plans.map((plan) => {
      const { service: { name, resource }, request: { jobs = [], waive = [] } } = plan;
      const database = resource.startsWith("ocf:") &&
        parseDatabase(this.#read(databasePath(name)));
      const disk = plan.disk && parseDisk(this.#read(diskPath(name)));
      const nodes = database ? Object.keys(database.checks) : disk?.nodes;
      return {
        ...describeJobOwner(plan),
        formerJobs: listFormerJobs(this.#readText(RELEASED_JOBS_FILE), name),
        resource,
        shared: database ? [String(Object(plan.service.details).config)] : [],
        unmanagedOn: plan.unmanaged?.node ?? null,
        sources: jobs.filter((source) => classifySource(source) !== null),
        nodes: nodes ?? this.#parts.runtime.spec.members.map((each) => each.name),
        waived: [...waive, ...readRequirements(this.#parts, resource).waived],
      };
    });
    this.#listFindings();
  }

  #listFindings(): void {
    this.findings = this.#services.flatMap((each) =>
      listJobFindings(each, (node) => this.#readReport(node))
    );
  }

  #schedule(delayMs: Millis): void {
    if (this.#isBusy || this.#isClosed) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(async () => {
      this.#isBusy = true;
      const hasWork = await this.#tick().catch(this.#report) ?? true;
      this.#isBusy = false;
      if (hasWork || this.#listKept().length > 0) this.#schedule(TICK_MS);
      else if (this.#services.length > 0) this.#schedule(IDLE_MS);
    }, delayMs);
  }

  /** The next tick repeats a refused commit. Until then, `status` shows what it would have stored. */
  readonly #report = (error: unknown): undefined => {
    if (!(error instanceof ProblemError) && !this.#isClosed) this.#faults.report(error);
  };

  /** Returns true while this host runs or holds a job. */
  async #tick(): Promise<boolean> {
    if (this.#hasMajority) this.#majorityAt = performance.now();
    const isRunning = await this.#launcher.sweep();
    for (const source of this.#listOwnSources()) {
      await this.#provideStore(source).load().catch(this.#report);
    }
    for (const service of this.#listOwn()) {
      for (const source of service.sources) await this.#tend(source, service).catch(this.#report);
    }
    for (const source of this.#listHeld()) await this.#hold(source).catch(this.#report);
    for (const source of (await this.#ledger.read()).keys()) {
      if (this.#isDamaged || !this.#hasMajority || this.#listKept().includes(source)) continue;
      await this.#parts.member.barrier();
      if (this.#listKept().includes(source)) continue;
      this.#schedulers.delete(source);
      this.#stores.delete(source);
      await openGrantNote(this.#parts.settings.state, source).write(null).catch(this.#report);
      await this.#release(source).catch(this.#report);
    }
    if (!this.#isSurveying && performance.now() >= this.#surveyAt) {
      // It reads files all over the host, and no run must wait for that.
      [this.#isSurveying, this.#surveyAt] = [true, performance.now() + SURVEY_MS - TICK_MS];
      void this.#survey().catch(this.#report).finally(() => this.#isSurveying = false);
    }
    return isRunning || (await this.#ledger.read()).size > 0;
  }

  async #tend(source: string, service: ServiceJobs): Promise<void> {
    const scheduler = this.#provideScheduler(source);

    // As on one server, a job outlasts a restart of the service that leaves its data in place.
    const members = this.#parts.runtime.node.ha.listMembers(service.resource);
    const data = members.filter((id) => /^(disk|ocf):/.test(id));
    const resources = data.length > 0 ? data : members;
    const host = service.unmanagedOn ?? this.#findCommonHost(resources);
    const hasData = host === null || this.#isClosed ? undefined : host === this.#self;
    const wasEnabled = service.nodes.flatMap((node) => this.#readReport(node).jobs)
      .some((each) => each.source === source && each.wasEnabled);

    if (await this.#ledger.hold(source, hasData, wasEnabled)) scheduler.wasReleased = true;
    const store = this.#provideStore(source);
    await scheduler.tend(this.#self, resources).catch(this.#report);

    // The grant outlasts a restart of the service or the daemon, during which the majority may go.
    const { ha } = this.#parts.runtime.node;
    const isWanted = this.#needsGrants && members.every((id) => ha.isPlacedHere(id));
    const lead = `job ${nameJob(source)}: ${this.#self}`;
    await store.flush(
      isWanted,
      `${lead} ${isWanted ? "reports its runs" : "gives its grant back"}`,
    );
    if (isWanted && this.#isActive(source)) {
      await store.takeGrant(`${lead} may run it without a majority`);
    }
  }

  /** Switches off a job whose service is about to pause, and has no record yet. */
  async #hold(source: string): Promise<void> {
    if (await this.#ledger.hold(source, false)) this.#provideScheduler(source).heldAt = Date.now();
  }

  /** Without an heir in the tree, as after `config undo`, the ledger decides by what it has seen. */
  async #release(source: string): Promise<void> {
    const heir = parseHeirs(this.#readText(RELEASED_JOBS_FILE)).get(source)?.heir;
    // A failed `protect` removes its record before it puts the originals back.
    const isUndoing = openOperations(this.#parts.runtime.node.config)
      .some(({ kind, status }) => kind === "protect" && status === "undoing");
    if (heir === null || isUndoing) return;
    await this.#ledger.release(source, heir === undefined ? undefined : heir === this.#self);
  }

  #provideScheduler(source: string): Scheduler {
    const scheduler = this.#schedulers.get(source) ?? this.#createScheduler(source);
    this.#schedulers.set(source, scheduler);
    return scheduler;
  }

  #createScheduler(source: string): Scheduler {
    const store = this.#provideStore(source);
    return new Scheduler({
      source,
      readJob,
      readTimeZone,
      launcher: this.#launcher,
      now: Date.now,
      read: () => store.read(),
      readEarlier: () => this.#readEarlier(source),
      isActive: () => this.#isActive(source),
      isPaused: () => this.#isPaused(source),
      replace: (before, next, reason) => store.replace(before, next, reason),
    });
  }

  #provideStore(source: string): JobRecordStore {
    const store = this.#stores.get(source) ?? new JobRecordStore({
      node: () => this.#self,
      noteFile: openGrantNote(this.#parts.settings.state, source),
      hasMajority: () => this.#hasMajority,
      barrier: () => this.#parts.member.barrier(),
      readStored: () => this.#readRecord(source),
      commit: (edit, reason) => this.#commit(source, edit, reason),
    });
    this.#stores.set(source, store);
    return store;
  }

  async #commit(
    source: string,
    change: (stored: JobRecord) => JobRecord | null,
    reason: string,
  ): Promise<boolean> {
    let isAccepted = false;
    const edit = () => {
      const stored = this.#readRecord(source);
      const next = this.#listOwnSources().includes(source) ? change(stored) : null;
      isAccepted = next !== null;
      const text = JSON.stringify(next ?? stored);
      return text === JSON.stringify(stored) ? null : encodeText(text);
    };
    const path = locateJobRecord(source);
    await editFile(this.#parts, { path, folder: JOBS_FOLDER, edit, reason });
    return isAccepted;
  }

  #readEarlier(source: string): readonly JobRecord[] {
    return this.#services.flatMap((service) =>
      service.sources.filter((each) => runsBefore(each, source) && this.#findHost(service) !== null)
    ).map((each) => this.#provideStore(each).read());
  }

  #isActive(source: string): boolean {
    const { ha } = this.#parts.runtime.node;
    const service = this.#services.find(({ sources }) => sources.includes(source));
    return !this.#isClosed && service !== undefined && this.#findHost(service) === this.#self &&
      ha.restartProgress(ha.listMembers(service.resource)).outcome === "done";
  }

  /** Returns why a job starts no run at the moment, as far as this node can see. */
  #findWait(source: string, service: ServiceJobs): JobWait | null {
    if (service.unmanagedOn !== null) return "unmanaged";
    if (this.#parts.runtime.node.ha.view().mode === "disarmed") return "disarmed";

    const host = this.#findHost(service);
    const isHere = host === this.#self;
    if (!isHere && !this.#hasMajority) return "unknown";
    if (host === null || (isHere && !this.#isActive(source))) return "service";

    const store = this.#provideStore(source);
    if (!this.#hasMajority && !store.holdsGrant) return "majority";
    const { grant } = store.read();
    if (grant !== undefined && (isHere || grant.node !== host)) return "former-host";
    return this.#isPaused(source, host) ? "move" : null;
  }

  /** A deferred move ends with its command, so the pause lasts until the manager has read that. */
  #isPaused(source: string, node = this.#self): boolean {
    if (!this.#hasMajority && performance.now() > this.#majorityAt + STALLED_MS) return false;
    const pauses = openOperations(this.#parts.runtime.node.config).flatMap((each) =>
      each.paused_jobs ?? []
    );
    return isJobPaused(pauses, { name: nameJob(source), node }) ||
      this.#readText(COMMANDS_FILE).trim() !== "";
  }

  async #survey(): Promise<void> {
    const node = this.#self;
    const report = await surveyHost(this.#listOwn(), {
      self: node,
      ledger: this.#ledger,
      inspect: this.#parts.inspect,
      readReport: (other) => this.#readReport(other),
    });
    if (this.#isClosed) return;
    const text = JSON.stringify(report);
    this.#ownReport = parseReport(text);
    this.#listFindings();

    if (text === JSON.stringify(parseReport(this.#readText(REPORT_PREFIX + node)))) return;
    const reason = `${node} has inspected its timers and cron jobs`;
    await editFile(this.#parts, {
      path: REPORT_PREFIX + node,
      folder: "priv",
      edit: () => encodeText(text),
      reason,
    });
  }

  /** Null unless the manager has all of the service started on one node. */
  #findHost({ resource, unmanagedOn }: ServiceJobs): string | null {
    if (unmanagedOn !== null) return null;
    return this.#findCommonHost(this.#parts.runtime.node.ha.listMembers(resource));
  }

  #findCommonHost(ids: readonly ResourceId[]): string | null {
    const { node: { ha }, spec } = this.#parts.runtime;
    const [host, ...others] = new Set(ids.map((id) => ha.findHost(id)));
    return others.length > 0 ? null : spec.members.find(({ id }) => id === host)?.name ?? null;
  }

  #listOwn(): readonly ServiceJobs[] {
    return this.#services.filter(({ nodes }) => nodes.includes(this.#self));
  }

  #listOwnSources(): readonly string[] {
    return this.#listOwn().flatMap(({ sources }) => sources);
  }

  /** The hold ends with the operation, even if that is abandoned. */
  #listHeld(): readonly string[] {
    const held = listHeldJobs(this.#readText(RELEASED_JOBS_FILE), this.#self);
    const isProtecting = held.length > 0 &&
      openOperations(this.#parts.runtime.node.config).some(({ kind }) => kind === "protect");
    return isProtecting ? held : [];
  }

  /** Returns the jobs that cron and systemd must not start on this host. */
  #listKept(): readonly string[] {
    return [...this.#listOwnSources(), ...this.#listHeld()];
  }

  #readRecord(source: string): JobRecord {
    return parseJobRecord(this.#readText(locateJobRecord(source)));
  }

  #readReport(node: string): HostReport {
    if (node === this.#self && this.#ownReport !== null) return this.#ownReport;
    return parseReport(this.#readText(REPORT_PREFIX + node));
  }

  #readText(path: string): string {
    return decodeText(this.#read(path)) ?? "?";
  }

  #read(path: string): Uint8Array {
    return this.#parts.runtime.node.config.read(path) ?? new Uint8Array();
  }
}
