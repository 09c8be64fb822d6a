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
import { awaitsPort } from "../../base/requirements/ports.ts";
import {
  type HostFinding,
  isAccountNeed,
  NO_FOOTPRINT,
  PROOF_KEY,
  type RequirementsRecord,
  START_KEY,
} from "../../base/requirements/record.ts";
import { isConfiguration } from "../../base/requirements/places.ts";
import type { Millis } from "../../base/time.ts";
import type { InspectorProcess } from "./inspector_process.ts";
import type { RecordEdit } from "./records.ts";

const INSPECT_MS: Millis = 20_000;
/** After a slow inspection, the next one waits this many times as long, up to the maximum. */
const REST = { factor: 10, msMax: 60_000 } as const;
/** After this time without a result, the last one no longer vouches for the service. */
const OVERDUE_MS: Millis = 180_000;
/** A single failure says nothing: an unmount kills an inspector that is reading there. */
const FAILURES_TOLD = 2;
/** The pause while the verdict waits for a port of a server that has just started. */
const STARTING_MS: Millis = 4000;
/** A smaller change of the used room is not worth a commit. */
const USE_STEP_PERCENT = 5;

/** `changing`: some of the service's resources are on this node, but not all of them run. */
export type Role = "active" | "standby" | "changing";

/** Makes pentad's own settings on a standby, and returns what it cannot put right. */
type Prepare = () => Promise<readonly HostFinding[]>;

export interface ServiceParts {
  readonly node: string;
  readonly process: Pick<InspectorProcess, "call">;
  readonly findRole: () => Role;
  /** True while one of its units counts as failed on this node, which it has moved to. */
  readonly hasFailedHere?: () => boolean;
  readonly read: () => RequirementsRecord;
  readonly update: (edit: RecordEdit) => Promise<void>;
}

export class ServiceInspector {
  /** Null unless the service runs here. */
  disk: DiskUsage | null = null;
  readonly #parts: ServiceParts;
  #inspected = "";
  #dueAt = -Infinity;
  /** When the last inspection ended, or none was needed. */
  #currentAt = performance.now();
  #failures = 0;

  constructor(parts: ServiceParts) {
    this.#parts = parts;
  }

