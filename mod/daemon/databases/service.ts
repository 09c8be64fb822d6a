/**
 * Keeps this host's instances of all replicated databases in their roles. Does nothing on a host
 * that has none.
 *
 * @module
 */
import { touches } from "../../base/tree_paths.ts";
import { parseAddress } from "../../base/address.ts";
import { SECOND_RELEASE } from "../../base/build/build.ts";
import { nameOf } from "../../base/cluster/cluster.ts";
import { notesOf } from "../../base/cluster/database_lineage.ts";
import { findPackageUnit } from "../../base/databases/package_units.ts";
import {
  databaseAt,
  databaseResource,
  DATABASES_FOLDER,
  distrustOtherInstances,
  type ReplicatedDatabase,
  sharedConfigPath,
} from "../../base/cluster/replicated_database.ts";
import { REQUIREMENTS_FOLDER } from "../../base/requirements/record.ts";
import { CONFIG_BACKUPS } from "../../base/shell/database_functions.ts";
import type { Millis } from "../../base/time.ts";
import type { Settings } from "../../base/settings.ts";
import {
  DATABASE_ANSWERS,
  DATABASE_EVENTS,
  DATABASE_MONITOR,
  engineOf,
  fileText,
  type OcfAction,
  readResources,
  recordOf,
  RESOURCES_FILE,
} from "../../ha/mod.ts";
import type { AgentPlaces } from "../../host/ports.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import { isSuspected, openDatabaseRecords } from "../../runtime/mod.ts";
import { LEAVE_MS, type RecordStore } from "../../storage/mod.ts";
import type { Fact } from "../../streams.ts";
import type { ServerRestarts } from "../control/server_restarts.ts";
import { RepeatedFaults } from "../copies/faults.ts";
import { Peers } from "../copies/peers.ts";
import { awaitOutcome, majorityRequests } from "../copies/record_requests.ts";
import { replaceFile, type TreeParts } from "../members/edit_tree_file.ts";
import type { Recorder } from "../recorder/event_log.ts";
import type { DatabaseStatus } from "../../node/view.ts";
import { Packages } from "../../host/linux/footprint/packages.ts";
import type { InspectorProcess } from "../requirements/inspector_process.ts";
import { openRequirementRecords, type RequirementRecords } from "../requirements/records.ts";
import { DatabaseAgent } from "./agent.ts";
import { DatabaseInspector } from "./inspector.ts";
import { DatabaseKeeper } from "./keeper.ts";
import { MariaDb } from "./mariadb/server.ts";
import type { DatabaseParts, LocalDatabase } from "./parts.ts";
import { PostgreSql } from "./postgresql/server.ts";
import { Questions } from "./questions.ts";
import { Redis } from "./redis/server.ts";
import type { DatabaseServer } from "./server.ts";
import { SharedConfig } from "./shared_config.ts";
import { databaseStatus } from "./status.ts";
import { findEnvironment } from "./unit/environment.ts";
import { canUseUnits } from "./unit/server_unit.ts";
import { StandIns } from "./unit/stand_ins.ts";

/** How often a keeper gets the chance to work when no query or change of its record wakes it. */
const TICK_MS = 200;
const LEAVE_LOOK_MS = 20;
const CLOSE_MS = 1000;
/** How often the stand-ins are checked while the databases stay the same. */
const GUARD_MS: Millis = 10_000;
/** A keeper that takes longer for its last step is making a copy, or hangs. */
const RELEASE_MS: Millis = 120_000;

export interface DatabasesParts extends TreeParts {
  readonly settings: Pick<Settings, "run">;
  readonly places: AgentPlaces;
  readonly recorder: Pick<Recorder, "write">;
  readonly inspect: InspectorProcess["call"];
}

interface Kept {
  readonly keeper: DatabaseKeeper;
  readonly inspector: DatabaseInspector;
  readonly questions: Questions;
  /**
   * The local server and OCF agent, with the serialized resource definition that they were built
   * from; null if no resource is defined for the database.
   */
  local: { readonly text: string; readonly database: LocalDatabase } | null;
}

