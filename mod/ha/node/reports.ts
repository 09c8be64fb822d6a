/**
 * What nodes report about themselves. This node sends reports to the HA core of every member, and
 * its vitals (load, memory use and the like) with its heartbeats. It also keeps the newest reports
 * of the other members.
 *
 * @module
 */
import { equalBytes } from "../../base/codec/bytes.ts";
import { isResourceId, type NodeId } from "../../base/id.ts";
import { SOLE_COPY_WEIGHT } from "../../base/cluster/vitals.ts";
import type { MemberHealth, Vitals } from "../../streams.ts";
import type { HostSample } from "../../host/ports.ts";
import type { Agent } from "./agent.ts";
import type { Arming } from "./watchdog.ts";
import type { Restart } from "./restart.ts";
import type { Departure } from "./shutdown.ts";
import type { HaContext } from "../context.ts";
import type { HaFiles } from "../files/ha_files.ts";
import type { Guard } from "./lease.ts";
import { decodeNews, encodeNews, type MigrationNews } from "../migration_wire.ts";
import type { StandingRecord } from "../ownership/standing_record.ts";
import type { SoleOwner } from "../sole_owner/sole_owner.ts";
import { locksOf, RESOURCES_MAX } from "../files/resources.ts";
import { isProblemCode, type ProblemCode, PROBLEMS } from "../../base/problem/problem.ts";
import { reason } from "../../base/reason.ts";
import { decodeFailure, decodeReport, encodeReport, type Failure, type Report } from "../wire.ts";

/** The parts of the HA core whose state is reported. */
export interface StatusReportParts {
  readonly files: HaFiles;
  readonly lease: Guard;
  readonly arming: Arming;
  readonly agent: Agent;
  readonly standing: StandingRecord;
  readonly departure: Departure;
  readonly restart: Restart;
  readonly soleOwner: SoleOwner;
  readonly health: (node: NodeId) => MemberHealth | null;
}

/** Sends this node's reports and keeps the newest ones of the others. */
export class StatusReports {
  readonly #context: HaContext;
  readonly #parts: StatusReportParts;
  readonly #reports = new Map<NodeId, Report>();
  /** The frames that contained those reports. */
  readonly #frames = new Map<NodeId, Uint8Array>();
  /** The frames that contained the newest reports about live migrations. */
  readonly #newsFrames = new Map<NodeId, Uint8Array>();
  readonly #news = new Map<NodeId, MigrationNews>();
  readonly #failures = new Map<
    NodeId,
    { readonly boot: string; readonly code: ProblemCode }
  >();
  /** Nodes that were online earlier but no longer are. */
  readonly #lost = new Set<NodeId>();
  /** Nodes that have reported nothing since they were last online. */
  readonly #outdated = new Set<NodeId>();
  /** True if another node is back online and might have missed this node's last report. */
  #isOwed = false;
  #vitals: Vitals | null = null;
  #said = "";
  #newsSaid = "";
  /** True once the node is shutting down and nothing runs here any more. */
  leaving = false;

