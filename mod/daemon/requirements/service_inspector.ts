/**
 * Keeps inspecting one protected service. Where it runs, the node records what it needs. Every other
 * node that could run it records what it lacks of that.
 *
 * @module
 */
import { messageOf } from "../../base/problem/message_of.ts";
import { adviseProtect } from "../../base/requirements/classify.ts";
import type { Shortfall } from "../../base/requirements/compare.ts";
import type { DiskUsage, Outline } from "../../base/requirements/inspector_calls.ts";
import {
  type HostFinding,
  NO_FOOTPRINT,
  type RequirementsRecord,
} from "../../base/requirements/record.ts";
import type { Requirement } from "../../base/requirements/requirement.ts";
import type { Millis } from "../../base/time.ts";
import type { InspectorProcess } from "./inspector_process.ts";
import type { RecordEdit } from "./records.ts";

const INSPECT_MS: Millis = 20_000;
/** After a slow inspection, the next one waits this many times as long, up to the maximum. */
const REST = { factor: 10, msMax: 300_000 } as const;
/** A single failure says nothing: an unmount kills an inspector that is reading there. */
const FAILURES_TOLD = 2;
/** A server may need this many inspections to open its ports. */
const SILENT_ROUNDS_MAX = 2;

/** `changing`: some of the service's resources are on this node, but not all of them run. */
export type Role = "active" | "standby" | "changing";

export interface ServiceParts {
  readonly node: string;
  readonly process: Pick<InspectorProcess, "call">;
  readonly findRole: () => Role;
  readonly read: () => RequirementsRecord;
  readonly update: (edit: RecordEdit) => Promise<void>;
}

export class ServiceInspector {
  /** Null unless the service runs here. */
  disk: DiskUsage | null = null;
  readonly #parts: ServiceParts;
  #inspected = "";
  #dueAt = -Infinity;
  #failures = 0;
  #silentRounds = 0;
  #openPorts: readonly string[] | null = null;

  constructor(parts: ServiceParts) {
    this.#parts = parts;
  }

  /** Inspects if that is due. Must be called frequently. */
  async tend(outline: Outline): Promise<void> {
    const { findRole, read, update } = this.#parts;
    const [role, record, began] = [findRole(), read(), performance.now()];
    const [source] = record.footprint?.inspectors ?? [];
    if (role !== "active") [this.disk, this.#silentRounds] = [null, 0];
    const state = JSON.stringify([
      role,
      outline,
      role === "standby" && [source, record.requirements],
    ]);
    if (state === this.#inspected && began < this.#dueAt) return;
    this.#inspected = state;
    if (role === "changing" || (role === "standby" && source === undefined)) return;
    const inspection = role === "active"
      ? this.#survey(outline, record)
      : this.#check(outline, record);
    const edit = await inspection.catch((error) => this.#doubt(messageOf(error)));
    const restMs = Math.min(REST.msMax, REST.factor * (performance.now() - began));
    this.#dueAt = performance.now() + Math.max(INSPECT_MS, this.#failures > 0 ? 0 : restMs);
    if (findRole() === role) await update(edit);
  }

  async #survey(outline: Outline, known: RequirementsRecord): Promise<RecordEdit> {
    const { node, process } = this.#parts;
    // A process or a file may be gone for the moment, but its account is still needed.
    const needs = [
      ...outline.needs,
      ...known.requirements.filter(({ kind }) => kind === "account"),
    ];
    const survey = await process.call(
      "survey",
      { ...outline, needs },
      known.footprint ?? NO_FOOTPRINT,
    );
    const requirements = [
      ...survey.requirements.filter(({ kind }) => kind !== "port"),
      ...this.#judgePorts(survey.requirements, known),
    ];
    [this.disk, this.#failures] = [survey.disk, 0];
    return (record) => ({
      ...record,
      requirements,
      hosts: { ...record.hosts, [node]: [] },
      footprint: {
        ...survey.observed,
        inspectors: [...new Set([node, ...record.footprint?.inspectors ?? []])],
        candidates: survey.candidates.map(({ path }) => path),
        isolable: survey.isolable,
      },
    });
  }

  /** Its administrator may close a port at any time. But a server without any is of no use. */
  #judgePorts(now: readonly Requirement[], known: RequirementsRecord): readonly Requirement[] {
    const ports = known.requirements.filter((need) => need.kind === "port");
    const open = now.filter((need) => need.kind === "port");
    const isSilent = ports.length > 0 && open.length === 0;
    // A resolver or an FTP server opens ports for a moment, and each new one would be a commit.
    const lasting = open.filter(({ name }) => this.#openPorts?.includes(name) ?? true);
    this.#openPorts = open.map(({ name }) => name);
    this.#silentRounds = isSilent ? this.#silentRounds + 1 : 0;
    if (this.#silentRounds <= SILENT_ROUNDS_MAX) return isSilent ? ports : lasting;
    const what = `it no longer listens on any port, such as ${ports[0]?.name}`;
    return [...ports, {
      kind: "advice",
      key: "ports",
      what,
      remedy: "see its log, and restart it",
    }];
  }

  async #check(outline: Outline, known: RequirementsRecord): Promise<RecordEdit> {
    const { node, process } = this.#parts;
    const [source = ""] = known.footprint?.inspectors ?? [];
    const shortfalls = source === node
      ? []
      : await process.call("check", known.requirements, source);
    const findings = shortfalls.map((each) => reportShortfall(each, node, outline));
    const data = outline.directories.filter(({ role }) => role === "data").map(({ path }) => path);
    const stray = await process.call("findStrayFile", data);
    if (stray !== null) {
      const what =
        `${stray} was written on ${node}, where the service does not run and never sees it`;
      const remedy = `move it to the host of the service, and do such work there`;
      findings.push({ kind: "advice", key: `stray:${stray}`, what, remedy });
    }
    this.#failures = 0;
    return (record) => {
      const { hosts, footprint = NO_FOOTPRINT } = record;
      if (footprint.inspectors[0] !== source) return record;
      const inspectors = [...new Set([...footprint.inspectors, node])];
      return {
        ...record,
        hosts: { ...hosts, [node]: findings },
        footprint: { ...footprint, inspectors },
      };
    };
  }

  #doubt(why: string): RecordEdit {
    if (++this.#failures < FAILURES_TOLD) return (record) => record;
    const { node } = this.#parts;
    const what = `its inspection on ${node} fails: ${why}`;
    const remedy = `fix the problem on ${node}; pentad retries automatically`;
    return (record) => {
      const others = (record.hosts[node] ?? []).filter(({ kind }) => kind !== "doubt");
      const findings = [...others, { kind: "doubt", key: "inspection", what, remedy } as const];
      return { ...record, hosts: { ...record.hosts, [node]: findings } };
    };
  }
}

/** A copied file is outdated by its next edit or renewal, so it is better off moving. */
function reportShortfall(shortfall: Shortfall, node: string, outline: Outline): HostFinding {
  const { key, what, remedy, requirement, isMinor } = shortfall;
  const home = requirement.kind === "content" && outline.root !== null ? requirement.home : "";
  return {
    kind: isMinor ? "advice" : "lack",
    key,
    what: `on ${node}, ${what}`,
    remedy: home === "" ? `on ${node}, ${remedy}` : adviseProtect(outline, ["--config", home]),
  };
}
