/**
 * Boots this host's copies of virtual machines that run elsewhere, nightly or on request, and
 * reports whether they would have started. Tests one machine at a time.
 *
 * @module
 */
import {
  BOOT_TESTS_FILE,
  type BootTestResult,
  parseBootTests,
  printBootTests,
  withResult,
} from "../../base/cluster/boot_tests.ts";
import { nameOf } from "../../base/cluster/cluster.ts";
import { diskAt, DISKS_FOLDER, parseDisk } from "../../base/cluster/replicated_disk.ts";
import {
  parseScheduled,
  SCHEDULED_FOLDER,
  scheduledAt,
} from "../../base/cluster/scheduled_copy.ts";
import { clauseOf } from "../../base/problem/problem.ts";
import type { Settings } from "../../base/settings.ts";
import { decodeText } from "../../base/codec/bytes.ts";
import {
  definitionPath,
  parseStatus,
  readTestMachine,
  STATUS_FILE,
  type TestMachine,
} from "../../ha/mod.ts";
import type { BootTestStatus } from "../../node/view.ts";
import type { Fact } from "../../streams.ts";
import type { Running } from "../lifecycle/running.ts";
import { editFile } from "../members/edit_tree_file.ts";
import type { Recorder } from "../recorder/event_log.ts";
import { isBootTestDue } from "./due.ts";
import { type CopyRecords, freeze, type FrozenDisk, holdersOf } from "./frozen_disks.ts";
import { SkippedError, testBoot } from "./test_boot.ts";

const LOOK_MS = 60_000;
/** Time limit for a guest to boot; long enough for a large server with a slow disk. */
const LIMIT_MS = 10 * 60_000;
const WATCH_MS = 60_000;
/**
 * Test results older than this are not logged as events. A node sees such old results when it
 * catches up with the cluster, or when an older version of the results file is restored.
 */
const NEWS_MS = 20 * 60_000;

export interface BootTestsParts {
  readonly settings: Pick<Settings, "run">;
  readonly running: () => Pick<Running, "runtime" | "member" | "ports"> | null;
  readonly recorder: Pick<Recorder, "write">;
  /** Returns the current time, in milliseconds since 1970. */
  readonly now: () => number;
}

/** A virtual machine that is running on some node. */
interface RunningMachine {
  readonly id: string;
  readonly vmid: number;
  readonly runner: string;
}

export class BootTests {
  readonly #parts: BootTestsParts;
  readonly #told = new Map<string, number>();
  #failed: readonly BootTestStatus[] = [];
  #lookAt = 0;
  #isBusy = false;

  constructor(parts: BootTestsParts) {
    this.#parts = parts;
  }

  /** Starts the next boot test if one is due. Must be called every few seconds. */
  look(): void {
    const now = this.#parts.now();
    const isEarly = now < this.#lookAt && this.#lookAt - now <= LOOK_MS;
    if (this.#isBusy || isEarly) return;
    this.#lookAt = now + LOOK_MS;
    this.#isBusy = true;
    this.#testNext().catch((error) => {
      this.#say(`a boot test failed: ${error instanceof Error ? error.message : error}`);
    }).finally(() => this.#isBusy = false);
  }

  /** Called for every fact (notification) that the node's runtime emits. */
  onFact(fact: Fact): void {
    if (fact.fact !== "config.applied") return;
    const change = fact.changes.find(({ path }) => path === BOOT_TESTS_FILE);
    if (change === undefined && !fact.whole) return;
    this.#lookAt = 0;
    const results = Object.entries(parseBootTests(change?.data ?? null).results);
    // Cache the failed tests: the status is requested often, and the results file can have
    // thousands of entries.
    this.#failed = results.flatMap(([id, { at, node, result, said }]) =>
      result === "failed" ? [{ id, node, at: new Date(at).toISOString(), said }] : []
    );
    for (const [id, result] of results) {
      const isOld = fact.whole || Math.abs(this.#parts.now() - result.at) > NEWS_MS;
      if (this.#told.get(id) === result.at) continue;
      this.#told.set(id, result.at);
      if (!isOld) this.#say(`${id} ${result.said} (its copy on ${result.node})`);
    }
  }

  /** The virtual machines whose latest boot test failed. */
  get failed(): readonly BootTestStatus[] {
    return this.#failed;
  }

  /** Tests the first machine that is due for a test on this node; the others are tested later. */
  async #testNext(): Promise<void> {
    const { running, now } = this.#parts;
    const { runtime } = running() ?? {};
    if (runtime?.board.view?.quorate !== true) return;
    const { config } = runtime.node;
    const plan = parseBootTests(config.read(BOOT_TESTS_FILE));
    const [self, online] = [
      nameOf(runtime.spec, runtime.self),
      (runtime.board.view?.online ?? []).map((id) => nameOf(runtime.spec, id)),
    ];
    const due = this.#machines().filter(({ id }) => isBootTestDue(plan, id, now()));
    if (due.length === 0) return;
    const records = this.#records();
    for (const machine of due) {
      const text = decodeText(
        config.read(definitionPath(machine.runner, machine.vmid)) ?? new Uint8Array(0),
      );
      const read = readTestMachine(text ?? "");
      const holders = "why" in read ? read : holdersOf(read.paths, records, machine.runner);
      if ("why" in holders || "why" in read) {
        // Report that a virtual machine cannot be tested only if its test was explicitly requested.
        if (machine.runner !== self || plan.asked[machine.id] === undefined) continue;
        const why = "why" in holders ? holders.why : "";
        return await this.#record(machine.id, this.#result(self, "skipped", `not tested: ${why}`));
      }
      if (holders.find((node) => online.includes(node)) !== self) continue;
      const result = await this.#test(machine, { read, records, self });
      await this.#record(machine.id, result);
      this.#lookAt = 0;
      return;
    }
  }

