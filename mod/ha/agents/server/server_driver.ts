/**
 * Driver for resources of kind `server`. The data worker boots the container, and the host's systemd
 * supervises it; see `DESIGN.md`.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import { AWAITS_SHUTDOWN } from "../../../base/problem/running_faults.ts";
import {
  serverLinks,
  type ServerStart,
  serverUnit,
  TRANSIENT_UNITS,
} from "../../../base/server/boot.ts";
import { parseDataResult, REQUEST_VARIABLE } from "../../../base/shell/data_verbs.ts";
import { awaitCall, DATA_WORKER } from "../../../base/shell/data_worker.ts";
import type { Millis } from "../../../base/time.ts";
import type {
  AddressSpec,
  Operation,
  OperationResult,
  ProbeResult,
  ProcessHealth,
  Undo,
} from "../../../host/ports.ts";
import {
  type Done,
  type DriverPorts,
  endCommands,
  type GatedKind,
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
import { readUnit, SYSTEMCTL } from "../systemd/unit.ts";
import { ServerAnnouncements } from "./announcements.ts";
import { judgeContainer, reportCommand } from "./health.ts";
import { type AddressHolders, readKillCommand, recordKillCommand, ServerRun } from "./run.ts";
import { findServerExit, type ServerAction } from "./server.ts";
import { ServerShutdown, SILENCE_MAX_MS } from "./shutdown.ts";

/** By default, the server's own systemd limits its shutdown. */
export const SERVER_TIMEOUTS = { start: 100_000, stop: null, monitor: 20_000 } as const;

const WORDS_MAX = 300;
/** Takes a unit that has ended, and the links. */
const REMOVE_REMAINS =
  `[ ! -e "${TRANSIENT_UNITS}/$0" ] || systemctl reset-failed -- "$0" 2> /dev/null
for link; do
  path=/sys/class/net/$link
  [ ! -e "$path" ] || ip link delete "$link" 2> /dev/null || [ ! -e "$path" ] || exit
done`;
const START = {
  role: "start",
  command: ["/bin/sh", "-c", `${DATA_WORKER}; data_worker call start-server`],
} as const;

type OperationListener = (result: OperationResult) => void;

/** Boots, watches and shuts down whole servers. */
export class ServerDriver implements KindDriver<ServerAction> {
  readonly #ports: DriverPorts;
  readonly #announcements: ServerAnnouncements;
  readonly #runs = new Map<ResourceId, ServerRun>();
  #onSuspected: (id: ResourceId) => void = () => {};
  #onProgress: (id: ResourceId, text: string) => void = () => {};
  #onForcedStop: (id: ResourceId, why: string) => void = () => {};

  constructor(ports: DriverPorts) {
    this.#ports = ports;
    this.#announcements = new ServerAnnouncements(ports.address, ports.clock, ports.gate);
  }

  readonly gated: GatedKind<ServerAction> = {
    listLinks: ({ action }) => ({ names: new RegExp(`^${serverLinks(action.name).downlink}$`) }),
    findExit: ({ action }) => {
      const [mount] = this.#ports.gate?.listMountsBelow(`${action.root}/rootfs`) ?? [];
      return mount === undefined ? findServerExit(action) : `the host has mounted ${mount}`;
    },
  };

  onSuspected(listener: (id: ResourceId) => void): void {
    this.#onSuspected = listener;
  }

  onProgress(listener: (id: ResourceId, text: string) => void): void {
    this.#onProgress = listener;
  }

  onForcedStop(listener: (id: ResourceId, why: string) => void): void {
    this.#onForcedStop = listener;
  }

  /** No stop follows for the servers that are killed, and those that are paused are silent. */
  onKilled(spared: readonly ResourceId[]): void {
    for (const id of this.#runs.keys()) {
      this.#announcements.end(id);
      if (!spared.includes(id)) this.#runs.delete(id);
    }
  }

