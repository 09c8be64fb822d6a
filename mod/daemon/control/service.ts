/** Restarts and reloads this node's resources, and reads their logs, for any member. @module */
import { assert } from "../../base/assert.ts";
import { isResourceId, type NodeId, type ResourceId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Millis } from "../../base/time.ts";
import {
  DATABASE_ANSWERS,
  engineOf,
  kindOfAction,
  readNote,
  RELOAD_MS,
  signalIn,
} from "../../ha/mod.ts";
import type { ProcessPort } from "../../host/ports.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import { runBounded } from "../../host/linux/system/command.ts";
import { ADDRESSES_MAX, LOG_LINES_MAX, type MemberCall } from "../../operations/control/calls.ts";
import type { NodeRuntime } from "../../runtime/mod.ts";
import type { Answer, Request, Tag } from "../../streams.ts";
import { reasonOf } from "../databases/parts.ts";
import type { ReplicatedDatabases } from "../databases/service.ts";
import type { NodeRequests } from "../requests.ts";
import { parseAddress } from "../../base/address.ts";
import { memberOf } from "../../base/cluster/cluster.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import { reachFrom } from "../../host/linux/net/reach.ts";
import { listHostAddresses } from "../../host/linux/system/host_facts.ts";
import { askAsClient } from "../requirements/client_probe.ts";
import type { ProtectedServices } from "../requirements/services.ts";
import type { ServiceBackups } from "../service_backups/service.ts";
import { LVM } from "../copies/managers/lvm.ts";
import { ZFS } from "../copies/managers/zfs.ts";
import { runTrial } from "../requirements/trial.ts";
import type { Snapshots } from "../snapshots/service.ts";
import { logCommand, type LogRange } from "./log_commands.ts";
import { LogReaders } from "./log_readers.ts";
import { MemberCalls } from "./member_calls.ts";
import { reloadServer } from "./server_reload.ts";
import { reportStorage } from "../copies/host/storage_report.ts";

const REPEAT_MS: Millis = 1000;
const REPEATS_MAX = 8;
/** How long a request may wait for the keeper of a database. */
const KEEPER_MS: Millis = 60_000;
/** A signal has no answer. What the resource prints in this time afterwards is shown instead. */
const ECHO_MS: Millis = 1000;
const ECHO: LogRange = { lines: 10, follow: false, since: null };
const ECHO_BOUNDS = { limitMs: 20_000, bytesMax: 16 * 1024 } as const;
const DONE: Answer = { outcome: "done", text: "" };

export interface ControlParts {
  readonly runtime: NodeRuntime;
  readonly member: NodeRequests;
  readonly databases: ReplicatedDatabases;
  readonly services: Pick<ProtectedServices, "askService">;
  readonly snapshots: Pick<Snapshots, "serve">;
  readonly serviceBackups: Pick<ServiceBackups, "describeProgress">;
  readonly processes: ProcessPort;
  /** The node's run directory. */
  readonly run: string;
}

export class ResourceControl {
  readonly #parts: ControlParts;
  readonly #calls: MemberCalls;
  readonly #logs: LogReaders;