  async #test(
    { vmid }: RunningMachine,
    { read, records, self }: {
      readonly read: TestMachine;
      readonly records: CopyRecords;
      readonly self: string;
    },
  ): Promise<BootTestResult> {
    const { settings, running, now } = this.#parts;
    const ports = running()?.ports;
    const at = now();
    const frozen = new Map<string, FrozenDisk>();
    try {
      if (ports === undefined) throw new SkippedError("The node is stopping");
      for (const path of read.paths) {
        const disk = await freeze(path, records, self).catch((error) => {
          throw new SkippedError(error.message);
        });
        frozen.set(path, disk);
      }
      const sockets = `${settings.run}/boot-test-${vmid}`;
      const files = new Map([...frozen].map(([path, { file }]) => [path, file]));
      const command = read.command({ vmid, kvm: ports.guest.kvm(), sockets, files });
      const { memoryMib, hasAgent } = read;
      const test = { command, sockets, memoryMib, hasAgent, limitMs: LIMIT_MS, watchMs: WATCH_MS };
      return { ...this.#result(self, "worked", await testBoot(test, ports)), at };
    } catch (error) {
      const why = clauseOf(error instanceof Error ? error.message : String(error));
      return {
        ...(error instanceof SkippedError
          ? this.#result(self, "skipped", `not tested: ${why}`)
          : this.#result(self, "failed", `would not have started: ${why}`)),
        at,
      };
    } finally {
      for (const { release } of frozen.values()) {
        await release().catch((error) => this.#say(`a snapshot was left behind: ${error.message}`));
      }
    }
  }

  #result(node: string, result: BootTestResult["result"], said: string): BootTestResult {
    return { at: this.#parts.now(), node, result, said };
  }

  /** The virtual machines that are running, according to the manager's decisions. */
  #machines(): readonly RunningMachine[] {
    const { runtime } = this.#parts.running() ?? {};
    if (runtime === undefined) return [];
    const status = parseStatus(runtime.node.config.read(STATUS_FILE) ?? new Uint8Array(0));
    return [...status?.services ?? []].flatMap(([id, { state, node }]) => {
      const vmid = Number(/^vm:(\d+)$/.exec(id)?.[1]);
      if (!(vmid > 0) || state !== "started" || node === null) return [];
      return [{ id, vmid, runner: nameOf(runtime.spec, node) }];
    });
  }

  #records(): CopyRecords {
    const config = this.#parts.running()?.runtime.node.config;
    const read = <T>(
      folder: string,
      { nameAt, parse }: {
        readonly nameAt: (path: string) => string | null;
        readonly parse: (bytes: Uint8Array) => T | null;
      },
    ) =>
      new Map((config?.list(folder) ?? []).flatMap(({ path }) => {
        const [name, bytes] = [nameAt(path), config?.read(path) ?? null];
        const record = bytes === null ? null : parse(bytes);
        return name === null || record === null ? [] : [[name, record] as const];
      }));
    return {
      replicated: read(DISKS_FOLDER, { nameAt: diskAt, parse: parseDisk }),
      scheduled: read(SCHEDULED_FOLDER, { nameAt: scheduledAt, parse: parseScheduled }),
    };
  }

  async #record(id: string, result: BootTestResult): Promise<void> {
    const running = this.#parts.running();
    if (running === null) return;
    await editFile(running, {
      path: BOOT_TESTS_FILE,
      edit: (bytes) => printBootTests(withResult(parseBootTests(bytes), id, result)),
      reason: `boot test of ${id}`,
    });
  }

  #say(text: string): void {
    this.#parts.recorder.write({ stream: "ha", text, routine: false, code: "ha.boot-test" });
  }
}
