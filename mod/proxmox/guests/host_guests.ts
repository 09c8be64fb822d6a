/** What the start, the stop and the check of a guest need to ask and tell this host. @module */
import { decodeText } from "../../base/codec/bytes.ts";
import { findSetting } from "../../base/proxmox/drives.ts";
import type { Millis } from "../../base/time.ts";
import type { GuestAction } from "../../ha/agents/action.ts";
import type { DriverPorts, StartSpec } from "../../ha/agents/agent_driver.ts";
import { statusIn } from "../../ha/agents/vm/qmp.ts";
import { talk } from "../../ha/agents/vm/qmp_client.ts";
import { definitionPath } from "../../ha/agents/vm/vm.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import type { Operation, OperationResult } from "../../host/ports.ts";
import { type GuestPresence, QEMU_FOLDER } from "./presence.ts";
import { type PveCall, pveCommand, pveEnvironment } from "./pve_calls.ts";
import { type PveTask, tasksOn } from "./tasks.ts";

/**
 * QEMU's monitor serves one client at a time. A client that leaves before its answer can make the
 * next one receive that answer, so the limit is generous; a healthy exchange takes a millisecond.
 */
const QMP_MS: Millis = 10_000;
const TASK_LOOK_MS: Millis = 500;
/** How long a start or a stop waits for a task such as a backup; Proxmox VE's HA waits as long. */
const TASK_WAIT_MS: Millis = 3_600_000;

export type GuestSpec = StartSpec<GuestAction>;
/** Reads a file of the replicated tree; null if it does not exist. */
export type ReadTree = (path: string) => Uint8Array | null;
type Limits = Pick<Operation, "role" | "timeoutMs">;

export class HostGuests {
  readonly ports: DriverPorts;
  readonly presence: GuestPresence;
  readonly #read: ReadTree;

  constructor(ports: DriverPorts, presence: GuestPresence, read: ReadTree) {
    this.ports = ports;
    this.presence = presence;
    this.#read = read;
  }

  /** Returns the guest's present definition; null if it is not in this node's directory. */
  definitionOf({ node, action: { kind, vmid } }: GuestSpec): string | null {
    const bytes = this.#read(definitionPath(node, vmid, kind));
    return bytes === null ? null : decodeText(bytes) ?? "";
  }

  /** Returns the value of the guest's `lock:` line; null if it has none. */
  lockOf(spec: GuestSpec): string | null {
    return findSetting(this.definitionOf(spec) ?? "", "lock");
  }

  /** Returns a live task that works on the guest and `counts`; undefined if there is none. */
  async taskOn(spec: GuestSpec, counts: (task: PveTask) => boolean): Promise<PveTask | undefined> {
    return (await tasksOn(spec.action.vmid, this.lockOf(spec))).find(counts);
  }

  /** Waits until no task that `counts` works on the guest, but not for ever. */
  async awaitTasks(spec: GuestSpec, counts: (task: PveTask) => boolean): Promise<void> {
    const isFree = async () => await this.taskOn(spec, counts) === undefined;
    await this.until(isFree, TASK_WAIT_MS);
  }

  /** Waits until `isMet` returns true, or `limitMs` has passed. */
  async until(isMet: () => Promise<boolean>, limitMs: Millis): Promise<void> {
    const { clock } = this.ports;
    const begin = clock.now();
    // deno-lint-ignore no-await-in-loop -- polling
    while (!await isMet() && clock.now() - begin < limitMs) await pause(TASK_LOOK_MS);
  }

  /** Returns QEMU's name for the machine's state; null for a container, or without an answer. */
  async runState(spec: GuestSpec): Promise<string | null> {
    return spec.action.kind === "vm" ? statusIn(await this.askQemu(spec, "query-status")) : null;
  }

  /** Sends one command to QEMU's monitor; returns its answer, or null if there is none. */
  askQemu({ action }: GuestSpec, execute: string): Promise<unknown> {
    const path = `${QEMU_FOLDER}/${action.vmid}.qmp`;
    return new Promise((resolve) => {
      talk(this.ports, { path, commands: [{ execute }], limitMs: QMP_MS }, (result) => {
        resolve("answers" in result ? result.answers[0] : null);
      });
    });
  }

  /** Has Proxmox VE's own code act on the guest, and waits for the task. */
  call(spec: GuestSpec, call: PveCall, limits: Limits): Promise<OperationResult> {
    return this.run(spec, pveCommand(spec.action, call), limits);
  }

  run({ id }: GuestSpec, command: readonly string[], limits: Limits): Promise<OperationResult> {
    const { process: processes } = this.ports;
    const environment = pveEnvironment(processes.places.path);
    return new Promise((resolve) => {
      processes.operate({ id, command, environment, output: "all", ...limits }, resolve);
    });
  }
}
