/**
 * What this node does by itself so that its host and the record are as `protect` and `unprotect` would
 * leave them. It keeps out of the way while either of them runs.
 *
 * @module
 */
import { notesOf } from "../../base/cluster/database_lineage.ts";
import {
  databasePath,
  parseDatabase,
  printDatabase,
} from "../../base/cluster/replicated_database.ts";
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { RECORD_DAMAGED } from "../../base/requirements/protected_record.ts";
import type { HostFinding } from "../../base/requirements/record.ts";
import type { Settings } from "../../base/settings.ts";
import type { Millis } from "../../base/time.ts";
import {
  DEFERRED_FILE,
  OPERATIONS_FOLDER,
  OPERATIONS_INDEX,
  PROTECTED_FILE,
} from "../../base/tree_paths.ts";
import { STATE_FILES } from "../../base/stored/state_files.ts";
import { pathExists } from "../../host/linux/fs/off_thread.ts";
import {
  admitInstance,
  type DeferredJob,
  parseDeferredJobs,
} from "../../operations/protect/databases/deferred.ts";
import { parsePlans, printPlans, PROTECT_LOCK } from "../../operations/protect/plan.ts";
import { describeStandby } from "../../operations/protect/watch.ts";
import { editFile, type TreeParts } from "../members/edit_tree_file.ts";
import { HostJobs } from "../protect/host_jobs.ts";
import type { Entry } from "./catalogue.ts";
import type { InspectorProcess } from "./inspector_process.ts";

const RELEASE_MS: Millis = 20_000;

export interface UpkeepParts extends TreeParts {
  readonly settings: Pick<Settings, "state">;
  /** True while this node may still run the server of a database that has been removed. */
  readonly isReleasingDatabase: () => boolean;
}

export class Upkeep {
  /** True if {@link tend} has more to do, even without any service. */
  isPending = false;
  readonly #parts: UpkeepParts;
  readonly #process: InspectorProcess;
  readonly #ledger: string;
  readonly #jobs = new HostJobs();
  #retryAt = -Infinity;
  #released = { kept: "", at: -Infinity };

  constructor(parts: UpkeepParts, process: InspectorProcess) {
    this.#parts = parts;
    this.#process = process;
    this.#ledger = `${parts.settings.state}/${STATE_FILES.standby.path}`;
  }

