/**
 * The steps from a virtual machine's definition to a running guest, which a start and a migration
 * share.
 *
 * @module
 */
import manifest from "../../../../deno.json" with { type: "json" };
import { crc32 } from "../../../base/codec/checksum.ts";
import { encodeText } from "../../../base/codec/bytes.ts";
import type { ResourceId } from "../../../base/id.ts";
import { SKIPS_FLUSHES } from "../../../base/problem/running_faults.ts";
import { after, type Instant, type Millis } from "../../../base/time.ts";
import type { ProcessPort } from "../../../host/ports.ts";
import type { VmAction } from "../action.ts";
import { type Done, holdFor, once, printNote, type Starting } from "../agent_driver.ts";
import type { Failure } from "../ocf/ocf.ts";
import { statusIn } from "./qmp.ts";
import { type QmpCommand, type QmpPorts, type QmpResult, talk } from "./qmp_client.ts";
import { flashBytes, monitorPath, prepareVariables, QEMU } from "./qemu_command.ts";
import { findGuestExit } from "../../gate/guest_exits.ts";
import { tapName, vmCommand } from "./qemu_command.ts";
import { readVmConfig, type VmConfig, type VmReading } from "./config.ts";
import { replicatedDisks } from "./devices.ts";
import { connectDisks, type DiskPlace, withDevices } from "./late_disks.ts";
import { VmDisks } from "./replicated_disks.ts";
import { definitionFailure, healthOfMachine, remarksOf, VM_TIMEOUTS } from "./vm.ts";
import { needsIoUring } from "./write_through.ts";

/** Interval between two checks of QEMU's state. */
const LOOK_MS: Millis = 100;
/** How long QEMU's monitor may take to answer, unless the caller allows more. */
export const ANSWER_MS: Millis = 5000;
/**
 * The QEMU command that tells network switches a virtual machine's new location. QEMU sends RARP
 * frames from each network card; a guest with virtio also announces its addresses itself.
 */
const ANNOUNCE: QmpCommand = {
  execute: "announce-self",
  arguments: { initial: 50, max: 550, rounds: 5, step: 100 },
};

/** The host services used to start and control a virtual machine. */
export interface VmPorts extends QmpPorts {
  readonly process: ProcessPort;
}

/** A virtual machine that is being started, and the deadline for the start. */
export interface Start {
  readonly id: ResourceId;
  readonly vmid: number;
  readonly config: VmConfig;
  readonly end: Instant;
  readonly gate?: Starting["gate"];
}

/**
 * Extra command-line arguments for a virtual machine that is created as the target of a live
 * migration, and extra fields for the saved record of how it was started.
 */
export interface Receiving {
  readonly words: readonly string[];
  readonly note: Pick<VmAction, "received">;
}

type Begun = { readonly start: Start; readonly reading: VmReading };

/** Creates virtual machines, and lets them run. */
export class QemuStart {
  readonly #ports: VmPorts;
  readonly disks: VmDisks;

  constructor(ports: VmPorts) {
    this.#ports = ports;
    this.disks = new VmDisks(ports.process);
  }