  prepare(spec: StartSpec<ServerAction>): () => void {
    const { process: processes } = this.#ports;
    const place = this.#findPlace(spec.action);
    if (place === null) return () => {};
    const ends = [place.address, ...listFurtherAddresses(spec)]
      .map((address) => this.#ports.address.prepareProbe({ ...place, address }));

    const environment = { ...this.#environment, ...processes.places.worker };
    const waiter = awaitCall("start-server");
    const dismiss = processes.preload?.({ ...START, id: spec.id, environment, waiter });
    return () => [...ends, dismiss].forEach((end) => end?.());
  }

  /**
   * Only the main address can refuse a start. The administrator may have given a further one to
   * another machine since, and the server must not stay down for that.
   */
  start(spec: Starting<ServerAction>, done: Done): void {
    const { address } = spec.action;
    const place = this.#findPlace(spec.action);
    if (place === null) {
      return done({ why: `no interface is in the subnet of ${address}`, scope: "node" });
    }
    if (this.#ports.address.has(place)) return done(once(`this host has ${address} itself`));

    this.#probeAll(place, listFurtherAddresses(spec), (result, holders) => {
      if ("failure" in result) return done({ why: result.failure, scope: "node" });
      if (result.holder === null) {
        return this.#boot(spec, { parent: place.interface, holders }, done);
      }
      done(once(`${address} is in use: ${result.holder} answers for it on "${place.interface}"`));
    });
  }

  /** A server that has not shut down in time is killed, which its files survive like a power cut. */
  stop({ id, action }: StartSpec<ServerAction>, graceMs: Millis | null, done: Done): void {
    const end: Done = (failure) => {
      this.#announcements.end(id);
      this.#runs.delete(id);
      done(failure);
    };
    let finish = () => undoHeld(this.#ports.process, id, end);
    if (graceMs === 0) return finish();
    const onEnded = () => finish = this.#beginCleanup({ id, action }, end);

    // These run as checks, so they can never get in the way of the cleanup after a lost lease.
    const run = (command: readonly string[], timeoutMs: Millis, next: OperationListener) =>
      this.#run({ id, command, timeoutMs, role: "look", output: "stdout" }, next);
    const onWaiting = (what: string) => this.#onProgress(id, `${id} ${AWAITS_SHUTDOWN} ${what}`);
    // Without a network, units may wait in vain, while the clients wait for the other host.
    const limitMs = graceMs ?? (this.#findLinkFault(action) === null ? null : SILENCE_MAX_MS);

    new ServerShutdown({ clock: this.#ports.clock, run, onWaiting, onEnded }, action, limitMs).run(
      (kill) => {
        if (kill === null) return finish();
        this.#onForcedStop(id, kill);
        run(recordKillCommand(action, kill), GRACE_MS, finish);
      },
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
      // A stop may have ended meanwhile.
      if (this.#ports.process.note(id) === null) return done({ state: "stopped" });
      const supervisor = Number(unit.get("MainPID"));
      this.#watch(id, supervisor);

      const container = judgeContainer(unit);
      const fault = container.state === "running" ? this.#findLinkFault(action) : container;
      if (fault !== null) {
        this.#announcements.end(id);
        return done(fault);
      }
      const run = this.#announce(id, action);
      this.#readLastKill(spec, run, () => this.#lookInside(spec, { run, supervisor }, done));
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
    this.#announcements.end(id);
    this.#announce(id, action);
  }

  /**
   * Removes the remains of a server whose unit has ended, while its shutdown still reads the journal.
   * Once the returned function has been called too, `done` gets the result.
   */
  #beginCleanup({ id, action }: Pick<StartSpec<ServerAction>, "id" | "action">, done: Done) {
    const { process: processes } = this.#ports;
    const kill = SYSTEMCTL.end(serverUnit(action.name)).join();
    const undo = this.#listUndoSteps(action)
      .filter((step) => step.undo !== "command" || step.command.join() !== kill);
    processes.amend({ id, undo, note: processes.note(id) ?? "" });

    let result: Parameters<Done> | null = null;
    let isAwaited = false;
    const conclude: Done = (failure) => isAwaited ? done(failure) : result = [failure];
    processes.undo(
      id,
      (why) => why === null ? endCommands(processes, id, conclude) : conclude(once(why)),
    );
    return () => result === null ? void (isAwaited = true) : done(...result);
  }

  /** Probes all addresses at once. `holders` has those further ones for which a machine answers. */
  #probeAll(
    place: AddressSpec,
    further: readonly string[],
    done: (main: ProbeResult, holders: AddressHolders) => void,
  ): void {
    const results = new Map<string, ProbeResult>();
    const holders = new Map<string, string>();
    for (const address of [place.address, ...further]) {
      this.#ports.address.probe({ ...place, address }, (result) => {
        results.set(address, result);
        if ("holder" in result && result.holder !== null) holders.set(address, result.holder);
        const main = results.get(place.address);
        if (main !== undefined && results.size > further.length) done(main, holders);
      });
    }
  }

  #boot(
    starting: Starting<ServerAction>,
    { parent, holders }: { readonly parent: string; readonly holders: AddressHolders },
    done: Done,
  ): void {
    const { process: processes } = this.#ports;
    const { id, action } = starting;
    const spec = { ...starting, action: { ...action, interface: parent } };

    holdFor(processes, { spec, undo: this.#listUndoSteps(action) }, (refused) => {
      if (refused !== null) return done(once(refused));
      const server: ServerStart = { ...action, parent, gate: starting.gate };
      const request = JSON.stringify(server);
      this.#run({
        ...START,
        id,
        environment: { ...processes.places.worker, [REQUEST_VARIABLE]: request },
        request,
        timeoutMs: spec.timeoutMs ?? SERVER_TIMEOUTS.start,
      }, ({ status, failure, output }) => {
        const words = output.trim().split("\n").at(-1)?.slice(0, WORDS_MAX);
        if (status !== 0) return done(once(failure?.why ?? (words || `it exited with ${status}`)));
        this.#runs.set(id, new ServerRun(this.#ports.clock.now(), holders));
        this.#announcements.end(id);
        this.#announce(id, action);
        this.#watch(id, parseDataResult<"start-server">(output));
        done(null);
      });
    });
  }

  #listUndoSteps({ name }: ServerAction): readonly Undo[] {
    const { uplink, downlink, bridgePort } = serverLinks(name);
    const links = [uplink, downlink, bridgePort];
    const step = { undo: "command", environment: this.#environment, timeoutMs: GRACE_MS } as const;
    return [
      { undo: "link", interface: uplink },
      { ...step, command: SYSTEMCTL.end(serverUnit(name)) },
      { ...step, command: ["/bin/sh", "-c", REMOVE_REMAINS, serverUnit(name), ...links] },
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

  #readLastKill(spec: MonitorSpec<ServerAction>, run: ServerRun, next: () => void): void {
    if (run.knowsLastKill) return next();
    this.#look(spec, readKillCommand(spec.action), ({ status, output }) => {
      run.noteLastKill(status === 0 ? output : "");
      next();
    });
  }

  #lookInside(
    spec: MonitorSpec<ServerAction>,
    { run, supervisor }: { readonly run: ServerRun; readonly supervisor: number },
    done: (health: ProcessHealth) => void,
  ): void {
    const { address, clock } = this.#ports;
    const { name } = spec.action;
    this.#look(spec, reportCommand(serverUnit(name), supervisor), ({ output: report }) => {
      const addresses = address.containers?.list(serverLinks(name).downlink) ?? null;
      done(run.judge(spec, { report, addresses }, clock.now()));
    });
  }

  /** Returns the server's present run, which may have begun under an earlier daemon. */
  #announce(id: ResourceId, action: ServerAction): ServerRun {
    const run = this.#runs.get(id) ?? new ServerRun(this.#ports.clock.now(), new Map());
    this.#runs.set(id, run);
    this.#announcements.follow(id, action, [...run.holders.keys()]);
    return run;
  }

  #findPlace({ address, interface: given }: ServerAction): AddressSpec | null {
    const parent = given ?? this.#ports.address.find(address)?.interface;
    return parent === undefined ? null : { address, prefix: 0, interface: parent };
  }

  get #environment(): Record<string, string> {
    return { PATH: this.#ports.process.places.path, LC_ALL: "C" };
  }

  #look(spec: StartSpec, command: readonly string[], done: OperationListener): void {
    const timeoutMs = spec.timeoutMs ?? SERVER_TIMEOUTS.monitor;
    this.#run({ id: spec.id, command, timeoutMs, role: "look" }, done);
  }

  #run(
    operation: Omit<Operation, "environment" | "output"> & Partial<Operation>,
    done: OperationListener,
  ): void {
    const environment = { ...this.#environment, ...operation.environment };
    this.#ports.process.operate({ output: "all", ...operation, environment }, done);
  }
}

/** Returns the addresses that the server's source had besides the main one. */
function listFurtherAddresses({ action, service }: StartSpec<ServerAction>): string[] {
  return (service?.server?.addresses ?? []).filter((address) => address !== action.address);
}