  /** Returns the other node that runs a service, if this one may now act as its standby. */
  findHost(node: string, { plan, nodes, members }: Entry): string | null {
    // A member that has joined since may have a service of its own with the same unit.
    if (nodes === null && !Object.hasOwn(plan.hosts, node)) return null;
    const { node: { ha }, spec, self } = this.#parts.runtime;
    const [host, ...others] = new Set(members.map((id) => ha.findHost(id)));
    if (host === self || others.length > 0 || this.#isOperating()) return null;
    return spec.members.find(({ id }) => id === host)?.name ?? null;
  }

  prepareStandby({ plan }: Entry, host: string): Promise<readonly HostFinding[]> {
    return this.#process.call("prepareStandby", describeStandby(plan), host, this.#ledger);
  }

  /** `own` are the services that `node`, which is this one, could run. */
  async tend(node: string, own: readonly Entry[]): Promise<void> {
    this.isPending = true;
    if (this.#isOperating()) return;
    const hasLedger = await pathExists(this.#ledger);
    if (hasLedger) await this.#release(own);
    const job = parseDeferredJobs(this.#readText(DEFERRED_FILE)).find((each) => each.node === node);
    try {
      if (job !== undefined && performance.now() >= this.#retryAt) await this.#runDeferred(job);
      const isOld = own.some(({ plan }) => plan.version === undefined);
      if (isOld || this.#recordsProvider()) await this.#migrate();
    } catch (error) {
      // Without a majority, the next call tries again.
      if (!(error instanceof ProblemError)) throw error;
    }
    this.isPending = hasLedger || job !== undefined;
  }

  async #release(own: readonly Entry[]): Promise<void> {
    const settings = own.map(({ plan }) => describeStandby(plan));
    const [kept, at] = [JSON.stringify(settings), performance.now()];
    if (kept === this.#released.kept && at < this.#released.at + RELEASE_MS) return;
    this.#released = { kept, at };
    await this.#process.call("releaseStandby", settings, this.#ledger);
  }

  async #runDeferred(job: DeferredJob): Promise<void> {
    await this.#parts.member.barrier();
    if (this.#parts.isReleasingDatabase() || this.#isOperating()) return;
    // This node may have read the job from an old tree.
    if (!this.#readText(DEFERRED_FILE).includes(JSON.stringify(job))) return;
    const state = this.#isVoid(job) ? { code: 0, err: "" } : await this.#jobs.run(job);
    if ("progress" in state) return;
    if (job.admission !== undefined) {
      await this.#admit(
        job,
        state.code === 0 ? null : state.err.trim().split("\n").at(-1) || "it fails",
      );
      if (state.code !== 0) return;
    }
    await this.#edit(
      DEFERRED_FILE,
      job.name,
      (text) => JSON.stringify(parseDeferredJobs(text).filter(({ name }) => name !== job.name)),
    );
    if (state.code !== 0) throw new Error(`${job.name}: ${state.err.trim()}`);
  }

  #isVoid({ database, unit, node, admission }: DeferredJob): boolean {
    const text = this.#readText(databasePath(database));
    if (admission !== undefined) {
      return !notesOf(parseDatabase(encodeText(text)) ?? {}, node).isUnmanaged;
    }
    const plans = parsePlans(this.#readText(PROTECTED_FILE));
    if (plans === null) throw new Error(RECORD_DAMAGED);
    return text !== "" || plans.some(({ service }) => Object(service.details).unit === unit);
  }

  /** After a failure, `status` shows the cause, and the job is tried again. */
  #admit({ database, name, node, admission }: DeferredJob, fault: string | null): Promise<void> {
    this.#retryAt = fault === null ? -Infinity : performance.now() + RELEASE_MS;
    const edit = (bytes: Uint8Array) => {
      const record = parseDatabase(bytes);
      const isDue = parseDeferredJobs(this.#readText(DEFERRED_FILE)).some((job) =>
        job.name === name
      );
      if (!record || !admission || !isDue || !notesOf(record, node).isUnmanaged) return null;
      if (fault !== null && record.checks[node]) return null;
      const next = fault === null ? admitInstance(record, node, admission) : record;
      return printDatabase({ ...next, checks: { ...record.checks, [node]: fault } });
    };
    return editFile(this.#parts, { path: databasePath(database), reason: name, edit });
  }

  /** Version 0.3.0 has also recorded the provider step, for databases too. */
  #recordsProvider(): boolean {
    const text = this.#readText(PROTECTED_FILE);
    const plans = text.includes('"provider"') ? parsePlans(text) ?? [] : [];
    return plans.some(({ request }) => request.provider !== undefined);
  }

  #migrate(): Promise<void> {
    const reason = "the record of the protected services has version 2";
    return this.#edit(PROTECTED_FILE, reason, (text) => {
      const plans = parsePlans(text);
      return plans === null ? text : printPlans(plans);
    });
  }

  #edit(path: string, reason: string, change: (text: string) => string): Promise<void> {
    const edit = (bytes: Uint8Array) => {
      const text = decodeText(bytes) ?? "";
      if (text === "") return null;
      const changed = change(text);
      return changed === text ? null : encodeText(changed);
    };
    return editFile(this.#parts, { path, reason, edit });
  }

  /** Reads the journal without its schemas, which this thread does not load. */
  #isOperating(): boolean {
    const parse = (path: string) => JSON.parse(this.#readText(path) || "{}");
    try {
      const { open = [] } = parse(OPERATIONS_INDEX);
      return open.some((id: string) =>
        parse(`${OPERATIONS_FOLDER}/${id}`).locks?.includes(PROTECT_LOCK)
      );
    } catch {
      return false;
    }
  }

  #readText(path: string): string {
    return decodeText(this.#parts.runtime.node.config.read(path) ?? new Uint8Array()) ?? "";
  }
}