  /** Prepares a start, or returns why the virtual machine cannot run here. */
  begin(spec: Starting<VmAction>): Failure | Begun {
    const { id, action: { vmid, file } } = spec;
    const reading = readVmConfig(file?.text ?? "");
    const { config } = reading;
    const fault = definitionFailure(reading) ?? this.#bridgeFailure(config);
    if (fault !== null) return fault;
    const limitMs = spec.timeoutMs ?? VM_TIMEOUTS.start;
    const end = after(this.#ports.clock.now(), limitMs);
    return { start: { id, vmid, config, end, gate: spec.gate }, reading };
  }

  /**
   * Returns a checksum of the command line and, with KVM, of the host's processor type. If the
   * checksum is the same on both nodes of a migration, the virtual machines there have the same
   * hardware. QEMU itself does not ensure that: it does not compare the features of the processors.
   */
  buildOf({ vmid, config }: Pick<Start, "vmid" | "config">): number {
    const { guest } = this.#ports;
    const kvm = guest.kvm();
    const words = vmCommand(config, { vmid, kvm, sockets: "" });
    const processor = kvm && config.kvm ? guest.processor() : "";
    return crc32(encodeText(JSON.stringify([words, processor])));
  }

  /**
   * True if the virtual machine is known to have been started with different hardware from what
   * `config` describes.
   */
  isOutdated({ vmid, build, version }: VmAction, config: VmConfig): boolean {
    if (build === undefined || version !== manifest.version) return false;
    return this.buildOf({ vmid, config }) !== build;
  }

  /** Creates the virtual machine, halted, and connects its network cards to their bridges. */
  launch(spec: Starting<VmAction>, begun: Begun, receiving: Receiving | null, done: Done): void {
    const { process: processes } = this.#ports;
    const { id, config } = begun.start;
    const environment = { PATH: processes.places.path };
    // Allow all of the remaining start timeout: QEMU is large, and a busy host takes seconds to
    // load it for the first time.
    const timeoutMs = this.#left(begun.start);
    const look = { id, command: [QEMU, "--version"], environment, timeoutMs } as const;
    processes.operate({ ...look, role: "look", output: "all" }, ({ failure, output: version }) => {
      if (failure !== null) {
        const why = failure.absent ? `${QEMU} is not installed here` : failure.why;
        return done({ why, scope: "node" });
      }
      const names = replicatedDisks(config);
      if (receiving !== null && names.length > 0 && !isAtLeast(version, 6, 1)) {
        return done(once("its replicated disks can be migrated live only with QEMU 6.1 or later"));
      }
      this.disks.find(spec, names, (places) => {
        if ("why" in places) return done(places);
        this.#create(spec, { ...begun, version, places, receiving }, done);
      });
    });
  }

  #create(
    spec: Starting<VmAction>,
    { start, reading, version, places, receiving }: Begun & {
      readonly version: string;
      readonly places: readonly DiskPlace[];
      readonly receiving: Receiving | null;
    },
    done: Done,
  ): void {
    const { process: processes, guest } = this.#ports;
    const { id, vmid } = start;
    const ioUring = needsIoUring(version) ? places.map(({ device }) => device) : [];
    const skipsFlushes = ioUring.length > 0 && !guest.allowsIoUring();
    const remarks = [...(skipsFlushes ? [SKIPS_FLUSHES] : []), ...remarksOf(reading)];
    // Omit the definition file from the saved start parameters: a running virtual machine is
    // identified by its VMID alone.
    const known = { file: null, by: "qemu", remarks } as const;
    const disks = places.map(({ name }) => name);
    const action: VmAction = {
      ...{ ...spec.action, ...known, ...(disks.length > 0 && { disks }) },
      ...{ build: this.buildOf(start), version: manifest.version, ...receiving?.note },
      exit: findGuestExit(spec.action),
    };
    const note = printNote({ ...spec, action });
    holdFor(processes, { spec, undo: this.disks.demotions(places), note }, (refused) => {
      if (refused !== null) {
        this.disks.release(id);
        return done(once(refused));
      }
      const config = withDevices(start.config, places);
      const sockets = guest.socketsOf(id);
      // Attach a migrating machine's replicated disks later: the source node has not released them.
      const late = new Map(
        receiving === null ? [] : places.map(({ device, bytes }) => [device, bytes]),
      );
      const words = vmCommand(config, { vmid, kvm: guest.kvm(), sockets, late, ioUring });
      const command = [...knownTo(version, words), ...receiving?.words ?? []];
      const launch: Done = (unprepared) => {
        if (unprepared !== null) return done(unprepared);
        const environment = { PATH: processes.places.path };
        processes.start({ id, command, environment, directory: null }, (why) => {
          if (why !== null) return done(once(why));
          processes.made(id);
          this.#awaitMonitor(start, done);
        });
      };
      if (receiving !== null) return launch(null);
      this.disks.promote({ id, timeoutMs: this.#left(start) }, places, (failure) => {
        if (failure !== null) return done(failure);
        this.#prepare(start, prepareVariables(config), launch);
      });
    });
  }

  /**
   * Acquires the replicated disks of a virtual machine that has arrived here by live migration, and
   * attaches them to QEMU.
   */
  connect(spec: Starting<VmAction>, start: Start, done: Done): void {
    const { id } = start;
    const names = replicatedDisks(start.config);
    if (names.length === 0) return done(null);
    this.disks.find(spec, names, (places) => {
      if ("why" in places) return done(places);
      this.disks.promote({ id, timeoutMs: this.#left(start) }, places, (failure) => {
        if (failure !== null) return done(failure);
        this.#attach(start, places, done);
      });
    });
  }

