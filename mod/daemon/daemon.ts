/**
 * The daemon. It offers the same interface whether the host is a running cluster member or has not
 * joined a cluster yet.
 *
 * @module
 */
import { messageOf } from "../base/problem/message_of.ts";
import type {
  InitOptions,
  JoinRequest,
  RestoreReport,
  RestoreRequest,
  RunningNode,
  Stamp,
  TreeEntry,
} from "../api/node/running_node.ts";
import { contentsIn, streamItems } from "../api/http/listing.ts";
import type { MembershipNode } from "../api/node/membership_node.ts";
import type { StorageNode } from "../api/node/storage_node.ts";
import type { TicketNode } from "../api/node/ticket_node.ts";
import { nameOf } from "../base/cluster/cluster.ts";
import { lowSpaceText } from "../base/cluster/vitals.ts";
import type { ResourceId } from "../base/id.ts";
import { type Problem, type ProblemCode, ProblemError } from "../base/problem/problem.ts";
import type { VerifyReport } from "../base/cluster/verify_report.ts";
import { toHex } from "../base/codec/bytes.ts";
import { deriveKey, KEY_BYTES } from "../base/codec/seal.ts";
import type { Settings } from "../base/settings.ts";
import { type ProfileName, timingOf, type TimingRow, timingTable } from "../base/timing.ts";
import { EPOCH, type Instant } from "../base/time.ts";
import {
  type EventLine,
  type MountStatus,
  type Overview,
  overviewOf,
  resourceOf,
  resourcesOf,
  resourcesStamp,
  type StatusFailure,
} from "../node/mod.ts";
import type { ShutdownHow } from "../base/cluster/shutdown.ts";
import type { NewContainer } from "../operations/files/new_container.ts";
import { prepareContainer } from "./prepare_container.ts";
import { checkAddressRequest } from "./protect/check_address.ts";
import { HostJobs, lookAtHost } from "./protect/host_jobs.ts";
import type { HostJob } from "../operations/protect/host_calls.ts";
import type { Description } from "../join/mod.ts";
import {
  answerOf,
  callOf,
  type DeviceAnswer,
  type FenceAction,
  type FenceDevice,
} from "../ha/mod.ts";
import { makeDatabase } from "../host/linux/database/port.ts";
import { freeMountPoint, isTemporary, noteMountPoint } from "../host/linux/fuse/guarded_folder.ts";
import { FreeSpace } from "../host/linux/fs/free_space.ts";
import { OwnInterfaces } from "../host/linux/net/interfaces.ts";
import { endFormerIncarnation } from "../host/linux/process/orphans.ts";
import { LASTING } from "../runtime/mod.ts";
import { ArchivePool } from "./history/worker_pool.ts";
import { mayArm, mustBeSilent } from "./backup/former_members.ts";
import { beginNode } from "./lifecycle/begin.ts";
import { Belonging } from "./lifecycle/cluster_identity.ts";
import { describeHost } from "./members/describe.ts";
import { firstSpec, FOUNDER } from "./members/create_cluster.ts";
import { joinCluster } from "./members/join_client.ts";
import { recordFaults } from "../operations/records.ts";
import { type FormatAnswer, formatHere } from "./disks/format.ts";
import { Going } from "./lifecycle/stop.ts";
import {
  goInOrder,
  isStoppingSlowly,
  leaveCluster,
  leaveData,
  readyToLeave,
  withRest,
} from "./lifecycle/leave.ts";
import { readOutput } from "../host/linux/process/output.ts";
import { knowsPower } from "../host/linux/system/own_drives.ts";
import { randomBytes } from "../host/linux/system/random.ts";
import { Recorder } from "./recorder/event_log.ts";
import { EventRecord } from "./recorder/event_record.ts";
import { NewestIncident } from "./recorder/newest_incident.ts";
import type { Told } from "./recorder/recorded_event.ts";
import { SharedTrouble } from "./recorder/shared_trouble.ts";
import { CarrierWatch } from "./network/carrier_watch.ts";
import { PathWatch } from "./network/path_watch.ts";
import { endings, outlast } from "./lifecycle/disk_space.ts";
import { DirectoryWatch } from "./lifecycle/directory_watch.ts";
import { shouldMakeWay, whyMakeWay } from "./lifecycle/make_way.ts";
import { takeDowntime } from "./drill/downtime.ts";
import { lieDead, stayDown } from "./drill/play_dead.ts";
import { BootTests } from "./boot_tests/service.ts";
import { ConsoleService } from "./console/service.ts";
import { Rehearsals, runRehearsal } from "./drill/rehearsals.ts";
import { Simulations } from "./drill/simulations.ts";
import { Drills } from "./drill/service.ts";
import { IncarnationRecord } from "./incarnation/record.ts";
import { mountingOf, type Running } from "./lifecycle/running.ts";
import {
  claimMachine,
  endMembership,
  type Identity,
  onDisk,
  readIdentity,
} from "./lifecycle/identity.ts";
import { retireIdentity, withDatabase, writeIdentity } from "./lifecycle/identity.ts";
import { ThreadWatch, waitedForProcessor } from "./lifecycle/thread_watch.ts";
import { withoutLease } from "../host/linux/fs/lease_thread.ts";
import { printLine, settledIn } from "../host/linux/fs/off_thread.ts";
import { HEALTH_PORT_FILE, parseHealthPort } from "../base/health_url.ts";
import { HealthServer } from "./network/health_server.ts";