  constructor(parts: ControlParts) {
    this.#parts = parts;
    this.#logs = new LogReaders(parts.processes.places.path);
    this.#calls = new MemberCalls({
      send: (to, bytes) => parts.runtime.tell(to, bytes),
      serve: (call) => this.#serve(call),
      repeatMs: REPEAT_MS,
      repeatsMax: REPEATS_MAX,
    });
  }

  /** Has a member, which may be this one, carry out a call. */
  async call(name: string, call: MemberCall): Promise<Answer> {
    const { member, runtime } = this.#parts;
    const node = member.idOf(name);
    const answer = await (node === runtime.self ? this.#serve(call) : this.#calls.call(node, call));
    if (answer !== null) return answer;
    throw new ProblemError("ha.node-silent", `"${name}" does not answer`);
  }

  onFrame(from: NodeId, bytes: Uint8Array): void {
    this.#calls.onFrame(from, bytes);
  }

  close(): void {
    this.#calls.close();
    this.#logs.closeAll();
  }

  async #serve(call: MemberCall): Promise<Answer> {
    switch (call.kind) {
      case "restart":
        return await this.#restart(call.ids.map(checked), call.key);
      case "restart-progress":
        return this.#parts.runtime.node.ha.restartProgress(call.ids.map(checked));
      case "restart-follower":
        return await this.#restartFollower(checked(call.id), call.run);
      case "share-config":
        return await this.#configure(checked(call.id));
      case "settle-follower":
        return await this.#settleFollower(checked(call.id));
      case "reload":
        return await this.#reload(checked(call.id));
      case "open-log": {
        const { id, reader, lines, follow, ageMs } = call;
        const since = ageMs === null ? null : Math.floor((Date.now() - ageMs) / 1000);
        const range = { lines: Math.min(lines, LOG_LINES_MAX), follow, since };
        const command = this.#logCommand(checked(id), range);
        return command === null
          ? { outcome: "unsupported", text: `${id} runs no program that has a log` }
          : this.#logs.open(reader, command);
      }
      case "list-addresses": {
        const all = inMemory("/proc/net", listHostAddresses).slice(0, ADDRESSES_MAX);
        return { ...DONE, text: all.map(({ address, name }) => `${address} ${name}`).join("\n") };
      }
      case "reach": {
        const { spec, self } = this.#parts.runtime;
        // The peer port is the one that a firewall most likely lets through.
        const port = parseAddress(memberOf(spec, self)?.peer ?? "")?.port ?? 0;
        const target = { hostname: call.to, port };
        return { ...DONE, text: await reachFrom(call.from, target) ?? "" };
      }
      case "compare":
        return await this.#compare(call);
      case "try-host":
        return { outcome: "done", text: JSON.stringify(await runTrial(call.trial)) };
      case "inspect-storage":
        return { ...DONE, text: JSON.stringify(await reportStorage(call.question)) };
      case "measure-pool": {
        const room = await (call.isZfs ? ZFS : LVM).measureRoom(call.pool, call.volumes);
        return { ...DONE, text: JSON.stringify(room) };
      }
      case "ask-service":
        return { ...DONE, text: JSON.stringify(await this.#parts.services.askService(call.name)) };
      case "be-client": {
        const { spec, self } = this.#parts.runtime;
        const reply = await askAsClient(call.request, memberOf(spec, self)?.name ?? "");
        return { ...DONE, text: JSON.stringify(reply) };
      }
      case "snapshots":
        return await this.#parts.snapshots.serve(call.name, call.call);
      case "backup-progress":
        return { ...DONE, text: this.#parts.serviceBackups.describeProgress(call.name, call.task) };
      case "read-log":
        return await this.#logs.read(call.reader);
      case "close-log":
        this.#logs.close(call.reader);
        return DONE;
    }
  }

  async #restart(ids: readonly ResourceId[], key: string): Promise<Answer> {
    const writers = ids.filter((id) => this.#instanceOf(id) !== null);
    for (const id of writers) {
      const why = await this.#checkRestart(id);
      if (why !== null) return { outcome: "failed", text: `${id} would not start again: ${why}` };
    }
    // As before a planned move, the slow part of the shutdown is done while the server still serves.
    await Promise.all(
      writers.map((id) => this.#parts.databases.ask(["flush", nameIn(id)], KEEPER_MS)),
    );
    const answer = await this.#ask((tag) => ({ request: "ha.restart-resources", tag, ids, key }));
    if (answer.outcome !== "done") return answer;
    for (const id of writers) this.#instanceOf(id)?.restarts.ofWriter();
    return answer;
  }

  async #compare(call: Extract<MemberCall, { kind: "compare" }>): Promise<Answer> {
    const local = this.#instanceOf(checked(call.id))?.local;
    if (!local?.server.compare) return { outcome: "failed", text: "a node has no such instance" };
    return await local.server.compare(call.step, (node, step) => this.call(node, { ...call, step }))
      .catch((error): Answer => ({ outcome: "failed", text: reasonOf(error, local) }));
  }

  async #checkRestart(id: ResourceId): Promise<string | null> {
    const local = this.#instanceOf(id)?.local;
    if (local === undefined) return null;
    return await local.server.checkConfig?.().catch((error) => reasonOf(error, local)) ?? null;
  }

  async #restartFollower(id: ResourceId, run: string): Promise<Answer> {
    const restarts = this.#instanceOf(id)?.restarts;
    if (restarts === undefined) {
      return { outcome: "pending", text: "its node has not found the instance yet" };
    }
    const updated = restarts.isAsked(run) ? DONE : await this.#updateConfig(id);
    return updated.outcome === "done" ? restarts.ofFollower(run) : updated;
  }

  async #settleFollower(id: ResourceId): Promise<Answer> {
    const updated = await this.#updateConfig(id);
    if (updated.outcome !== "done") return updated;

    const config = this.#instanceOf(id)?.local.config;
    if (config === undefined) return { outcome: "unsupported", text: "it shares no configuration" };
    return config.settledRun
      ? { outcome: "done", text: config.settledRun }
      : { outcome: "pending", text: "its server is restarting" };
  }

  /** Gives this instance the writer's present files, which would otherwise arrive seconds later. */
  async #updateConfig(id: ResourceId): Promise<Answer> {
    const { databases, member, runtime } = this.#parts;
    if (this.#instanceOf(id)?.local.config === undefined) return DONE;
    const writer = databases.status().find(({ name }) => name === nameIn(id))?.writer ?? null;
    if (writer !== null && member.idOf(writer) !== runtime.self) {
      const { outcome, text } = await this.call(writer, { kind: "share-config", id });
      if (outcome !== "done") return { outcome: "failed", text: `on ${writer}, ${text}` };
      await member.barrier();
    }
    return await this.#configure(id);
  }

  async #configure(id: ResourceId): Promise<Answer> {
    const status = await this.#parts.databases.ask(["configure", nameIn(id)], KEEPER_MS);
    const why = status === DATABASE_ANSWERS.yes
      ? this.#instanceOf(id)?.local.config?.warning ?? null
      : "the instance is too busy to compare its configuration";
    return why === null ? DONE : { outcome: "failed", text: why };
  }

  async #reload(id: ResourceId): Promise<Answer> {
    const { ha } = this.#parts.runtime.node;
    const instance = this.#instanceOf(id);
    if (instance !== null) return await reloadServer(instance.local, () => this.#updateConfig(id));
    const isSignal = signalIn(ha.definitionOf(id)?.reload ?? []) !== null;
    const before = isSignal ? await this.#lastLines(id) : [];
    const answer = await this.#ask((tag) => ({ request: "ha.reload", tag, id }));
    if (answer.outcome !== "done" || !isSignal) return answer;
    await pause(ECHO_MS);
    const after = ha.restartProgress([id]);
    if (after.outcome === "failed") return after;
    return { outcome: "done", text: addedTo(before, await this.#lastLines(id)).join("\n") };
  }

  async #lastLines(id: ResourceId): Promise<readonly string[]> {
    const command = this.#logCommand(id, ECHO);
    const env = { PATH: this.#parts.processes.places.path };
    const text = command && await runBounded(command, { ...ECHO_BOUNDS, env }).catch(() => null);
    return text?.split("\n").filter((line) => line !== "") ?? [];
  }

  /** Returns null for a resource without a log. */
  #logCommand(id: ResourceId, range: LogRange): readonly string[] | null {
    const { runtime, processes, run } = this.#parts;
    const started = readNote(processes.note(id) ?? "");
    const action = (started ?? runtime.node.ha.definitionOf(id))?.action;
    if (action === undefined) throw new ProblemError("ha.no-such-resource", `"${id}" is unknown`);
    const source = kindOfAction(action).logSource?.(action);
    return source === undefined ? null : logCommand({ id, source, run }, range);
  }

  /** Returns this host's instance of the database whose resource this is; null if there is none. */
  #instanceOf(id: ResourceId): ReturnType<ReplicatedDatabases["instanceOf"]> {
    const { runtime, databases } = this.#parts;
    const action = runtime.node.ha.definitionOf(id)?.action;
    if (action?.kind !== "ocf" || engineOf(action) === null) return null;
    return databases.instanceOf(nameIn(id));
  }

  async #ask(request: (tag: Tag) => Request): Promise<Answer> {
    // A reload may have to wait for a check, and for the agent's metadata.
    const fact = await this.#parts.member.ask(request, 3 * RELOAD_MS);
    assert(fact.fact === "ha.answer", "A request about a resource has an answer");
    return fact.answer;
  }
}

function nameIn(id: ResourceId): string {
  return id.slice(id.indexOf(":") + 1);
}

function checked(id: string): ResourceId {
  if (isResourceId(id)) return id;
  throw new ProblemError("ha.no-such-resource", "its ID is not valid");
}

/** Returns the lines of `after` that follow those of `before`; both are the end of one log. */
export function addedTo(before: readonly string[], after: readonly string[]): readonly string[] {
  for (let shared = Math.min(before.length, after.length); shared > 0; shared--) {
    if (before.slice(-shared).every((line, at) => line === after[at])) return after.slice(shared);
  }
  return after;
}