  /** Asks QEMU itself for its version, because another daemon may have started it. */
  #attach(start: Start, places: readonly DiskPlace[], done: Done): void {
    const config = withDevices(start.config, places);
    this.talk(start.id, [], (greeting) => {
      if ("why" in greeting) return done(once(greeting.why));
      const commands = connectDisks(config, {
        places,
        firmwareBytes: flashBytes(config),
        usesIoUring: needsIoUring(greeting.version),
      });
      this.talk(start.id, commands, (result) => done("why" in result ? once(result.why) : null));
    });
  }

  #left({ end }: Start): Millis {
    return Math.max(ANSWER_MS, end - this.#ports.clock.now());
  }

  /** Runs the command, if any, that initializes the volume for the firmware's variables. */
  #prepare(start: Start, command: readonly string[] | null, done: Done): void {
    if (command === null) return done(null);
    const { process: processes } = this.#ports;
    const { id } = start;
    const environment = { PATH: processes.places.path };
    const timeoutMs = this.#left(start);
    const ask = { id, command, environment, timeoutMs, role: "start", output: "all" } as const;
    processes.operate(ask, ({ status, failure, output }) => {
      if (status === 0) return done(null);
      const why = failure?.why ?? (output.trim() || `exit status ${status}`);
      done({ why: `efidisk0 is empty and cannot be prepared: ${why}`, scope: "node" });
    });
  }

  /** Unpauses the virtual machine, and waits until it is running. */
  letRun(start: Start, done: Done): void {
    const { id, config: { nets } } = start;
    const commands: QmpCommand[] = nets.filter(({ linkDown }) => linkDown).map(({ at }) => ({
      execute: "set_link",
      arguments: { name: `net${at}`, up: false },
    }));
    commands.push({ execute: "cont" });
    if (nets.some(({ bridge }) => bridge !== null)) commands.push(ANNOUNCE);
    this.talk(id, commands, (result) => {
      if ("why" in result) return done(once(result.why));
      this.#awaitRunning(start, done);
    });
  }

  later(then: () => void): void {
    const { clock } = this.#ports;
    clock.timer(then).set(after(clock.now(), LOOK_MS));
  }

  talk(
    id: ResourceId,
    commands: readonly QmpCommand[],
    done: (result: QmpResult) => void,
    limitMs: Millis = ANSWER_MS,
  ): void {
    const path = monitorPath(this.#ports.guest.socketsOf(id));
    talk(this.#ports, { path, commands, limitMs }, done);
  }

  #bridgeFailure({ nets }: VmConfig): Failure | null {
    for (const { at, bridge } of nets) {
      const why = bridge === null ? null : this.#ports.guest.bridgeFault(bridge);
      if (why !== null) return { why: `net${at}: ${why}`, scope: "node" };
    }
    return null;
  }

  /**
   * Waits until the monitor of a new QEMU process answers, or the process has exited. QEMU accepts
   * connections early, but answers only after opening its disks, which can take a long time on slow
   * storage.
   */
  #awaitMonitor(start: Start, done: Done): void {
    const { id, end } = start;
    this.talk(id, [], (result) => {
      if ("answers" in result) return this.#join(start, done);
      this.#unlessEnded(id, done, () => {
        if (this.#ports.clock.now() >= end) return done(once(result.why));
        this.later(() => this.#awaitMonitor(start, done));
      });
    });
  }

  /** Connects the virtual machine's network cards to their bridges, once QEMU has created them. */
  #join({ vmid, config: { nets }, gate }: Start, done: Done): void {
    const refusal = gate?.cover() ?? null;
    if (refusal !== null) return done(once(refusal));

    for (const net of nets) {
      if (net.bridge === null) continue;
      const why = this.#ports.guest.attach(tapName(vmid, net), net.bridge);
      if (why !== null) return done(once(`net${net.at}: ${why}`));
    }
    done(null);
  }

  #awaitRunning(start: Start, done: Done): void {
    const { id, end } = start;
    this.talk(id, [{ execute: "query-status" }], (result) => {
      const status = "answers" in result ? statusIn(result.answers[0]) : null;
      if (status === "running") return done(null);
      const health = healthOfMachine(status);
      if (status !== null && health.state === "failed") return done(once(health.why));
      this.#unlessEnded(id, done, () => {
        const why = "why" in result
          ? result.why
          : `the virtual machine is not running: its state is "${status ?? "?"}"`;
        if (this.#ports.clock.now() >= end) return done(once(why));
        this.later(() => this.#awaitRunning(start, done));
      });
    });
  }

  #unlessEnded(id: ResourceId, done: Done, then: () => void): void {
    this.#ports.process.monitor({ id, command: null, timeoutMs: ANSWER_MS }, ({ state }) => {
      if (state === "running") return then();
      done(once("QEMU exited before the virtual machine started; see the resource's output"));
    });
  }
}

/**
 * Removes the `-action` option from the command line if QEMU is older than 6.0. Those versions do
 * not support the option, and keep running after a guest panic anyway.
 */
export function knownTo(version: string, words: readonly string[]): readonly string[] {
  const at = words.indexOf("-action");
  return isAtLeast(version, 6, 0) || at < 0 ? words : words.toSpliced(at, 2);
}

/** True if QEMU's `--version` output shows at least `major.minor`, or cannot be parsed. */
function isAtLeast(version: string, major: number, minor: number): boolean {
  const [, first, second] = /version (\d+)\.(\d+)/.exec(version) ?? [];
  return first === undefined || Number(first) > major ||
    (Number(first) === major && Number(second) >= minor);
}
