/**
 * Keeps inspecting this host's instance of a database. The writer records what the database needs
 * besides its replicated data, and every node records what it lacks of that.
 *
 * @module
 */
import { databaseResource } from "../../base/cluster/replicated_database.ts";
import {
  identifyRequirement,
  needAccount,
  needPackage,
  needSetting,
  type Shortfall,
} from "../../base/requirements/compare.ts";
import {
  type HostFinding,
  isFinding,
  type RequirementsRecord,
} from "../../base/requirements/record.ts";
import { RUNS_REPLACED_CODE, runsReplacedCode } from "../../base/requirements/replaced_code.ts";
import type { Requirement } from "../../base/requirements/requirement.ts";
import type { Millis } from "../../base/time.ts";
import type { Packages } from "../../host/linux/footprint/packages.ts";
import { offThread } from "../../host/linux/fs/off_thread.ts";
import { serverProcess } from "../control/server_restarts.ts";
import type { InspectorProcess } from "../requirements/inspector_process.ts";
import { isPublicAddress, LINK_REMEDY } from "../../base/cluster/own_network.ts";
import { type LocalDatabase, reasonOf } from "./parts.ts";
import type { Instance } from "./server.ts";
import { findDropIns, runsOutsideUnit } from "./unit/server_unit.ts";

const INSPECT_MS: Millis = 10_000;
/** After slow queries, the next inspection waits this many times as long, up to the maximum. */
const REST = { factor: 5, msMax: 300_000 } as const;
/** After this time without a result, the last one no longer vouches for the database. */
const OVERDUE_MS: Millis = 180_000;
/** A single failure says nothing, because the server may just be stopping. */
const FAILURES_TOLD = 3;
/** What the kernel appends to the path of a program whose file has been replaced. */
const DELETED = / \(deleted\)$/;

export interface InspectorParts {
  readonly name: string;
  readonly node: string;
  readonly packages: Packages;
  readonly inspect: InspectorProcess["call"];
  /** Returns the node to take a missing file from: the writer, or any other if this one writes. */
  readonly findSource: () => string;
  /** What the keeper last saw of the server. */
  readonly instance: () => Instance | null;
  readonly read: () => RequirementsRecord;
  /** Commits nothing if `edit` changes nothing. */
  readonly update: (edit: (record: RequirementsRecord) => RequirementsRecord) => Promise<void>;
}

export class DatabaseInspector {
  readonly #parts: InspectorParts;
  #isBusy = false;
  #dueAt = -Infinity;
  #overdueAt = Infinity;
  #inspected = "";
  #failures = 0;
  #queryMs = 0;

  constructor(parts: InspectorParts) {
    this.#parts = parts;
  }