  constructor(context: HaContext, parts: StatusReportParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** This node's vitals (load, memory use and the like), as last published. */
  get vitals(): Vitals | null {
    return this.#vitals;
  }

  /**
   * Called with a frame from another node. Returns the report that it contains; null if it contains
   * something else.
   */
  onFrame(from: NodeId, bytes: Uint8Array): Report | null {
    if (isSame(this.#frames.get(from), bytes)) {
      this.#outdated.delete(from);
      return this.#reports.get(from) ?? null;
    }
    const failure = decodeFailure(bytes);
    if (failure !== null) return this.#onFailure(from, failure), null;
    const news = decodeNews(bytes);
    if (news !== null) {
      this.#news.set(from, news);
      this.#newsFrames.set(from, bytes.slice());
    }
    const report = news === null ? decodeReport(bytes) : null;
    if (report === null) return null;
    this.#reports.set(from, report);
    this.#frames.set(from, bytes.slice());
    this.#outdated.delete(from);
    return report;
  }

  /** True if a frame only repeats the report that is in force for its sender. */
  repeats(from: NodeId, bytes: Uint8Array): boolean {
    if (this.#outdated.has(from)) return false;
    return isSame(this.#frames.get(from), bytes) || isSame(this.#newsFrames.get(from), bytes);
  }

  #onFailure(from: NodeId, { boot, code }: Failure): void {
    if (!isProblemCode(code)) return;
    const isNews = this.#failures.get(from)?.boot !== boot;
    this.#failures.set(from, { boot, code });
    if (!isNews) return;
    const node = this.#context.name(from);
    const because = reason("ha.node-failed", { node, why: PROBLEMS[code].title });
    this.#context.say(`${node} has failed`, because);
  }

  /**
   * Called when a node is online in incarnation `boot`. Forgets any failure that an earlier
   * incarnation reported.
   */
  onHeard(node: NodeId, boot: string): void {
    if (this.#lost.delete(node)) this.#isOwed = true;
    if (this.#failures.get(node)?.boot !== boot) this.#failures.delete(node);
  }

  /** Called when a node is no longer online. */
  onLost(node: NodeId): void {
    if (!this.#reports.has(node)) return;
    this.#lost.add(node);
    this.#outdated.add(node);
  }

  /** Nodes that reported a failure and have not come back since. */
  failures(): readonly { readonly node: NodeId; readonly code: ProblemCode }[] {
    return [...this.#failures].map(([node, { code }]) => ({ node, code }));
  }

  /**
   * Returns this node's final report, for use after the node has failed and stopped all resources;
   * null if the node failed before it knew which resources were running on it. The report is like
   * that of a node that has shut down, because this incarnation starts nothing again.
   */
  last(): Uint8Array | null {
    if (!this.#parts.agent.ready) return null;
    this.leaving = true;
    const record = this.#parts.standing.reported;
    const { version: _version, ...report } = this.#own();
    return encodeReport({ ...report, services: record === null ? [] : [record] });
  }

  /** Returns what an online node has reported about live migrations in its current incarnation. */
  news(node: NodeId): MigrationNews | null {
    const { self, boot } = this.#context;
    if (node === self) return { version: 2, boot, ...this.#parts.agent.migrations() };
    return this.#ofNow(node, this.#news.get(node));
  }

  /**
   * Returns the newest report of an online node, from its current incarnation. This node's own
   * report is built on demand.
   */
  present(node: NodeId): Report | null {
    if (node === this.#context.self) return this.#mayReport ? this.#own() : null;
    return this.#ofNow(node, this.#reports.get(node));
  }

  /**
   * Returns the newest report of an online node. After a node comes back, returns null until it has
   * reported again: while it was cut off, its lease may have expired, killing everything that ran
   * there.
   */
  recent(node: NodeId): Report | null {
    return this.#outdated.has(node) ? null : this.present(node);
  }

  /**
   * Returns `said`, a message from `node`, if that node is online and sent it in its current
   * incarnation; otherwise null.
   */
  #ofNow<T extends { readonly boot: string }>(node: NodeId, said: T | undefined): T | null {
    const known = this.#parts.health(node);
    return known?.state === "online" && said?.boot === known.boot ? said : null;
  }

  /**
   * A resource that was adopted while the watchdog was stopped is reported only once it runs: the
   * manager relies on the watchdog for whatever an armed node reports.
   */
  get #mayReport(): boolean {
    const { agent, arming } = this.#parts;
    return agent.ready && (!arming.isStopped || agent.empty);
  }

  /** Sends this node's report to all members if it has changed, or if `anyway` is true. */
  report(anyway: boolean): void {
    if (!this.#mayReport) return;
    // Send the migration report before the status report: a node that learns that a virtual machine
    // is no longer here must already know whether it was migrated.
    this.#reportNews(anyway);
    const { version: _version, ...report } = this.#own();
    const { status, departure, watchdog, services } = report;
    const states = services.map((each) => `${each.id}=${each.state}`).join();
    const record = this.#parts.standing.reported?.why;
    const text = `${status} ${departure} ${watchdog} ${record} ${states}`;
    const changed = text !== this.#said;
    if (!anyway && !changed && !this.#isOwed) return;
    this.#isOwed = false;
    this.#said = text;
    this.#toAll(encodeReport(report));
    if (changed) this.tellVitals();
  }

  /**
   * Reports this node's virtual machines and live migrations. If there are none, the empty report
   * is sent only once.
   */
  #reportNews(anyway: boolean): void {
    const news = this.#parts.agent.migrations();
    // The manager learns from this frame whether the node transfers its guests, or no longer does.
    const entry = this.#parts.files.status.nodes.get(this.#context.self);
    const isNeeded = news.postponed !== undefined || entry?.transfersGuests === true;
    const empty = !isNeeded && Object.values(news).every(({ length }) => length === 0);
    const text = empty ? "" : JSON.stringify(news);
    if (text === this.#newsSaid && (empty || !anyway)) return;
    this.#newsSaid = text;
    this.#toAll(encodeNews({ boot: this.#context.boot, ...news }));
  }

  #toAll(bytes: Uint8Array): void {
    for (const { id } of this.#context.spec.members) {
      if (id !== this.#context.self) this.#context.do({ kind: "frame", to: id, bytes });
    }
  }

  /** Called when the tree has changed. A link that broke replication may be about to fail too. */
  onApplied(): void {
    const hadSoleCopy = (this.#vitals?.diskLocks ?? 0) >= SOLE_COPY_WEIGHT;
    if (hadSoleCopy !== this.#hasSoleCopy()) this.tellVitals();
  }

  /** Data that an administrator has stopped is not worth the other node's services. */
  #hasSoleCopy(): boolean {
    const { records, definitions } = this.#parts.files;
    if (records.isEmpty) return false;
    return records.listSoleCopies(this.#context.name(this.#context.self)).some((id) => {
      const wanted = isResourceId(id) ? definitions.resources.get(id)?.wanted : undefined;
      return wanted !== "stopped" && wanted !== "disabled";
    });
  }

  /** Publishes this node's vitals, with the load if it was just measured. */
  tellVitals(load: Partial<HostSample> = {}): void {
    const { files, lease, arming, agent } = this.#parts;
    const { resources } = files.definitions;
    const busy = agent.busy();
    const locks = busy.reduce((sum, id) => sum + locksOf(resources.get(id)), 0);
    const before = this.#vitals;
    const margin = lease.held ? lease.until - this.#context.now : 0;
    const lowSpace = load.lowSpace ?? before?.lowSpace ?? false;
    this.#vitals = {
      load: load.load ?? before?.load ?? 0,
      memory: load.memory ?? before?.memory ?? 0,
      ioDelay: load.ioDelay ?? before?.ioDelay ?? 0,
      armed: arming.armed,
      guardMarginMs: Math.max(0, Math.round(margin)),
      diskLocks: locks +
        (this.#hasSoleCopy() ? SOLE_COPY_WEIGHT : 0),
      resources: busy.length,
      ...(lowSpace && { lowSpace }),
      ...(arming.isShort && { shortWatchdog: true }),
    };
    this.#context.tell({ fact: "ha.vitals", vitals: this.#vitals });
  }

  /**
   * Returns the load and the memory in use as text to append to a log line, for example
   * `, load=0.8, mem=42%`.
   */
  vitalsText(): string {
    if (this.#vitals === null) return "";
    const { load, memory } = this.#vitals;
    return `, load=${load.toFixed(1)}, mem=${Math.round(100 * memory)}%`;
  }

  #own(): Report {
    const { files, lease, arming, agent, departure, restart, standing } = this.#parts;
    const services = agent.services();
    const record = services.length < RESOURCES_MAX ? standing.reported : null;
    const isUnguarded = files.mode === "disarmed" || lease.suspended || restart.isPending ||
      this.#parts.soleOwner.needsMark;
    return {
      version: 1,
      boot: this.#context.boot,
      status: files.statusVersion,
      departure: this.leaving ? "over" : departure.begun ? "begun" : "none",
      // Report `disarmed` until HA is armed again and this node has resumed its lease, so that the
      // other nodes do not rely on its watchdog before then. A restart keeps its mark in this way.
      watchdog: isUnguarded ? "disarmed" : arming.report,
      services: record === null ? services : [...services, record],
    };
  }
}

function isSame(known: Uint8Array | undefined, frame: Uint8Array): boolean {
  return known !== undefined && equalBytes(known, frame);
}