export class ReplicatedDatabases {
  readonly store: RecordStore<ReplicatedDatabase>;
  readonly #parts: DatabasesParts;
  readonly #folder: string;
  readonly #kept = new Map<string, Kept>();
  /** One for each keeper or stand-in of a removed database that may still be there. */
  readonly #releases = new Set<{ readonly until: number }>();
  readonly #packages = new Packages();
  readonly #requirements: RequirementRecords;
  readonly #peers: Peers;
  readonly #faults: RepeatedFaults;
  /** The most recently read resource definitions, with the versions of their files. */
  #defined: { readonly versions: string; readonly actions: ReadonlyMap<string, OcfAction> } = {
    versions: "",
    actions: new Map(),
  };
  #standIns = canUseUnits() ? new StandIns() : null;
  #guarded = { databases: "", until: -Infinity };
  #isLeaving = false;
  #timer: ReturnType<typeof setInterval> | undefined;

  constructor(parts: DatabasesParts) {
    this.#parts = parts;
    this.store = openDatabaseRecords(parts.runtime, majorityRequests(parts));
    this.#folder = `${parts.settings.run}/databases`;
    this.#requirements = openRequirementRecords(parts);
    this.#peers = new Peers(parts);
    this.#faults = new RepeatedFaults(parts.recorder, "databases");
  }

  /** Called for every fact (notification) that the node's runtime emits. */
  onFact(fact: Fact): void {
    this.#peers.onFact(fact);
    this.store.onFact(fact);
    if (fact.fact !== "config.applied") return;
    if (touches(fact, REQUIREMENTS_FOLDER)) this.#kept.forEach(({ inspector }) => inspector.wake());
    if (!touches(fact, DATABASES_FOLDER)) return;
    const changed = fact.whole
      ? this.#parts.runtime.node.config.list(DATABASES_FOLDER) ?? []
      : fact.changes;
    for (const name of new Set(changed.flatMap(({ path }) => databaseAt(path) ?? []))) {
      this.#follow(name);
      // The keeper may change the record, which must wait until the runtime has finished its step.
      queueMicrotask(() => this.#work(name));
    }
    this.#guardUnits();
  }

  /** Answers the resource driver, whose words are an event and the name of a database. */
  ask([word, name = ""]: readonly string[], limitMs: Millis): Promise<number | null> {
    const event = DATABASE_EVENTS.find((each) => each === word);
    const kept = this.#kept.get(name);
    if (word === DATABASE_MONITOR && kept !== undefined) return this.#monitor(name, kept, limitMs);
    if (event === undefined || kept === undefined) {
      const { database, version } = this.#read(name);
      const isElsewhere = database === null ? version === 0 : !this.#isOwn(database);
      return Promise.resolve(isElsewhere ? DATABASE_ANSWERS.noInstance : DATABASE_ANSWERS.failed);
    }
    const answer = kept.questions.ask(event, limitMs);
    this.#work(name);
    return answer;
  }

  async #monitor(name: string, kept: Kept, limitMs: Millis): Promise<number> {
    const local = this.#local(name, kept);
    if (local === null) return DATABASE_ANSWERS.failed;
    return await kept.keeper.monitor.check(local, limitMs);
  }

  /** Returns this host's instance of a database; null if it has none. */
  instanceOf(name: string): { local: LocalDatabase; restarts: ServerRestarts } | null {
    const kept = this.#kept.get(name);
    const local = kept && this.#local(name, kept);
    return kept && local ? { local, restarts: kept.keeper.restarts } : null;
  }

  /** True while the keeper of a removed database may still start or kill its server. */
  get isReleasing(): boolean {
    return this.#releases.values().some(({ until }) => performance.now() < until);
  }

  /** Returns this node's view of the cluster's databases. */
  status(): readonly DatabaseStatus[] {
    const entries = this.#parts.runtime.node.config.list(DATABASES_FOLDER) ?? [];
    return entries.flatMap(({ path }) => {
      const name = databaseAt(path);
      const database = name === null ? null : this.#read(name).database;
      if (name === null || database === null) return [];

      const shown = this.#peers.lacksOwner(database) ? distrustOtherInstances(database) : database;
      const status = databaseStatus(
        name,
        shown,
        this.#requirements.read(databaseResource(name)),
      );
      const { role, waitsFor } = this.#kept.get(name)?.keeper.monitor.instance ?? {};
      const waits = role === "writer" && waitsFor?.some((node) => !this.#peers.isAlive(node));
      return [waits ? { ...status, waits } : status];
    });
  }

  /** Has the writers release this host's followers, while this node still votes. Never rejects. */
  async leave(): Promise<void> {
    const { config, ha } = this.#parts.runtime.node;
    this.#isLeaving = true;
    let awaited = [...this.#kept];
    for (const [name, { keeper }] of awaited) {
      keeper.leave();
      this.#work(name);
    }
    for (const end = performance.now() + LEAVE_MS; performance.now() < end;) {
      awaited = awaited.filter(([name, { keeper }]) => {
        const wanted = ha.definitionOf(databaseResource(name))?.wanted;
        return (wanted === "started" || wanted === "ignored") && keeper.isAwaited;
      });
      if (awaited.length === 0 || !config.view().quorate) return;
      await pause(LEAVE_LOOK_MS);
    }
    const text = `the writer has not confirmed that it goes on without ${this.#self}`;
    for (const [name] of awaited) this.#say(name, text, null);
  }

  /** Stops the service. The instances keep running, and so does any long-running agent. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    const work = [...this.#kept.values()].map(({ keeper }) => keeper.close());
    // The next daemon may be of a version that could not remove the stand-ins.
    if (!this.#isLeaving && this.#standIns) work.push(this.#standIns.keep([]).catch(() => {}));
    this.#standIns = null;
    if (work.length > 0) await Promise.race([Promise.all(work), pause(CLOSE_MS)]);
  }

  /** Starts or stops managing a database on this host, according to the database's record. */
  #follow(name: string): void {
    const { database, version } = this.#read(name);
    const isHere = database !== null && this.#isOwn(database);
    // Keep managing the database if its record exists but cannot be parsed.
    if (isHere === this.#kept.has(name) || (database === null && version > 0)) return;
    if (!isHere) {
      this.#releaseAfter(this.#kept.get(name)?.keeper.close());
      this.#kept.delete(name);
      return;
    }
    const questions = new Questions();
    const keeper = new DatabaseKeeper(this.#partsOf(name, questions));
    const inspector = new DatabaseInspector({
      name,
      node: this.#self,
      packages: this.#packages,
      inspect: this.#parts.inspect,
      findSource: () => {
        const { writer, checks = {} } = this.#read(name).database ?? {};
        return [writer, ...Object.keys(checks)].find((node) => node && node !== this.#self) ?? "";
      },
      instance: () => keeper.monitor.instance,
      read: () => this.#requirements.read(databaseResource(name)),
      update: (edit) =>
        this.#requirements.update(databaseResource(name), {
          edit,
          isWanted: () => this.#kept.has(name),
          reason: `database ${name}: ${this.#self} has inspected its instance`,
        }),
    });
    this.#kept.set(name, { keeper, inspector, questions, local: null });
    inMemory(this.#folder, (path) => Deno.mkdirSync(path, { recursive: true, mode: 0o700 }));
    this.#timer ??= setInterval(() => {
      this.#kept.forEach((_, each) => this.#work(each));
      this.store.tendSoon();
      this.#requirements.flush().catch((error) => this.#faults.report(error));
      this.#guardUnits();
    }, TICK_MS);
  }

  /** Holds this host's tasks back until `work` has ended, because they may need the server's unit. */
  #releaseAfter(work: Promise<void> | undefined): void {
    const release = { until: performance.now() + RELEASE_MS };
    this.#releases.add(release);
    Promise.resolve(work).catch((error) => this.#faults.report(error))
      .finally(() => this.#releases.delete(release));
  }

  /** Gives stand-ins to the units of the databases that this host keeps, and to no others. */
  #guardUnits(): void {
    if (this.#standIns === null) return;
    const wanted = [...this.#kept.keys()].sort().flatMap((name) => {
      const unit = findPackageUnit(this.#actions().get(name)?.parameters ?? {});
      return unit === null ? [] : [{ name, unit }];
    });
    const databases = JSON.stringify(wanted);
    const isChanged = databases !== this.#guarded.databases;
    if (!isChanged && performance.now() < this.#guarded.until) return;

    this.#guarded = { databases, until: performance.now() + GUARD_MS };
    const work = this.#standIns.keep(wanted).catch((error) => this.#faults.report(error));
    if (isChanged) this.#releaseAfter(work);
  }

  #isOwn(database: ReplicatedDatabase): boolean {
    return this.#self in database.checks && !notesOf(database, this.#self).isUnmanaged;
  }

  #work(name: string): void {
    const kept = this.#kept.get(name);
    if (kept === undefined) return;
    // A frozen server answers nothing, which is no fault of its instance.
    if (this.#parts.runtime.node.ha.pause.members.some((id) => id === `ocf:${name}`)) {
      return kept.keeper.onPaused();
    }
    const local = this.#local(name, kept);
    kept.keeper.work(local).catch((error) => this.#faults.report(error));
    if (local !== null) kept.inspector.tend(local).catch((error) => this.#faults.report(error));
  }

  /** Returns the server and agent of this host's instance; null if its resource is not defined. */
  #local(name: string, kept: Kept): LocalDatabase | null {
    const action = this.#actions().get(name);
    const engine = action === undefined ? null : engineOf(action);
    if (action === undefined || engine === null) return kept.local = null;
    const text = JSON.stringify(action);
    if (kept.local?.text === text) return kept.local.database;
    const agent = new DatabaseAgent({
      ...{ id: databaseResource(name), action, engine, node: this.#self },
      ...{ places: this.#parts.places, log: `${this.#folder}/${name}.log` },
    });
    const server = this.#serverOf(name, agent);
    const database = { server, agent, config: this.#configOf(name, { server, agent }) };
    kept.local = { text, database };
    return database;
  }

  #configOf(name: string, { server, agent }: LocalDatabase): SharedConfig | undefined {
    const { shared_config: folder } = agent.parts.action.parameters;
    if (!folder) return undefined;
    const { runtime, member } = this.#parts;
    const path = sharedConfigPath(name);
    const reason = `database ${name}: "${folder}" as it is on ${this.#self}`;
    return new SharedConfig({
      folder,
      backups: `${CONFIG_BACKUPS}/${name}`,
      server,
      agent,
      environment: findEnvironment(agent),
      version: () => member.entry(path)?.version ?? 0,
      read: () => runtime.node.config.read(path),
      write: (bytes, version) => replaceFile(this.#parts, path, { bytes, version, reason }),
      say: (text, code) => this.#say(name, text, code),
    });
  }

  #say(name: string, text: string, code: string | null): void {
    const { recorder } = this.#parts;
    recorder.write({ stream: "storage", text: `database ${name}: ${text}`, routine: false, code });
  }

  #serverOf(name: string, agent: DatabaseAgent): DatabaseServer {
    switch (agent.parts.engine) {
      case "mariadb":
        return new MariaDb(agent, (node) => this.#addressOf(name, node));
      case "postgresql":
        return new PostgreSql(agent, () => this.#othersOf(name));
      case "redis":
        return new Redis(agent, {
          nodeAt: (address) => this.#nodeAt(name, address),
          clusterKey: () => this.#parts.runtime.node.join.keys.clusterKey,
        });
    }
  }

  #actions(): ReadonlyMap<string, OcfAction> {
    const { runtime: { node: { config } }, member } = this.#parts;
    const paths = [RESOURCES_FILE, recordOf(RESOURCES_FILE)] as const;
    const versions = paths.map((path) => member.entry(path)?.version ?? 0).join();
    if (versions === this.#defined.versions) return this.#defined.actions;
    const [file, record] = paths.map((path) => {
      const bytes = config.read(path);
      return bytes === null ? null : fileText(bytes);
    });
    const { resources } = readResources(file ?? "", record?.text ?? null);
    const actions = new Map(
      [...resources.values()].flatMap(({ id, action }) =>
        action.kind === "ocf" ? [[id.slice(id.indexOf(":") + 1), action] as const] : []
      ),
    );
    this.#defined = { versions, actions };
    return actions;
  }

  get #self(): string {
    const { spec, self } = this.#parts.runtime;
    return nameOf(spec, self);
  }

  #read(name: string) {
    const { record: database, version } = this.store.read(name);
    return { database, version };
  }

  #partsOf(name: string, questions: Questions): DatabaseParts {
    return {
      self: this.#self,
      read: () => {
        const { database, version } = this.#read(name);
        // A keeper may be in the middle of a step when it loses its instance.
        const isGone = database === null || notesOf(database, this.#self).isUnmanaged;
        return { database: isGone ? null : this.#withoutStaleNotes(database), version };
      },
      change: (next, version, reason) =>
        awaitOutcome((done) => this.store.change(name, { next, version, reason }, done)),
      barrier: async () => void await awaitOutcome((done) => this.store.barrier(name, done)),
      isAlive: (node) => this.#peers.isAlive(node),
      isSuspected: (node) => isSuspected(this.#parts.runtime, node),
      addressOf: (node) => this.#addressOf(name, node),
      isLeftAlone: () => this.#isLeftAlone(),
      questions: () => questions.open,
      answer: (question, status) => questions.answer(question, status),
      say: (text, code) => this.#say(name, text, code),
    };
  }

  /** A node that has gone back to version 0.1.0 no longer keeps its notes true. */
  #withoutStaleNotes(database: ReplicatedDatabase): ReplicatedDatabase {
    const { node, spec } = this.#parts.runtime;
    const old = node.heartbeat.view().peers
      .filter(({ build }) => build?.version === SECOND_RELEASE.version)
      .map((peer) => nameOf(spec, peer.node));
    if (old.length === 0 || database.instances === undefined) return database;
    const kept = Object.entries(database.instances).filter(([name]) => !old.includes(name));
    return { ...database, instances: Object.fromEntries(kept) };
  }

  #isLeftAlone(): boolean {
    const { node, self } = this.#parts.runtime;
    const { mode, nodes } = node.ha.view();
    return mode !== "armed" || nodes.some((each) => each.node === self && each.maintenance);
  }

  /** The addresses of the other nodes that have an instance of a database. */
  #othersOf(name: string): readonly string[] {
    const nodes = Object.keys(this.#read(name).database?.checks ?? {});
    return nodes.filter((node) => node !== this.#self).map((node) => this.#addressOf(name, node));
  }

  #addressOf(name: string, node: string): string {
    return this.#addressesOf(name, node)[0] ?? node;
  }

  /** The addresses of a member, starting with the one at which a database replicates. */
  #addressesOf(database: string, node: string): readonly string[] {
    const member = this.#parts.runtime.spec.members.find(({ name }) => name === node);
    const all = member === undefined ? [] : [member.peer, ...member.links];
    const hosts = all.flatMap((address) => parseAddress(address)?.hostname ?? []);
    const chosen = this.#read(database).database?.addresses?.[node];
    return typeof chosen === "string" ? [chosen, ...hosts] : hosts;
  }

  #nodeAt(database: string, address: string): string | null {
    const { members } = this.#parts.runtime.spec;
    return members.find(({ name }) => this.#addressesOf(database, name).includes(address))?.name ??
      null;
  }
}