  /** Inspects if that is due. Must be called frequently, with `prepare` while another node runs the service. */
  async tend(outline: Outline, prepare?: Prepare): Promise<void> {
    const { findRole, read, update } = this.#parts;
    const [role, record, began] = [findRole(), read(), performance.now()];
    const [source] = record.footprint?.inspectors ?? [];
    if (role !== "active") this.disk = null;
    const state = JSON.stringify([
      role,
      outline,
      role === "standby" &&
      [source, record.requirements, prepare === undefined, this.#parts.hasFailedHere?.()],
    ]);
    if (state === this.#inspected && began < this.#dueAt) return;
    this.#inspected = state;
    if (role === "changing" || (role === "standby" && source === undefined)) {
      this.#currentAt = began;
      return;
    }
    const inspection = role === "active"
      ? this.#survey(outline, record)
      : this.#check(outline, record, prepare);
    const edit = await inspection.catch((error): RecordEdit =>
      ++this.#failures < FAILURES_TOLD ? (same) => same : this.#doubt(`fails: ${messageOf(error)}`)
    );
    if (this.#failures === 0) this.#currentAt = performance.now();
    const restMs = Math.min(REST.msMax, REST.factor * (performance.now() - began));
    this.#dueAt = performance.now() + Math.max(INSPECT_MS, this.#failures > 0 ? 0 : restMs);
    if (findRole() === role) await update(edit);

    const isStarting = read().requirements.some((need) =>
      need.kind === "doubt" && awaitsPort(need)
    );
    if (role === "active" && isStarting) this.#dueAt = performance.now() + STARTING_MS;
  }

  /** Records a gap if the inspection is overdue. Must be called while inspections keep it waiting. */
  async admitDelay(now = performance.now()): Promise<void> {
    if (now < this.#currentAt + OVERDUE_MS || this.#failures >= FAILURES_TOLD) return;
    await this.#parts.update(
      this.#doubt("is overdue, perhaps because a disk or a file server hangs"),
    );
  }

  async #survey(outline: Outline, known: RequirementsRecord): Promise<RecordEdit> {
    const { node, process } = this.#parts;
    // A process or a file may be gone for the moment, but its account is still needed.
    const needs = [
      ...outline.needs,
      ...known.requirements.filter(isAccountNeed),
    ];
    const survey = await process.call(
      "survey",
      { ...outline, needs, recorded: known.requirements },
      known.footprint ?? NO_FOOTPRINT,
    );
    [this.disk, this.#failures] = [survey.disk, 0];
    return (record) => ({
      ...record,
      requirements: survey.requirements,
      hosts: { ...record.hosts, [node]: keepProof(record, node) },
      footprint: {
        ...survey.observed,
        inspectors: [...new Set([node, ...record.footprint?.inspectors ?? []])],
        candidates: survey.candidates.map(({ path }) => path),
        isolable: survey.isolable,
        ...(survey.disk && { usedPercent: dampUse(survey.disk, record.footprint?.usedPercent) }),
      },
    });
  }

  async #check(
    outline: Outline,
    known: RequirementsRecord,
    prepare?: Prepare,
  ): Promise<RecordEdit> {
    const { node, process } = this.#parts;
    const [source = ""] = known.footprint?.inspectors ?? [];
    const own = await prepare?.() ?? [];
    const shortfalls = source === node
      ? []
      : await process.call("check", known.requirements, source);
    const findings = [
      ...shortfalls.map((each) => reportShortfall(each, node, outline)),
      ...own.map((each) => ({
        ...each,
        what: `on ${node}, ${each.what}`,
        remedy: `on ${node}, ${each.remedy}`,
      })),
      ...this.#recallFailure(outline, known),
    ];
    this.#failures = 0;
    return (record) => {
      const { hosts, footprint = NO_FOOTPRINT } = record;
      if (footprint.inspectors[0] !== source) return record;
      const inspectors = [...new Set([...footprint.inspectors, node])];
      return {
        ...record,
        hosts: { ...hosts, [node]: [...findings, ...keepProof(record, node)] },
        footprint: { ...footprint, inspectors },
      };
    };
  }

  /** The manager forgets a failure when this daemon restarts, but its cause is probably still there. */
  #recallFailure({ name }: Outline, { hosts, clients }: RequirementsRecord): HostFinding[] {
    const { node, hasFailedHere } = this.#parts;
    const hasFailed = hasFailedHere?.() || hosts[node]?.some(({ key }) => key === START_KEY);
    if (!hasFailed || clients?.answeredAt[node] !== undefined) return [];

    const what = `it has failed on ${node}, and has not run there since`;
    const remedy = `correct that, and run pentad protect ${name} --prove`;
    return [{ kind: "lack", key: START_KEY, what, remedy }];
  }

  #doubt(trouble: string): RecordEdit {
    const { node } = this.#parts;
    const what = `its inspection on ${node} ${trouble}`;
    const remedy = `fix the problem on ${node}; pentad retries automatically`;
    return (record) => {
      const others = (record.hosts[node] ?? []).filter(({ key }) => key !== "inspection");
      const findings = [...others, { kind: "doubt", key: "inspection", what, remedy } as const];
      return { ...record, hosts: { ...record.hosts, [node]: findings } };
    };
  }
}

/** A copied file is outdated by its next edit or renewal, so it is better off moving. */
function reportShortfall(shortfall: Shortfall, node: string, outline: Outline): HostFinding {
  const { key, what, remedy, requirement, isMinor } = shortfall;
  const home = requirement.kind === "content" ? requirement.home : "";
  const shouldMove = home !== "" && (outline.root !== null || !isConfiguration(home));
  return {
    kind: isMinor ? "advice" : "lack",
    key,
    what: `on ${node}, ${what}`,
    remedy: shouldMove ? adviseProtect(outline, ["--config", home]) : `on ${node}, ${remedy}`,
  };
}

export function measureUse({ free_bytes, size_bytes }: DiskUsage): number {
  return Math.ceil(100 * (1 - free_bytes / size_bytes));
}

function dampUse(disk: DiskUsage, recorded = -Infinity): number {
  return Math.abs(measureUse(disk) - recorded) < USE_STEP_PERCENT ? recorded : measureUse(disk);
}

/** No inspection can tell whether the cause of a failed proof is gone. */
function keepProof({ hosts }: RequirementsRecord, node: string): readonly HostFinding[] {
  return hosts[node]?.filter(({ key }) => key === PROOF_KEY) ?? [];
}
