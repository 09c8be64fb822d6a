/**
 * Cleanup records, stored in the run directory. They list what resources hold on this host apart
 * from processes, such as IP addresses. A record is written before anything is created, so that the
 * daemon and the keeper know how to undo it even after a restart.
 *
 * @module
 */
import { isResourceId, type ResourceId } from "../../../base/id.ts";
import { OTHER_FILES } from "../../../base/stored/other_files.ts";
import { lendPriority } from "../../ffi/priority.ts";
import type { Held, Undo } from "../../process_port.ts";
import { smallText } from "../fs/files.ts";
import { runOperation } from "./agent_operation.ts";
import { findSystemGroups, writeControl } from "./cgroup.ts";
import { findKilledUnit, findRemovedMount, rankStep } from "./cleanup_steps.ts";
import { unmountWithin } from "./mounts.ts";
import { outputOf } from "../system/command.ts";
import { kernelBoot } from "./proc.ts";
import { ProcessHunt } from "./process_tracker.ts";
import { runPaths } from "./run_directory.ts";
import { LinuxAddressPort } from "../net/virtual_address.ts";
import { inMemory } from "../fs/lease_thread.ts";

const FORMAT = OTHER_FILES.cleanups.version;
const BYTES_MAX = 256 * 1024;
const STEPS_MAX = 16;
/** Time limit for one cleanup command when all resources are being killed. */
export const UNDO_LIMIT_MS = 10_000;
const KILL_MS = 2000;
/**
 * The environment variable that tells an OCF agent its timeout. Agents use it to decide when to
 * stop waiting and use force, so it must be the actual limit.
 */
export const LIMIT_VARIABLE = "OCF_RESKEY_CRM_meta_timeout";
/** The environment variable that lists the paused resources, for a step that kills several. */
export const PAUSED_VARIABLE = "PENTAD_PAUSED";

/**
 * The error that is reported if the directory of cleanup records is unreadable, in which case no
 * resource counts as cleaned up.
 */
export const UNLISTED = "the resources' cleanup records cannot be read";

/**
 * One node's cleanup records, which list what its resources hold apart from processes, such as IP
 * addresses.
 */
export class HeldList {
  readonly #folder: string;
  readonly #logs: string;
  readonly #token: string;
  readonly #hunt: ProcessHunt;
  readonly #addresses = new LinuxAddressPort();

  constructor(runDirectory: string, token: string) {
    const { held, logs } = runPaths(runDirectory);
    this.#folder = held;
    this.#logs = logs;
    this.#token = token;
    this.#hunt = new ProcessHunt("undo", token);
    for (const folder of [held, logs]) {
      inMemory(folder, () => Deno.mkdirSync(folder, { recursive: true, mode: 0o700 }));
    }
  }

