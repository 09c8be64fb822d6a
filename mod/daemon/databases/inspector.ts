/**
 * Keeps inspecting this host's instance of a database. The writer records what the database needs
 * besides its replicated data, and every node records what it lacks of that.
 *
 * @module
 */
import { databaseResource } from "../../base/cluster/replicated_database.ts";
import {
  type HostFinding,
  isFinding,
  type RequirementsRecord,
} from "../../base/requirements/record.ts";
import { RUNS_REPLACED_CODE, runsReplacedCode } from "../../base/requirements/replaced_code.ts";
import type { Requirement } from "../../base/requirements/requirement.ts";
import type { Millis } from "../../base/time.ts";
import { offThread } from "../../host/linux/fs/off_thread.ts";
import { serverProcess } from "../control/server_restarts.ts";
import { type CheckedHost, checkRequirement } from "../requirements/host_check.ts";
import { isPublicAddress, LINK_REMEDY } from "../../base/cluster/own_network.ts";
import { type LocalDatabase, reasonOf } from "./parts.ts";
import type { Instance } from "./server.ts";
import { findDropIns, runsOutsideUnit } from "./unit/server_unit.ts";

const INSPECT_MS: Millis = 10_000;
/** After a slow inspection, the next one waits this many times as long, up to the maximum. */
const REST = { factor: 5, msMax: 300_000 } as const;
/** A single failure says nothing, because the server may just be stopping. */
const FAILURES_TOLD = 3;
/** What the kernel appends to the path of a program whose file has been replaced. */
const DELETED = / \(deleted\)$/;

export interface InspectorParts extends CheckedHost {
  readonly name: string;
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
  #inspected = "";
  #failures = 0;

  constructor(parts: InspectorParts) {
    this.#parts = parts;
  }

  /** Makes an inspection due, because the record has changed. */
  wake(): void {
    if (this.#parts.instance()?.role !== "writer") this.#inspected = "";
  }

  /** Inspects the instance if that is due. Must be called frequently. */
  async tend(local: LocalDatabase): Promise<void> {
    const { instance, node, update } = this.#parts;
    const [began, state] = [performance.now(), this.#describeState()];
    const isNews = state !== null && state !== this.#inspected;
    if (this.#isBusy || (began < this.#dueAt && !isNews)) return;
    [this.#isBusy, this.#inspected] = [true, state ?? ""];
    try {
      const inspection = state === null
        ? this.#inspectHost()
        : this.#inspect(local, instance()?.role === "writer");
      const result = await inspection.catch((error) => this.#doubt(reasonOf(error, local)));
      if (result === null || state !== this.#describeState()) return;
      await update((record) => ({
        ...record,
        requirements: result.requirements ?? record.requirements,
        hosts: { ...record.hosts, [node]: result.findings },
      }));
    } finally {
      const now = performance.now();
      this.#dueAt = now + Math.max(INSPECT_MS, Math.min(REST.msMax, REST.factor * (now - began)));
      this.#isBusy = false;
    }
  }

  /** Null while the server is down, starts or changes its role, when queries would only slow it. */
  #describeState(): string | null {
    const { role, run, isFollowing, waitsFor } = this.#parts.instance() ?? {};
    return isFollowing || (role === "writer" && waitsFor) ? `${role} ${run}` : null;
  }

  async #inspect(local: LocalDatabase, isWriter: boolean): Promise<Inspection> {
    const seen = await local.server.inspect?.(isWriter ? "writer" : "follower") ?? [];
    const program = await this.#inspectProgram(local);
    const known = this.#parts.read().requirements;
    const findings = [...program.findings, ...isWriter ? [] : seen.filter(isFinding)];
    const requirements: Requirement[] = [];
    for (
      const need of isWriter ? [...program.requirements, ...seen, ...this.#inspectLink()] : known
    ) {
      const lack = await checkRequirement(need, this.#parts);
      // The server may name a file that it can do without. It counts once a writer has had it.
      if (lack !== null && !known.some((each) => isSameNeed(each, need))) continue;
      requirements.push(need);
      if (lack !== null) findings.push(lack);
    }
    // A follower searches too, because that notes the checksums of the versions that it has had.
    requirements.push(...await local.config?.reportSkippedUpdates?.(isWriter) ?? []);
    this.#failures = 0;
    return isWriter ? { requirements, findings } : { findings };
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

  /** What the host lacks may be the very reason why its server does not run. */
  async #inspectHost(): Promise<Inspection> {
    const findings: HostFinding[] = [];
    for (const need of this.#parts.read().requirements) {
      const lack = await checkRequirement(need, this.#parts);
      if (lack !== null) findings.push(lack);
    }
    return { findings };
  }

  async #inspectProgram({ agent, config }: LocalDatabase): Promise<Required<Inspection>> {
    const { name, node, packages } = this.#parts;
    const found = await serverProcess(agent);
    if (found === null) throw new Error("Its server has stopped");
    // In a container, even root may be denied this link.
    const program = await offThread(`/proc/${found.pid}/exe`, Deno.readLink).catch(() => "");
    const owner = program && await packages.findOwner(program.replace(DELETED, ""));
    const version = owner && await packages.readVersion(owner);
    const requirements = (await findDropIns(name))
      .map((path): Requirement => ({ kind: "file", path, usedBy: "the server's unit" }));
    if (owner && version) requirements.push({ kind: "package", name: owner, version });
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

  #doubt(why: string): Inspection | null {
    if (++this.#failures < FAILURES_TOLD) return null;
    const { node, read } = this.#parts;
    const others = (read().hosts[node] ?? []).filter(({ kind }) => kind !== "doubt");
    const what = `the inspection of the server on ${node} fails: ${why}`;
    const remedy = `fix the problem on ${node}; pentad retries automatically`;
    return { findings: [...others, { kind: "doubt", key: "inspection", what, remedy }] };
  }
}

interface Inspection {
  /** Only the writer knows them. */
  readonly requirements?: readonly Requirement[];
  readonly findings: readonly HostFinding[];
}

function isSameNeed(one: Requirement, other: Requirement): boolean {
  const identify = (need: Requirement) =>
    "path" in need ? need.path : "name" in need ? need.name : need.key;
  return one.kind === other.kind && identify(one) === identify(other);
}
