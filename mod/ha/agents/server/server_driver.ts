/**
 * Driver for resources of kind `server`. The data worker boots the container, and the host's systemd
 * supervises it; see `DESIGN.md`.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { DEGRADED } from "../../../base/problem/running_faults.ts";
import { serverLinks, type ServerStart, serverUnit } from "../../../base/server/boot.ts";
import { parseDataResult, REQUEST_VARIABLE } from "../../../base/shell/data_verbs.ts";
import { DATA_WORKER } from "../../../base/shell/data_worker.ts";
import type { Millis } from "../../../base/time.ts";
import type {
  AddressSpec,
  Operation,
  OperationResult,
  ProcessHealth,
  Undo,
} from "../../../host/ports.ts";
import {
  type Done,
  type DriverPorts,
  GRACE_MS,
  holdFor,
  type KindDriver,
  type MonitorSpec,
  once,
  readNote,
  type Starting,
  type StartSpec,
  unchecked,
  undoHeld,
} from "../agent_driver.ts";
import { Announcer } from "../ip/announcer.ts";
import { readUnit, SYSTEMCTL } from "../systemd/unit.ts";
import { findInnerFault, judgeContainer, reportCommand } from "./health.ts";
import type { ServerAction } from "./server.ts";

/** A shutdown may wait for several units in a row, each for systemd's default of 90 s. */
export const SERVER_TIMEOUTS = { start: 100_000, stop: 300_000, monitor: 20_000 } as const;

/** A server's systemd is briefly silent at both ends of a boot, and during its own upgrade. */
const SILENT_CHECKS_MAX = 3;
const WORDS_MAX = 300;
/** Takes a unit that has ended, and the links. */
const REMOVE_REMAINS = `systemctl reset-failed -- "$0" 2> /dev/null
for link; do ip link delete "$link" 2> /dev/null || [ ! -e "/sys/class/net/$link" ] || exit; done`;

/** Boots, watches and shuts down whole servers. */
export class ServerDriver implements KindDriver<ServerAction> {
  readonly #ports: DriverPorts;
  readonly #announcer: Announcer;
  readonly #silentChecks = new Map<ResourceId, number>();
  #onSuspected: (id: ResourceId) => void = () => {};