  /**
   * Returns all resources that have a record; null if the directory cannot be read. Records from
   * before a reboot do not count, because what they describe is gone.
   */
  ids(): ResourceId[] | null {
    let names: string[];
    try {
      names = [...inMemory(this.#folder, Deno.readDirSync)].map(({ name }) => name);
    } catch (error) {
      return error instanceof Deno.errors.NotFound ? [] : null;
    }
    return names.filter(isResourceId).filter((id) => this.read(id) !== null).sort();
  }

  /**
   * Writes a cleanup record atomically; it lasts as long as the run directory. Throws on failure.
   */
  write(held: Held): void {
    const text = JSON.stringify({ format: FORMAT, boot: kernelBoot(), ...held });
    if (text.length > BYTES_MAX) {
      throw new Error(`The cleanup record for "${held.id}" is too long`);
    }
    // No resource ID begins with a dot, so a temporary file that a crash leaves behind is never
    // mistaken for a record.
    const temporary = `${this.#folder}/.${held.id}.new`;
    inMemory(temporary, () => {
      Deno.writeTextFileSync(temporary, text, { mode: 0o600 });
      Deno.renameSync(temporary, `${this.#folder}/${held.id}`);
    });
  }

  /**
   * Returns the cleanup record for resource `id`; null if there is none, `damaged` if it cannot be
   * read.
   */
  read(id: ResourceId): Held | "damaged" | null {
    const path = `${this.#folder}/${id}`;
    let text: string;
    let boot: string;
    try {
      text = inMemory(path, smallText);
      boot = kernelBoot();
    } catch (error) {
      return error instanceof Deno.errors.NotFound ? null : "damaged";
    }
    const value = parse(text);
    if (value === null || value.format !== FORMAT || value.id !== id) return "damaged";
    if (value.boot !== boot) {
      this.remove(id);
      return null;
    }
    const { note, undo } = value;
    if (typeof note !== "string" || !Array.isArray(undo) || undo.length > STEPS_MAX) {
      return "damaged";
    }
    return undo.every(isStep) ? { id, note, undo } : "damaged";
  }

  remove(id: ResourceId): void {
    try {
      inMemory(`${this.#folder}/${id}`, Deno.removeSync);
    } catch {
      // If the record cannot be removed, it is already gone.
    }
  }

  /**
   * Releases whatever resource `id` holds, allowing `limitMs` for each step. Returns null on
   * success, or the reason for a failure. The cleanup record is kept.
   */
  async undo(
    id: ResourceId,
    limitMs: number,
    paused: Iterable<ResourceId> = [],
  ): Promise<string | null> {
    const held = this.read(id);
    if (held === null) return null;
    if (held === "damaged") return `the cleanup record for "${id}" cannot be read`;
    for (const step of held.undo) {
      const why = await this.#step(id, step, limitMs, [...paused].join(" "));
      if (why !== null) return `"${id}" is not cleaned up: ${why}`;
    }
    return null;
  }

  /**
   * Calls `undo` for each resource, in the order of an emergency stop, and returns the first failure.
   * A failure does not hold back the later ones, which may belong to another service.
   */
  async undoInOrder(
    ids: readonly ResourceId[],
    undo: (id: ResourceId) => Promise<string | null>,
  ): Promise<string | null> {
    const stages = Map.groupBy(ids, (id) => this.#listSteps(id).map(rankStep)[0] ?? 0);
    const failures: (string | null)[] = [];
    for (const [, stage] of [...stages].sort(([a], [b]) => a - b)) {
      failures.push(...await Promise.all(stage.map(undo)));
    }
    return failures.find((why) => why !== null) ?? null;
  }

  /** Returns the systemd units that a resource's cleanup kills. */
  listUnits(id: ResourceId): readonly string[] {
    return this.#listSteps(id).flatMap((step) => findKilledUnit(step) ?? []);
  }

  /** Kills the control groups of the resources' units at once. Their cleanup confirms that later. */
  strikeUnits(spared: ReadonlySet<ResourceId>): void {
    const ids = (this.ids() ?? []).filter((id) => !spared.has(id));
    const units = ids.flatMap((id) => this.listUnits(id));
    const isUnit = (name: string) =>
      units.includes(name) || units.includes(name.replace(/\.service$/, ""));
    const groups = units.length === 0 ? [] : findSystemGroups(isUnit);
    if (groups.length === 0) return;

    for (const group of groups) writeControl(group, "kill", "1");
    // A queued stop keeps systemd from restarting them.
    lendPriority(() => outputOf(["systemctl", "stop", "--no-block", "--", ...units])).catch(
      () => {},
    );
  }

  /** Removes the resources' addresses, and keeps their records. Returns the first failure. */
  removeAddresses(ids: ReadonlySet<ResourceId>): string | null {
    const damaged = [...ids].find((id) => this.read(id) === "damaged");
    if (damaged !== undefined) return `the cleanup record for "${damaged}" cannot be read`;

    const steps = [...ids].flatMap((id) => this.#listSteps(id));
    return steps.map((step) => step.undo === "command" ? null : this.#disconnect(step))
      .find((why) => why !== null) ?? null;
  }

  /** True if taking down a link of this host silences the resource, whatever addresses it has. */
  hasLink(id: ResourceId): boolean {
    return this.#listSteps(id).some((step) => step.undo === "link");
  }

  #disconnect(step: Exclude<Undo, { readonly undo: "command" }>): string | null {
    return step.undo === "link"
      ? this.#addresses.setLink(step.interface, "down")
      : this.#addresses.remove(step);
  }

  #listSteps(id: ResourceId): readonly Undo[] {
    const held = this.read(id);
    return held === null || held === "damaged" ? [] : held.undo;
  }

  /**
   * Kills any cleanup command for resource `id` that another process (daemon or keeper) has
   * started.
   */
  async interrupt(id: ResourceId): Promise<void> {
    if (this.#hunt.groups?.isBusy(id) === false) return;
    await this.#hunt.killAll({ id }, KILL_MS);
  }

  async #step(id: ResourceId, step: Undo, limitMs: number, paused: string): Promise<string | null> {
    if (step.undo !== "command") return this.#disconnect(step);
    const { command, timeoutMs } = step;
    const limit = Math.min(timeoutMs, limitMs);

    const mount = findRemovedMount(step);
    const outcome = mount === null ? "declined" : await unmountWithin(mount, limit);
    if (outcome === "done") return null;
    if (outcome === "late") return `the kernel did not unmount ${mount?.target} in ${limit} ms`;

    const told = LIMIT_VARIABLE in step.environment ? { [LIMIT_VARIABLE]: String(limit) } : {};
    const environment = {
      ...step.environment,
      ...told,
      ...(paused && { [PAUSED_VARIABLE]: paused }),
    };
    const { status, failure, output } = await runOperation(
      { id, command, environment, timeoutMs: limit, role: "undo", output: "all" },
      { token: this.#token, logs: this.#logs, hunt: this.#hunt },
    );
    if (status === 0) return null;
    const last = output.trimEnd().split("\n").at(-1)?.slice(0, 200) ?? "";
    return `${command.at(0)} ${failure?.why ?? `exited with ${status}`} ${last}`.trimEnd();
  }
}

function parse(text: string): Record<string, unknown> | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" && value !== null ? { ...value } : null;
  } catch {
    return null;
  }
}

function isStep(value: unknown): value is Undo {
  if (typeof value !== "object" || value === null) return false;
  const step = value as Record<string, unknown>;
  if (step.undo === "link") return typeof step.interface === "string";
  if (step.undo === "address") {
    return typeof step.interface === "string" && typeof step.address === "string";
  }
  const { command, environment, timeoutMs } = step;
  return step.undo === "command" && Array.isArray(command) && command.every(isText) &&
    typeof environment === "object" && environment !== null &&
    Object.values(environment).every(isText) && typeof timeoutMs === "number";
}

function isText(value: unknown): value is string {
  return typeof value === "string";
}