  /** Makes an inspection due, because the record has changed. */
  wake(): void {
    if (this.#parts.instance()?.role !== "writer") this.#inspected = "";
  }

  /** Inspects the instance if that is due. Must be called frequently. */
  async tend(local: LocalDatabase): Promise<void> {
    const { instance } = this.#parts;
    const [began, state] = [performance.now(), this.#describeState()];
    const isNews = state !== null && state !== this.#inspected;
    if (this.#isBusy && began > this.#overdueAt) {
      this.#overdueAt = began + INSPECT_MS;
      return await this.#store(this.#doubt("is overdue"));
    }
    if (this.#isBusy || (began < this.#dueAt && !isNews)) return;
    [this.#isBusy, this.#inspected] = [true, state ?? ""];
    this.#overdueAt = began + OVERDUE_MS;
    try {
      const inspection = state === null
        ? this.#inspectHost()
        : this.#inspect(local, instance()?.role === "writer");
      const result = await inspection.catch((error) =>
        ++this.#failures < FAILURES_TOLD ? null : this.#doubt(`fails: ${reasonOf(error, local)}`)
      );
      if (result !== null && state === this.#describeState()) await this.#store(result);
    } finally {
      const restMs = state === null ? 0 : Math.min(REST.msMax, REST.factor * this.#queryMs);
      this.#dueAt = performance.now() + Math.max(INSPECT_MS, restMs);
      this.#isBusy = false;
    }
  }

  #store({ requirements, findings }: Inspection): Promise<void> {
    return this.#parts.update((record) => ({
      ...record,
      requirements: requirements ?? record.requirements,
      hosts: { ...record.hosts, [this.#parts.node]: findings },
    }));
  }

  /** Null while the server is down, starts or changes its role, when queries would only slow it. */
  #describeState(): string | null {
    const { role, run, isFollowing, waitsFor } = this.#parts.instance() ?? {};
    return isFollowing || (role === "writer" && waitsFor) ? `${role} ${run}` : null;
  }

  async #inspect(local: LocalDatabase, isWriter: boolean): Promise<Inspection> {
    const began = performance.now();
    const seen = await local.server.inspect?.(isWriter ? "writer" : "follower")
      .finally(() => this.#queryMs = performance.now() - began) ?? [];
    const program = await this.#inspectProgram(local);
    // A follower searches too, because that notes the checksums of the versions that it has had.
    const skipped = await local.config?.reportSkippedUpdates?.(isWriter) ?? [];
    const needs = [...program.requirements, ...seen, ...this.#inspectLink(), ...skipped];
    const result = isWriter ? await this.#describe(needs, local) : {
      findings: [...seen.filter(isFinding), ...await this.#check(this.#parts.read().requirements)],
    };
    this.#failures = 0;
    return { ...result, findings: [...program.findings, ...result.findings] };
  }

  async #describe(all: readonly Requirement[], { agent }: LocalDatabase): Promise<Inspection> {
    const { inspect, read } = this.#parts;
    const { shared_config: shared, pgport, replication_port, port } = agent.parts.action.parameters;
    const needs = all.filter((need) => !isFinding(need));
    const firewall = needSetting("firewall", `tcp/${pgport ?? replication_port ?? port ?? 0}`);
    const usage = shared ? { needs: [...needs, firewall], shared } : { needs, mayDiffer: true };
    const described = await inspect("describe", usage);

    // The server may name a file that it can do without. It counts once a writer has had it.
    const lost = new Set(needs.map(identifyRequirement))
      .difference(new Set(described.map(identifyRequirement)));
    const lacks = await this.#compare(
      read().requirements.filter((need) => lost.has(identifyRequirement(need))),
    );
    const kept = lacks.map(({ requirement }) => requirement);
    return {
      requirements: [...all.filter(isFinding), ...described, ...kept],
      findings: lacks.map((each) => reportShortfall(each, this.#parts.node)),
    };
  }

  /** The packages are compared apart, because a missing one would excuse all else. */
  async #check(all: readonly Requirement[]): Promise<readonly HostFinding[]> {
    const packages = await this.#compare(all.filter(({ kind }) => kind === "package"));
    const others = await this.#compare(all.filter(({ kind }) => kind !== "package"));
    return [...packages, ...others].map((each) => reportShortfall(each, this.#parts.node));
  }

  async #compare(needs: readonly Requirement[]): Promise<readonly Shortfall[]> {
    const { inspect, findSource } = this.#parts;
    return needs.length === 0 ? [] : await inspect("check", needs, findSource());
  }

  #inspectLink(): readonly Requirement[] {
    const { name, instance } = this.#parts;
    const exposed = instance()?.connections?.filter(({ address }) => isPublicAddress(address)) ??
      [];
    if (exposed.length === 0) return [];
    const [key, how] = exposed.every(({ isEncrypted }) => isEncrypted)
      ? ["link:tls", "with TLS, but pentad does not insist on that"]
      : ["link:unencrypted", "unencrypted"];
    const ends = exposed.map(({ address }) => address).join(", ");
    const what = `its data crosses a public network (${ends}) ${how}`;
    return [{ kind: "note", key, what, remedy: `${LINK_REMEDY} ${name}` }];
  }

  /**
   * What the host lacks may be the very reason why its server does not run. Contents are left out,
   * because this may be the writer, whose new file must not be called the wrong one.
   */
  async #inspectHost(): Promise<Inspection> {
    const needs = this.#parts.read().requirements.flatMap((need): Requirement[] => {
      if (need.kind === "file") return [{ kind: "file", path: need.path, usedBy: need.usedBy }];
      return need.kind === "locale" || need.kind === "package" ? [need] : [];
    });
    return { findings: await this.#check(needs) };
  }

  async #inspectProgram({ agent, config }: LocalDatabase): Promise<Required<Inspection>> {
    const { name, node, packages } = this.#parts;
    const found = await serverProcess(agent);
    if (found === null) throw new Error("Its server has stopped");
    // In a container, even root may be denied this link.
    const program = await offThread(`/proc/${found.pid}/exe`, Deno.readLink).catch(() => "");
    const owner = program && await packages.findOwner(program.replace(DELETED, ""));
    const requirements = (await findDropIns(name))
      .map((path): Requirement => ({ kind: "file", path, usedBy: "the server's unit" }));
    if (owner) requirements.push(needPackage(owner));
    const status = await offThread(`/proc/${found.pid}/status`, Deno.readTextFile).catch(() => "");
    const user = /^Uid:\t(\d+)/m.exec(status)?.[1];
    // Replication carries no owners, so the ID may differ.
    if (user && config !== undefined) requirements.push(needAccount("user", user, ""));
    const maps = await offThread(`/proc/${found.pid}/maps`, Deno.readTextFile).catch(() => "");
    const isStale = DELETED.test(program) || runsReplacedCode(maps);
    const why = isStale
      ? RUNS_REPLACED_CODE
      : config !== undefined && await runsOutsideUnit(name, found.pid)
      ? "runs without the limits and the sandbox of its package's unit"
      : null;
    if (why === null) return { requirements, findings: [] };
    const what = `the server on ${node} ${why}`;
    const remedy = `run ${isStale ? "pentad update, or " : ""}pentad ha restart ${
      databaseResource(name)
    }`;
    return { requirements, findings: [{ kind: "advice", key: "restart", what, remedy }] };
  }

  #doubt(state: string): Inspection {
    const { node, read } = this.#parts;
    const others = (read().hosts[node] ?? []).filter(({ kind }) => kind !== "doubt");
    const what = `the inspection of the server on ${node} ${state}`;
    const remedy = `fix the problem on ${node}; pentad retries automatically`;
    return { findings: [...others, { kind: "doubt", key: "inspection", what, remedy }] };
  }
}

interface Inspection {
  /** Only the writer knows them. */
  readonly requirements?: readonly Requirement[];
  readonly findings: readonly HostFinding[];
}

function reportShortfall(shortfall: Shortfall, node: string): HostFinding {
  const { key, what, remedy, requirement: need, isMinor } = shortfall;
  return {
    // A version with which the standby cannot keep up shows as a fault of its copy.
    kind: isMinor || need.kind === "package" ? "advice" : "lack",
    key: need.kind === "file" ? `file:${key}` : key,
    what: `on ${node}, ${what}${"usedBy" in need ? ` (${need.usedBy} needs it)` : ""}`,
    remedy: `on ${node}, ${remedy}`,
  };
}