  constructor(ports: DriverPorts) {
    this.#ports = ports;
    this.#announcer = new Announcer(
      ports.address,
      ports.clock,
      (uplink) => ports.address.link(uplink.interface) !== "missing",
    );
  }

  onSuspected(listener: (id: ResourceId) => void): void {
    this.#onSuspected = listener;
  }

  prepare({ action }: StartSpec<ServerAction>): () => void {
    const place = this.#findPlace(action);
    return place === null ? () => {} : this.#ports.address.prepareProbe(place);
  }

  start(spec: Starting<ServerAction>, done: Done): void {
    const { address } = spec.action;
    const place = this.#findPlace(spec.action);
    if (place === null) {
      return done({ why: `no interface is in the subnet of ${address}`, scope: "node" });
    }
    if (this.#ports.address.has(place)) return done(once(`this host has ${address} itself`));

    this.#ports.address.probe(place, (result) => {
      if ("failure" in result) return done({ why: result.failure, scope: "node" });
      if (result.holder === null) return this.#boot(spec, place.interface, done);
      done(once(`${address} is in use: ${result.holder} answers for it on "${place.interface}"`));
    });
  }

  /** A server that has not shut down in time is killed, which its files survive like a power cut. */
  stop({ id, action }: StartSpec<ServerAction>, graceMs: Millis | null, done: Done): void {
    this.#announcer.end(id);
    this.#silentChecks.delete(id);
    const command = SYSTEMCTL.stop(serverUnit(action.name));
    const timeoutMs = graceMs ?? SERVER_TIMEOUTS.stop;
    this.#run(
      { id, command, timeoutMs, role: "undo" },
      () => undoHeld(this.#ports.process, id, done),
    );
  }

  monitor(spec: MonitorSpec<ServerAction>, done: (health: ProcessHealth) => void): void {
    const { id, action } = spec;
    if (this.#ports.process.note(id) === null) return done({ state: "stopped" });

    const command = SYSTEMCTL.show(serverUnit(action.name)).toSpliced(
      2,
      0,
      "--property=ExecMainStatus",
    );
    this.#look(spec, command, (shown) => {
      const unit = readUnit(shown);
      if ("why" in unit) return done(unchecked(`has no result: ${unit.why}`));
      this.#watch(id, Number(unit.get("MainPID")));

      const container = judgeContainer(unit);
      const fault = container.state === "running" ? this.#findLinkFault(action) : container;
      if (fault !== null) {
        this.#announcer.end(id);
        return done(fault);
      }
      this.#announce(id, action);
      this.#lookInside(spec, done);
    });
  }

  /** Connects the server without a probe, because no other node was given it. */
  onResume(id: ResourceId): void {
    const { process: processes, address } = this.#ports;
    const action = readNote(processes.note(id) ?? "")?.action;
    if (action?.kind !== "server" || processes.refusal(id) !== null) return;

    // The next check finds a failure.
    address.setLink?.(serverLinks(action.name).uplink, "up");
    processes.made(id);
    this.#announcer.end(id);
    this.#announce(id, action);
  }

  #boot(starting: Starting<ServerAction>, parent: string, done: Done): void {
    const { process: processes } = this.#ports;
    const { id, action } = starting;
    const spec = { ...starting, action: { ...action, interface: parent } };

    holdFor(processes, { spec, undo: this.#listUndoSteps(action) }, (refused) => {
      if (refused !== null) return done(once(refused));
      const request: ServerStart = { ...action, parent };
      this.#run({
        id,
        command: ["/bin/sh", "-c", `${DATA_WORKER}; data_worker call start-server`],
        environment: { ...processes.places.worker, [REQUEST_VARIABLE]: JSON.stringify(request) },
        timeoutMs: spec.timeoutMs ?? SERVER_TIMEOUTS.start,
        role: "start",
      }, ({ status, failure, output }) => {
        const words = output.trim().split("\n").at(-1)?.slice(0, WORDS_MAX);
        if (status !== 0) return done(once(failure?.why ?? (words || `it exited with ${status}`)));
        this.#announcer.end(id);
        this.#announce(id, action);
        this.#watch(id, parseDataResult<"start-server">(output));
        done(null);
      });
    });
  }

  #listUndoSteps({ name }: ServerAction): readonly Undo[] {
    const { uplink, downlink } = serverLinks(name);
    const step = { undo: "command", environment: this.#environment, timeoutMs: GRACE_MS } as const;
    return [
      { undo: "link", interface: uplink },
      { ...step, command: SYSTEMCTL.end(serverUnit(name)) },
      { ...step, command: ["/bin/sh", "-c", REMOVE_REMAINS, serverUnit(name), uplink, downlink] },
    ];
  }

  #watch(id: ResourceId, pid: number): void {
    if (pid > 0) this.#ports.process.watch?.(id, { pid }, () => this.#onSuspected(id));
  }

  #findLinkFault(action: ServerAction): ProcessHealth | null {
    const { address } = this.#ports;
    if (address.link(action.interface ?? "") === "down") {
      return {
        state: "failed",
        why: `the link on "${action.interface}" is down`,
        isLinkDown: true,
      };
    }

    // The downlink has no carrier while the server keeps its own interface down.
    const { uplink, downlink } = serverLinks(action.name);
    const isCut = ["down", "missing"].includes(address.link(uplink)) ||
      address.link(downlink) === "missing";
    return isCut ? { state: "failed", why: `its link ${uplink} is disconnected` } : null;
  }

  #lookInside(spec: MonitorSpec<ServerAction>, done: (health: ProcessHealth) => void): void {
    const { id, action } = spec;
    this.#look(spec, reportCommand(serverUnit(action.name)), ({ output }) => {
      const fault = findInnerFault(output, action.address);
      const silentChecks = fault === null ? (this.#silentChecks.get(id) ?? 0) + 1 : 0;
      this.#silentChecks.set(id, silentChecks);
      const why = silentChecks > SILENT_CHECKS_MAX
        ? `${DEGRADED}: its systemd does not answer`
        : fault;
      done({ state: "running", ...(why !== null && { why }) });
    });
  }

  /** The announcements leave through the uplink, so they have the server's MAC, and end with it. */
  #announce(id: ResourceId, { name, address }: ServerAction): void {
    this.#announcer.begin(id, { address, prefix: 0, interface: serverLinks(name).uplink }, false);
  }

  #findPlace({ address, interface: given }: ServerAction): AddressSpec | null {
    const parent = given ?? this.#ports.address.find(address)?.interface;
    return parent === undefined ? null : { address, prefix: 0, interface: parent };
  }

  get #environment(): Record<string, string> {
    return { PATH: this.#ports.process.places.path, LC_ALL: "C" };
  }

  #look(
    spec: StartSpec,
    command: readonly string[],
    done: (result: OperationResult) => void,
  ): void {
    const timeoutMs = spec.timeoutMs ?? SERVER_TIMEOUTS.monitor;
    this.#run({ id: spec.id, command, timeoutMs, role: "look" }, done);
  }

  #run(
    operation: Omit<Operation, "environment" | "output"> & Partial<Operation>,
    done: (result: OperationResult) => void,
  ): void {
    const environment = { ...this.#environment, ...operation.environment };
    this.#ports.process.operate({ ...operation, environment, output: "all" }, done);
  }
}