/** Number of files or log entries that are defragmented at a time, in a few milliseconds. */
const DEFRAGMENT_SLICE = 2048;
const NO_MOUNT: MountStatus = { path: null, state: "off", why: null };

/** The daemon of one host. */
export class Daemon implements RunningNode {
  readonly #settings: Settings;
  readonly #selfCommand: readonly string[];
  #simulations: Simulations | null = null;
  /** Stores important events so that they survive a restart of the daemon. */
  readonly record: EventRecord;
  /** Directory for recordings of this node's inputs; null if they are not recorded. */
  recordings: string | null = null;
  readonly #recorder: Recorder;
  readonly #incident = new NewestIncident();
  readonly #trouble = new SharedTrouble({
    run: toHex(randomBytes(8)),
    tellAll: (bytes) => this.#running?.runtime.tell(null, bytes),
    record: (told) => this.#note(told),
    now: Date.now,
  });
  readonly #pool = new ArchivePool();
  readonly #belonging: Belonging;
  readonly #space: FreeSpace;
  readonly #directories: DirectoryWatch;
  readonly #paths: PathWatch;
  /** Detects what blocks the event loop on which the daemon runs. */
  readonly watch: ThreadWatch;
  readonly #interfaces: OwnInterfaces;
  readonly #carriers = new CarrierWatch((event) =>
    this.#recorder.write({ stream: "heartbeat", routine: false, ...event })
  );
  readonly #incarnation: IncarnationRecord;
  readonly #drills: Drills;
  readonly #rehearsals: Rehearsals;
  readonly #bootTests: BootTests;
  readonly #console: ConsoleService;
  readonly #health = new HealthServer((name) => this.#running?.runtime.serves(name) === true);
  readonly #onEnd: (code: number, why: string) => void;
  readonly #going = new Going();
  /**
   * Settles once `start` has tried to resume an existing membership; init, join and restore wait
   * for it.
   */
  readonly #awake = Promise.withResolvers<void>();
  #running: Running | null = null;
  #starting = false;
  /**
   * Settles once a node that failed has been restarted, or once it is certain that it will not be.
   */
  #outlasting: Promise<void> = Promise.resolve();
  #sampledAt: Instant = EPOCH;
  #failed: { readonly code: ProblemCode; readonly why: string } | null = null;

  /**
   * `onEnd` is called when the process must exit: with 0 after an orderly stop, with 1 after a
   * failure.
   */
  constructor(
    settings: Settings,
    selfCommand: readonly string[],
    onEnd: (code: number, why: string) => void,
  ) {
    this.#settings = settings;
    this.#selfCommand = selfCommand;
    this.#onEnd = (code, why) => {
      if (code !== 0) this.#incarnation.fail(why);
      const told = code === 0 ? "node.stopped" : "node.ended";
      this.#recorder.write({ stream: "node", text: why, routine: false, code: told });
      onEnd(code, why);
    };
    this.record = new EventRecord(settings.state);
    this.#recorder = new Recorder(() => settings.name, {
      note: (told) => {
        this.#note(told);
        this.#trouble.note(told);
      },
    });
    this.#belonging = new Belonging(settings.state);
    this.#space = new FreeSpace(settings.state, (isLow, freeBytes) => {
      const text = isLow
        ? lowSpaceText(freeBytes)
        : "the state directory has enough disk space again";
      this.#recorder.write({ stream: "node", text, routine: false, code: "node.low-disk" });
    });
    this.#directories = new DirectoryWatch(settings, this.#recorder);
    this.#paths = new PathWatch({
      members: () => {
        const runtime = this.#running?.runtime;
        return runtime?.spec.members.filter(({ id }) => id !== runtime.self) ?? [];
      },
      tell: (text) =>
        this.#recorder.write({
          ...{ stream: "heartbeat", text, routine: false, code: "heartbeat.narrow-path" },
        }),
    });
    this.watch = new ThreadWatch({
      limitMs: () => timingOf(this.#running?.runtime.spec.profile ?? "standard").leaseMs / 4,
      tell: (text) =>
        this.#recorder.write({ stream: "node", text, routine: false, code: "node.stalled" }),
      now: () => performance.now(),
      waitedMs: waitedForProcessor,
    });
    this.#interfaces = new OwnInterfaces(settings.bind.links);
    this.#incarnation = new IncarnationRecord(settings, this.#recorder, (since) => {
      return knowsPower() ? this.#pool.ask("power", since) : Promise.resolve(null);
    });
    const parts = { settings, recorder: this.#recorder, running: () => this.#running };
    const rehearse = () => runRehearsal(selfCommand, settings.socket);
    this.#rehearsals = new Rehearsals({ ...parts, rehearse, now: Date.now });
    this.#bootTests = new BootTests({ ...parts, now: Date.now });
    this.#console = new ConsoleService({ ...parts, selfCommand });
    this.#drills = new Drills({
      ...parts,
      overview: () => this.overview(),
      playDead: (ms) => this.#outlasting = this.#playDead(ms),
    });
  }

  /**
   * Starts the member that the state directory describes, if there is one. With `acceptMachine`, it
   * starts even if the directory was created on another host. If the disk is full, this returns
   * immediately, and the member starts when there is space again.
   */
  async start(acceptMachine = false): Promise<void> {
    const wake = () => this.#wake(acceptMachine);
    try {
      await wake();
    } catch (error) {
      if (!isLasting(error)) throw error;
      this.#outlasting = this.#outlast(error, null, wake);
    } finally {
      this.#awake.resolve();
    }
  }

  async #wake(acceptMachine: boolean): Promise<void> {
    const { run, state } = this.#settings;
    await endFormerIncarnation(run, state);
    const identity = withoutLease(() => readIdentity(state));
    if (identity === null) return;
    onDisk(() => claimMachine(state, identity, { accepted: acceptMachine }));
    const downtimeMs = await takeDowntime(state, Date.now());
    if (downtimeMs > 0) this.#outlasting = this.#finishDrill(identity, downtimeMs);
    else await this.#begin(identity);
  }

  /**
   * False if the node's event loop is hung, that is, if the cores have not run for abnormally long.
   */
  isAlive(): boolean {
    const runtime = this.#running?.runtime;
    if (runtime === undefined || this.#failed !== null) return true;
    const { deadMs } = timingOf(runtime.spec.profile);
    return runtime.turned === null || runtime.now() - runtime.turned < deadMs;
  }

  /** The cluster's timing profile; null while the node is not running. */
  get profile(): ProfileName | null {
    return this.#running?.runtime.spec.profile ?? null;
  }

  /** True while the node sends heartbeats and renews its lease. */
  get isRunning(): boolean {
    return this.#running !== null && this.#failed === null;
  }

  /** True while a resource here takes the time to stop that its own units are allowed. */
  get isStoppingSlowly(): boolean {
    return this.#running !== null && isStoppingSlowly(this.#running.runtime);
  }

  overview(): Overview {
    const [{ name }, { cluster }] = [this.#settings, this.#belonging];
    const failed = this.#failure();
    const at = new Date().toISOString();
    const backup = this.#running?.backups.status() ?? null;
    const mount = this.#running?.mounting?.status() ?? NO_MOUNT;
    const interfaces = this.#interfaces.now;
    const { freeBytes } = this.#space;
    const stall = this.watch.last;
    const { death } = this.#incarnation;
    const narrowPaths = this.#paths.narrow;
    const head = {
      ...{ name, at, backup, mount, failed, cluster, freeBytes, stall, interfaces, death },
      ...{ narrowPaths, incident: this.#incident.status, stateDirectory: this.#settings.state },
      disks: this.#running?.copies.status() ?? [],
      scheduled: this.#running?.scheduled.status() ?? [],
      databases: this.#running?.databases.status() ?? [],
      services: this.#running?.services.status() ?? [],
      isServiceRecordDamaged: this.#running?.services.isRecordDamaged ?? false,
      serverDifferences: this.#running?.services.serverDifferences ?? [],
      jobs: this.#running?.jobs.status() ?? [],
      serviceBackups: this.#running?.serviceBackups.status() ?? {},
      jobFindings: this.#running?.jobs.findings ?? [],
      snapshots: this.#running?.snapshots.status() ?? [],
      plainDisks: this.#running?.snapshots.plainDisks ?? [],
      restoredCopies: this.#running?.snapshots.copies.status() ?? [],
      recordFaults: this.#running ? recordFaults(this.#running.runtime.node.config) : [],
      newAddresses: this.#running?.addresses.status() ?? [],
      failedBoots: this.#bootTests.failed,
      driveFaults: this.#running?.proxmox?.drives.faults ?? [],
      driveNotes: this.#running?.proxmox?.drives.notes ?? [],
      replicas: this.#running?.proxmox?.inspector.replicas() ?? [],
      stateDiskWaitMs: this.#directories.stateDiskWaitMs,
      stateDiskFault: this.#running?.runtime.diskFault?.code ?? null,
      logFlood: this.#directories.flood,
      servesProxmox: this.#settings.proxmox,
      proxmoxIpcFault: this.#running?.proxmox?.ipcFault ?? null,
      proxmox: this.#running?.proxmox?.status() ?? {},
      consoleFault: this.#console.fault,
      healthUrlFault: this.#health.fault,
    };
    return overviewOf(this.#running?.runtime ?? null, head);
  }

  /**
   * Why the node has shut itself down, and whether its resources may still be running; null if it
   * has not.
   */
  #failure(): StatusFailure | null {
    const mayRun = this.#running?.runtime.mayRun === true;
    return this.#failed && { ...this.#failed, mayRun };
  }

  readonly resources: RunningNode["resources"] = () => {
    const runtime = this.#running?.runtime;
    const all = runtime === undefined ? [] : resourcesOf(runtime, this.overview(), this.#failure());
    return Promise.resolve(streamItems(all));
  };

  resourcesStamp(): string | null {
    const runtime = this.#running?.runtime;
    return runtime === undefined ? null : resourcesStamp(runtime, this.overview());
  }

  readonly resource: RunningNode["resource"] = (id) => {
    const runtime = this.#running?.runtime;
    if (runtime === undefined) return null;
    return resourceOf(runtime, id, { overview: () => this.overview(), failed: this.#failure() });
  };

  stamp(): Stamp {
    const runtime = this.#running?.runtime ?? null;
    if (runtime === null) return { node: this.#settings.name, quorate: false, version: 0 };
    const node = nameOf(runtime.spec, runtime.self);
    const quorate = this.#failed === null && runtime.board.view?.quorate === true;
    return { node, quorate, version: runtime.node.config.applied };
  }

  streamView(stream: "heartbeat" | "config" | "ha"): unknown {
    return this.#reader().runtime.node[stream].view();
  }

  get storage(): StorageNode {
    return this.#reader().disks;
  }

  readonly resourceOutput = (id: ResourceId) => readOutput(this.#settings.run, id);
  readonly callMember: RunningNode["callMember"] = (node, call) =>
    this.#member().control.call(node, call);
  readonly prepareContainer = (container: NewContainer) =>
    prepareContainer(this.#reader().ports.process, container);
  readonly lookAtHost = lookAtHost;
  readonly #jobs = new HostJobs();
  readonly runOnHost = (job: HostJob) =>
    this.#running?.databases.isReleasing
      ? Promise.resolve({ progress: "waiting for the daemon to let go of the server" })
      : this.#jobs.run(job);
  readonly askInspector: RunningNode["askInspector"] = (question) =>
    this.#member().services.ask(question);
  readonly expectService: RunningNode["expectService"] = (watch) =>
    this.#member().services.expect(watch);
  readonly callVolume: RunningNode["callVolume"] = (name, call) =>
    this.#member().volumes.call(name, call);
  readonly listSnapshots: RunningNode["listSnapshots"] = (service) =>
    this.#member().snapshots.list(service);
  readonly changeSnapshots: RunningNode["changeSnapshots"] = (service, call) =>
    this.#member().snapshots.change(service, call);
  readonly checkAddress: RunningNode["checkAddress"] = (request) =>
    checkAddressRequest(this.#reader().ports, request);
  simulate(request: string, limitMs?: number): Promise<string> {
    this.#simulations ??= new Simulations([
      ...this.#selfCommand,
      "simulator",
      this.#settings.socket,
    ]);
    return this.#simulations.run(request, limitMs);
  }

  switchPower(device: FenceDevice, action: FenceAction): Promise<DeviceAnswer> {
    const { fence } = this.#reader().ports;
    return new Promise((resolve) => {
      fence.run(callOf(device, action), (result) => resolve(answerOf(device, action, result)));
    });
  }

  timing(): readonly TimingRow[] {
    return timingTable(timingOf(this.#running?.runtime.spec.profile ?? "standard"));
  }

  entry(path: string): TreeEntry | null {
    return this.#reader().member.entry(path);
  }

  read(path: string): Uint8Array | null {
    return this.#reader().runtime.node.config.read(path);
  }

  readonly contents: RunningNode["contents"] = (asks) => Promise.resolve(contentsIn(this, asks));

  readonly listing: RunningNode["listing"] = (path) =>
    Promise.resolve(this.#reader().member.listing(path));

  readonly history: RunningNode["history"] = (ask) => this.#member().desk.list(ask);
  readonly transaction: RunningNode["transaction"] = (txn) => this.#member().desk.transaction(txn);
  readonly undo: RunningNode["undo"] = (ask) => this.#member().desk.undo(ask);
  readonly diff: RunningNode["diff"] = (from, to, path) => this.#member().desk.diff(from, to, path);

  readonly exportTree: RunningNode["exportTree"] = (at) => this.#member().desk.exportTree(at);
  readonly applied: RunningNode["applied"] = () => this.#member().desk.applied();
  readonly changesAfter: RunningNode["changesAfter"] = (index) =>
    this.#member().desk.changesAfter(index);
  readonly onApplied: RunningNode["onApplied"] = (listener) =>
    this.#member().desk.onApplied(listener);
  readonly resourceLog: RunningNode["resourceLog"] = (ask) => this.#reader().desk.resourceLog(ask);

  readonly pastEvents: RunningNode["pastEvents"] = async (ask) => {
    await this.record.flushed();
    return await this.#pool.ask("events", { state: this.#settings.state, ask });
  };

  readonly samples: RunningNode["samples"] = async (ask) => {
    await this.record.flushed();
    return await this.#pool.ask("samples", { state: this.#settings.state, ask });
  };

  readonly provenTiming: RunningNode["provenTiming"] = async (from) => {
    await this.record.flushed();
    return await this.#pool.ask("timing", { state: this.#settings.state, from });
  };

  /** Changes whenever an event that is not routine has been logged. */
  get newestEvent(): number {
    return this.#recorder.newest;
  }

  /** Writes the node's current state to the event record. */
  sample(now: Overview): void {
    const runtime = this.#running?.runtime;
    if (runtime === undefined) return this.record.sample(now);
    const late = runtime.node.heartbeat.mostLateAfter(this.#sampledAt);
    this.#sampledAt = runtime.now();
    const { spec } = runtime;
    const { role, peers } = runtime.node.config.view();
    this.record.sample(
      now,
      late
        ? [nameOf(spec, late.node), Math.round(late.ms), timingOf(spec.profile).beatMs]
        : undefined,
      role === "leader"
        // A new leader does not know how far a peer has got until that peer answers.
        ? Object.fromEntries(
          peers.filter(({ match }) => match > 0).map(({ node, lag }) => [nameOf(spec, node), lag]),
        )
        : undefined,
    );
  }

  readonly capture: RunningNode["capture"] = () => Promise.resolve(this.#reader().captures.open());

  readonly verify = (): Promise<VerifyReport> => this.#member().member.verify();

  readonly backup: RunningNode["backup"] = (file, sudoer) =>
    this.#member().backups.make(file, { sudoer });

  async restore({ file, alone, disarmed }: RestoreRequest): Promise<RestoreReport> {
    await this.#awake.promise;
    this.#mustBeFree();
    const { name, links, peer, state } = this.#settings;
    const ask = { file, directory: state, self: { name, links, peer }, alone, disarmed };
    const { identity: { spec }, applied, at, missing } = await this.#become(async () => {
      const restored = await this.#pool.ask("restore", ask);
      if (!disarmed) await mustBeSilent(restored.former);
      return restored;
    });
    return { cluster: spec.name, id: spec.id, txn_id: applied, at, missing };
  }

  readonly mayArm = (): Promise<void> => mayArm(this.#member());

  readonly change: RunningNode["change"] = (ask) => this.#member().member.changeForClient(ask);

  barrier(): Promise<void> {
    return this.#member().member.barrier();
  }

  readonly eventsAfter: RunningNode["eventsAfter"] = (after, most) =>
    Promise.resolve(this.#recorder.after(after, most));

  onEvent(listener: (line: EventLine) => void): () => void {
    return this.#recorder.listen(listener);
  }

  /**
   * Checks for changes that no core reports, and for work that is due. Must be called every few
   * seconds.
   */
  look(): void {
    this.#rehearsals.look();
    this.#bootTests.look();
    this.#console.look();
    this.#followHealthPort();
    if (this.isRunning) this.#running?.addresses.look();
    this.#directories.look();
    this.#makeWayIfUseful();
    this.#carriers.look(this.#interfaces.now);
  }

  #followHealthPort(): void {
    const setting = this.#running?.runtime.node.config.read(HEALTH_PORT_FILE) ?? null;
    this.#health.setPort(parseHealthPort(setting));
  }

  #onDiskFault(fault: Problem | null): void {
    const error = fault && new ProblemError(fault.code, this.#located(fault));
    this.#running?.member.refuseWrites(error?.problem ?? null);
    this.#makeWayIfUseful();
    if (!this.isRunning) return;

    const text = error?.message ?? "the database can be written again";
    this.#recorder.write({ stream: "config", text, routine: false, code: fault?.code ?? null });
  }

  /** Fails a node that cannot write its state, if that lets another node carry on. */
  #makeWayIfUseful(): void {
    const runtime = this.#running?.runtime;
    if (runtime === undefined || !this.isRunning) return;
    const { diskFault } = runtime;
    if (diskFault === null && this.#directories.stateDiskWaitMs === null) return;

    const overview = this.overview();
    const resources = resourcesOf(runtime, overview);
    const isGoing = this.#going.isUnderWay;
    if (diskFault !== null) {
      if (isGoing || shouldMakeWay(overview, resources)) runtime.giveUpOnDisk(diskFault);
    } else if (!isGoing) {
      const why = whyMakeWay(overview, resources);
      if (why !== null) runtime.giveUpOnDisk({ code: "node.disk-hung", why });
    }
  }

  /** Stores the configuration more compactly in memory, in slices that delay no heartbeat. */
  async defragment(): Promise<void> {
    let done = 0;
    for (const _ of this.#running?.runtime.node.config.defragment() ?? []) {
      // deno-lint-ignore no-await-in-loop -- lets the node handle events between the slices
      if (++done % DEFRAGMENT_SLICE === 0) await new Promise((next) => setTimeout(next, 0));
    }
  }

  #note(told: Told): void {
    this.record.note(told);
    this.#incident.note(told);
  }

  /** Logs an event that concerns the node itself, such as its API or its event loop. */
  note(text: string): void {
    this.#recorder.write({ stream: "node", text, routine: false, code: null });
  }

  readonly noteAssessment: RunningNode["noteAssessment"] = (assessment) =>
    this.#running?.proxmox?.onAssessment(assessment);

  async init(ask: InitOptions): Promise<void> {
    await this.#awake.promise;
    this.#mustBeFree();
    const spec = firstSpec(this.#settings, ask);
    const { disk, with: others } = ask;
    if (disk !== null) { for (const each of [disk, ...others]) this.#mustKnow(each); }
    await this.#become(async () => {
      // Create the database before labelling any disk. Otherwise an unwritable state directory
      // would leave a disk labelled for a cluster that never existed, and no other cluster would
      // accept that disk.
      onDisk(() => makeDatabase(this.#settings.state));
      const identity = { node: FOUNDER, clusterKey: randomBytes(KEY_BYTES), spec };
      if (disk === null) return { identity };
      const format = { cluster: spec.id, clusterName: spec.name, self: FOUNDER, with: others };
      const { uuid } = await formatHere(this.#selfCommand, disk, { ...format, commit: true });
      return { identity: { ...identity, spec: { ...spec, witness: { disk: uuid } } } };
    });
  }

  async join(ask: JoinRequest): Promise<void> {
    await this.#awake.promise;
    this.#mustBeFree();
    if (ask.disk !== null) this.#mustKnow(ask.disk);
    const { name, links, peer } = this.#settings;
    const identity = await joinCluster(ask.ticket, { name, links, peer }).catch((error) => {
      const text = `this host could not join: ${messageOf(error)}`;
      this.#recorder.write({ stream: "join", text, routine: false, code: "join.failed" });
      throw error;
    });
    // Check again: a concurrent request may have made this host a cluster member in the meantime.
    this.#mustBeFree();
    await this.#become(() => {
      onDisk(() => makeDatabase(this.#settings.state));
      return Promise.resolve({ identity });
    });
  }

  describe(): Description {
    const running = this.#running;
    const isMember = this.#belonging.cluster !== null;
    if (running === null && isMember) throw this.#belonging.absence(this.#settings.name);
    const mount = running?.mounting?.status() ?? NO_MOUNT;
    const mounted = mount.state === "mounted" ? mount.path : null;
    return describeHost(running?.runtime ?? null, this.#settings, mounted);
  }

  readonly leave = (isOut: boolean): Promise<void> => this.#going.leave(() => this.#leave(isOut));

  async #leave(isOut: boolean): Promise<void> {
    if (this.#settings.proxmox) {
      throw new ProblemError("proxmox.needed", "a node that has left its cluster mounts no tree");
    }
    const { runtime, member } = this.#member();
    const stay = await readyToLeave(runtime, member, isOut);
    try {
      await leaveCluster(runtime, member, isOut);
      await this.#halt();
      withoutLease(() => endMembership(this.#settings.state));
      await freeMountPoint(this.#settings.state);
    } catch (error) {
      const rest = this.#running === null ? "" : await stay();
      if (this.#failed === null) {
        // If the node cannot be restarted within this process, exit: a fresh daemon may be able to
        // start it.
        await this.#beginAnew().catch((why) => this.#onEnd(1, String(why)));
      }
      throw withRest(error, rest);
    }
    this.#belonging.ends();
  }

  get membership(): MembershipNode {
    return this.#member().membership;
  }

  get tickets(): TicketNode {
    return this.#member().tickets;
  }

  readonly renewKey: RunningNode["renewKey"] = (ask) => this.#member().renewal.step(ask);

  concealDigest(digest: string): Promise<string> {
    const { clusterKey } = this.#reader().runtime.node.join.keys;
    return Promise.resolve(toHex(deriveKey(clusterKey, `pentad operation ${digest}`)));
  }

  async confirmDead(node: string, author: string): Promise<void> {
    await this.#member().member.confirmDead(node, author);
  }

  async formatDisk(
    path: string,
    how: { readonly with: readonly string[]; readonly commit: boolean },
  ): Promise<FormatAnswer> {
    const { spec, self } = this.#member().runtime;
    for (const each of [path, ...how.with]) this.#mustKnow(each);
    const ask = { cluster: spec.id, clusterName: spec.name, self, ...how };
    return await formatHere(this.#selfCommand, path, ask);
  }

  readonly shutdown = (how: ShutdownHow = "stop"): Promise<void> => {
    const runtime = this.#running?.runtime;
    // An orderly stop needs commits, for which it would wait in vain.
    if (runtime?.diskFault) runtime.giveUpOnDisk(runtime.diskFault);
    return this.#going.stop(() => this.#stop(how), () => this.#running?.runtime.hurry());
  };

  async #stop(how: ShutdownHow): Promise<void> {
    let stays = false;
    if (this.#running !== null && this.#failed === null) await leaveData(this.#running, how);
    await this.#outlasting;
    if (this.#running !== null) {
      // A failed node has already stopped, so it needs no orderly shutdown. Its resources may still
      // be running, though, if HA is disarmed.
      if (this.#failed !== null) stays = this.#running.runtime.mayRun;
      else stays = await goInOrder(this.#running, how);
      // The mapping of an unused volume would keep its copy from being sealed.
      await this.#running?.volumes.close({ isRestart: stays && how === "restart" });
      if (how === "reboot" || how === "poweroff") await this.#running?.copies.seal();
      await this.#halt();
    }
    this.#pool.close();
    this.#onEnd(
      0,
      stays ? "stopped; the resources on this node keep running" : "stopped cleanly",
    );
  }

  /**
   * Makes this host a member. `make` creates the database of the new member and returns its
   * identity.
   */
  async #become<T extends { readonly identity: Identity }>(make: () => Promise<T>): Promise<T> {
    const { state } = this.#settings;
    // Lock out other commands that set up this host, because creating the database can be slow.
    this.#starting = true;
    try {
      // Move any existing database aside: it is left over from an interrupted `pentad leave`, and
      // does not belong to the new member.
      onDisk(() => retireIdentity(state, `before-${Date.now()}`));
      const made = await withDatabase(state, async () => {
        const made = await make();
        this.#going.mustStay();
        // Once the identity file is written, the daemon treats this host as a member at every
        // start.
        onDisk(() => writeIdentity(state, made.identity));
        return made;
      });
      await this.#beginOrEnd(made.identity);
      return made;
    } finally {
      this.#starting = false;
    }
  }

  /**
   * Starts the node after this host has become a member. If that fails, the process exits, and the
   * restarted daemon tries again.
   */
  async #beginOrEnd(identity: Identity): Promise<void> {
    try {
      await this.#begin(identity, { isNew: true });
    } catch (error) {
      this.#onEnd(1, messageOf(error));
      throw error;
    }
  }

  async #begin(identity: Identity, { isNew = false } = {}): Promise<void> {
    const { name, state, mount } = this.#settings;
    this.#starting = true;
    this.#belonging.begins(identity.spec);
    let running: Running;
    let guardFolder = false;
    const formerRun = this.#incarnation.formerRun();
    try {
      if (mount === "off" || isTemporary(mount)) await freeMountPoint(state);
      else guardFolder = await noteMountPoint(state, mount);
      running = await beginNode({
        ...{ identity, settings: this.#settings, selfCommand: this.#selfCommand },
        ...{ pool: this.#pool, recorder: this.#recorder, trouble: this.#trouble },
        ...{ watch: this.watch, drills: this.#drills, rehearsals: this.#rehearsals },
        bootTests: this.#bootTests,
        isNew,
        ...{ space: this.#space, recordings: this.recordings },
        onDiskFault: (fault) => this.#onDiskFault(fault),
        onFatal: (code, why) => this.#onFatal(code, why),
      });
      this.#running = running;
    } finally {
      this.#starting = false;
    }
    const { runtime } = running;
    running.mounting = mountingOf(this.#settings, {
      ...{ runtime, recorder: this.#recorder, guardFolder },
      onMounted: (isMounted) => running.proxmox?.inspector.onServed("mount", isMounted),
    });
    this.#incarnation.begin(running.runtime, formerRun);
    this.#followHealthPort();
    const text = `${name} is running, boot=${running.runtime.boot.slice(0, 8)}`;
    this.#recorder.write({ stream: "node", text, routine: false, code: null });
  }

  /**
   * Restarts the node with a new runtime. The old one cannot be reused: once it has stopped its
   * resources for a shutdown, it never starts any again.
   */
  async #beginAnew(): Promise<void> {
    await this.#halt();
    const identity = withoutLease(() => readIdentity(this.#settings.state));
    if (identity !== null) await this.#begin(identity);
  }

  /**
   * Called when the node has shut itself down: it no longer sends heartbeats or votes, and no
   * longer acknowledges writes or renews leases. If only an administrator can remove the cause, the
   * daemon still answers read requests, and restarts the node once the cause is gone.
   */
  #onFatal(code: ProblemCode, why: string): void {
    const failure = new ProblemError(code, this.#located({ code, why }));
    this.#running?.member.fail(failure.problem);
    if (this.#running === null || !LASTING.includes(code)) return this.#onEnd(1, failure.message);
    this.#outlasting = this.#outlast(failure, this.#running, () => this.#beginAnew());
  }

  /** Adds the state directory to why its disk cannot be written: SQLite's errors name no path. */
  #located({ code, why }: Problem): string {
    const { state } = this.#settings;
    return LASTING.includes(code) && !why.includes(state) ? `"${state}": ${why}` : why;
  }

  /** Waits until the state directory is writable, then starts the node. Never rejects. */
  async #outlast(
    { problem, message }: ProblemError,
    running: Running | null,
    begin: () => Promise<void>,
    failures = 0,
  ): Promise<void> {
    const { code } = problem;
    this.#failed = { code, why: this.#located(problem) };
    this.#recorder.write({ stream: "config", text: message, routine: false, code });
    printLine(`pentad ${this.#settings.name}: ${message}`);
    running?.runtime.onStoodDown(() => {
      for (const line of endings(running.runtime, code)) this.#recorder.write(line);
    });
    try {
      const end = await outlast(running, this.#space, this.#going, failures);
      if (end === "cut off") {
        return this.#onEnd(1, "the disk failed while the node was leaving or stopping");
      }
      if (end === "goes") return;
      this.#failed = null;
      await begin();
    } catch (error) {
      if (isLasting(error)) return await this.#outlast(error, null, begin, failures + 1);
      this.#onEnd(1, messageOf(error));
    }
  }

  /** Simulates a node failure for a drill, and restarts the node after `ms`. Never rejects. */
  async #playDead(ms: number): Promise<void> {
    const running = this.#running;
    if (running === null || this.#failed !== null || this.#going.isUnderWay) return;
    this.#failed = { code: "node.drill", why: `it will restart after ${ms / 1000} s` };
    running.member.fail(this.#failed);
    try {
      await lieDead(running, { watchdog: this.#drills.watchdog, going: this.#going, ms });
      // Do not restart the node if the daemon began to stop or to leave during the drill.
      if (this.#going.isUnderWay) return;
      this.#failed = null;
      await this.#beginAnew();
    } catch (error) {
      this.#onEnd(1, messageOf(error));
    }
  }

  /** Starts the node when the drill that has reset its host is over. Never rejects. */
  async #finishDrill(identity: Identity, ms: number): Promise<void> {
    const why = `it will start after ${Math.ceil(ms / 1000)} s, or when pentad is restarted`;
    this.#failed = { code: "node.drill", why };
    this.#belonging.begins(identity.spec);
    const text = `a drill keeps this node down: ${why}`;
    this.#recorder.write({ stream: "node", text, routine: false, code: "node.drill" });
    await stayDown(this.#going, ms);
    if (this.#going.isUnderWay) return;
    this.#failed = null;
    await this.#begin(identity).catch((error) => this.#onEnd(1, messageOf(error)));
  }

  async #halt(): Promise<void> {
    const running = this.#running;
    // Unmount the configuration tree while the node is still running, so that everything that
    // programs have written to it is committed.
    await running?.mounting?.stop();
    // Flush, so that the files on disk contain everything that this node knew.
    await running?.desk.flushed().catch(() => {});
    this.#running = null;
    if (running === null) return;
    this.#followHealthPort();
    running.desk.wake();
    this.#incarnation.end();
    this.#belonging.stops(running.runtime.spec);
    running.backups.stop();
    running.captures.close();
    running.control.close();
    running.services.close();
    running.jobs.close();
    running.snapshots.close();
    running.serviceBackups.close();
    await running.volumes.close();
    await running.copies.close();
    await running.scheduled.close();
    await running.databases.close();
    await running.proxmox?.close();
    running.runtime.stop();
    running.member.stop();
    await running.tests.flushed();
    await running.ports.close();
    // A write of the keys that ended after the host had left would make it a member again.
    await settledIn(this.#settings.state);
  }

  /**
   * Returns the running member, for requests that need a working node; throws if the node has
   * failed.
   */
  #member(): Running {
    if (this.#failed !== null) throw new ProblemError(this.#failed.code, this.#failed.why);
    return this.#reader();
  }

  /**
   * Returns the running member, for read requests, which are answered even after the node has
   * failed.
   */
  #reader(): Running {
    if (this.#running !== null) return this.#running;
    if (this.#failed !== null) throw new ProblemError(this.#failed.code, this.#failed.why);
    throw this.#belonging.absence(this.#settings.name);
  }

  #mustBeFree(): void {
    this.#going.mustStay();
    const { state } = this.#settings;
    if (this.#starting) {
      throw new ProblemError("api.busy", "another command is already setting up this node");
    }
    if (this.#running === null && this.#failed !== null) {
      throw new ProblemError(this.#failed.code, this.#failed.why);
    }
    if (this.#running === null && withoutLease(() => readIdentity(state)) === null) return;
    throw new ProblemError(
      "join.already-member",
      `"${state}" contains the identity of a cluster member`,
    );
  }

  #mustKnow(disk: string): void {
    if (this.#settings.disks.includes(disk)) return;
    throw new ProblemError(
      "settings.invalid",
      `"${disk}" is not listed under "disks" in the settings`,
    );
  }
}

/**
 * True if the error persists until an administrator removes its cause, such as a full disk. The
 * daemon then keeps running and waits for that.
 */
function isLasting(error: unknown): error is ProblemError {
  return error instanceof ProblemError && LASTING.includes(error.problem.code);
}
