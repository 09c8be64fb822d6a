/**
 * A simulated SCSI disk for tests of code that sends commands to it: its ports answer in bytes as
 * devices do, with the peculiarities of real arrays. `fake_lun_state.ts` models the reservations.
 *
 * @module
 */
import { fromHex, toHex, Writer } from "../../mod/base/codec/bytes.ts";
import {
  allows,
  apply,
  FRESH,
  type LunState,
  registrations,
  report,
} from "../../mod/host/linux/disk/fake_lun_state.ts";
import type { ScsiFile } from "../../mod/host/linux/disk/scsi_path.ts";
import type { ReservationCommand, ReservationType } from "../../mod/host/ports.ts";
import type { ScsiCommand } from "../../mod/host/scsi/command.ts";
import type { Completion } from "../../mod/host/scsi/outcome.ts";

const NONE = "0".repeat(16);
const EMPTY = new Uint8Array(0);
const CONFLICT = 0x18;
const DID_NO_CONNECT = 1;

/**
 * One path to the disk. Several may share a nexus, because some arrays keep one registration for
 * two ports.
 */
export interface Port {
  readonly name: string;
  readonly nexus: string;
  /** While set, no command gets through. */
  dead: boolean;
}

/** See the module's documentation. */
export class ScsiTarget {
  state: LunState = FRESH;
  readonly ports: readonly Port[];
  /** Simulates LIO without the directory for its list of registrations. */
  unwritten = false;
  /** While set, it reports success without registering anything. */
  broken = false;
  /** Answer to REPORT CAPABILITIES; by default that of LIO. */
  capabilities = "0008010080ea0100";
  /** While set, REPORT CAPABILITIES fails. */
  mute = false;
  /** Bytes of each port's name in READ FULL STATUS; LIO omits what does not fit. */
  portBytes = 24;
  /** Vital product data page 83h. */
  identification = EMPTY;
  /** Called before each command, with the number of commands so far. */
  onCommand: (count: number) => void = () => {};
  #count = 0;
  /** Free for use by the {@link onCommand} callback. */
  struck = false;
  readonly #attentions = new Map<string, number[]>();

  /** The nexus of each port, in order; ports with the same nexus share their registration. */
  constructor(nexuses: readonly number[]) {
    this.ports = nexuses.map((nexus, at) => ({
      name: `/dev/sd${String.fromCharCode(97 + at)}`,
      nexus: nexus.toString(16).padStart(16, "0"),
      dead: false,
    }));
  }

  /** Opens a port by its name, as the kernel would. */
  open(name: string): ScsiFile | number {
    const port = this.ports.find((each) => each.name === name);
    const ENOENT = 2;
    if (port === undefined) return ENOENT;
    return { scsi: (command) => this.#run(port, command), close: () => {} };
  }

  /**
   * Another host removes all registrations for which `isOurs` is true, and checks that they are
   * gone.
   */
  eject(nexus: string, key: string, isOurs: (key: string) => boolean): void {
    for (;;) {
      const victim = this.state.registrations.find((each) => isOurs(each.key))?.key;
      if (victim === undefined) return;
      this.#reserve(nexus, { kind: "preempt", key, victim, type: 5 });
    }
  }

  #run(port: Port, { cdb, transfer }: ScsiCommand): Completion {
    if (port.dead) return { ...good(EMPTY), hostStatus: DID_NO_CONNECT };
    this.onCommand(this.#count++);
    const [opcode = 0, second = 0, page = 0] = cdb;
    if (opcode !== 0x12) {
      const attention = this.#attentions.get(port.name)?.shift();
      if (attention !== undefined) return sense(6, 0x2a, attention);
    }
    const room = transfer.way === "in" ? transfer.lengthMax : 0;
    const answer = (bytes: Uint8Array) => good(bytes.slice(0, room));
    switch (opcode) {
      case 0x00:
        return good(EMPTY);
      case 0x12:
        if ((second & 1) === 0) return answer(new Uint8Array(36));
        return page === 0x83 ? answer(this.identification) : sense(5, 0x24, 0);
      case 0x5e:
        return this.#read(second & 0x1f, room);
      case 0x5f:
        return transfer.way === "out" ? this.#write(port, cdb, transfer.bytes) : sense(5, 0x1a, 0);
      case 0x89:
        return allows(this.state, port.nexus, "write") ? sense(0xe, 0x1d, 0) : refused();
      case 0x9e:
        return answer(new Writer(32).u64(127).u32(512).bytes(new Uint8Array(20)).finish());
      default:
        return sense(5, 0x20, 0);
    }
  }

  #read(action: number, room: number): Completion {
    const { generation, keys, holder, type } = report(this.state);
    const answer = (body: Uint8Array) =>
      good(new Writer(8 + body.length).u32(generation).u32(body.length).bytes(body).finish());
    switch (action) {
      case 0:
        return answer(fromHex(keys.join("")) ?? EMPTY);
      case 1: {
        if (holder === null) return answer(EMPTY);
        const held = new Writer(16).bytes(fromHex(holder) ?? EMPTY).u32(0).u8(0).u8(type ?? 0);
        return answer(held.u16(0).finish());
      }
      case 2:
        return this.mute ? sense(4, 0x44, 0) : good(fromHex(this.capabilities) ?? EMPTY);
      default: {
        const list = registrations(this.state).map(({ key, holds }) =>
          new Writer(64 + this.portBytes).bytes(fromHex(key) ?? EMPTY).u32(0)
            .u8(holds === null ? 0 : 1).u8(holds ?? 0).u32(0).u16(1).u32(this.portBytes).u8(6)
            .bytes(new Uint8Array(this.portBytes - 1)).finish()
        );
        const fits: Uint8Array[] = [];
        let length = 8;
        for (const each of list) {
          length += each.length;
          if (length <= room) fits.push(each);
        }
        return answer(fromHex(fits.map(toHex).join("")) ?? EMPTY);
      }
    }
  }

  #write({ nexus }: Port, cdb: Uint8Array, list: Uint8Array): Completion {
    const action = (cdb[1] ?? 0) & 0x1f;
    const type = ((cdb[2] ?? 0) & 0x0f) as ReservationType;
    const [key, actionKey] = [toHex(list.subarray(0, 8)), toHex(list.subarray(8, 16))];
    const flags = { persist: null, allTargetPorts: false, initiatorPorts: [] };
    const commands: readonly (ReservationCommand | null)[] = [
      { kind: "register", old: key, key: actionKey, ...flags },
      { kind: "reserve", key, type },
      { kind: "release", key, type },
      { kind: "clear", key },
      { kind: "preempt", key, victim: actionKey, type, abort: false },
      { kind: "preempt", key, victim: actionKey, type, abort: true },
      { kind: "register", old: null, key: actionKey, ...flags },
    ];
    const command = commands[action];
    if (command === undefined || command === null) return sense(5, 0x24, 0);
    if (this.broken && command.kind === "register") return sense(2, 0x08, 0);
    const before = this.state;
    if (!this.#reserve(nexus, command)) return refused();
    const writes = this.unwritten && command.kind === "register" && this.state !== before;
    return writes ? sense(2, 0x08, 0) : good(EMPTY);
  }

  /**
   * Returns false for a conflict. A port that lost its registration reports that with its next
   * command.
   */
  #reserve(nexus: string, command: ReservationCommand): boolean {
    const next = apply(this.state, nexus, command);
    if ("failure" in next) return false;
    const left = new Set(next.registrations.map((each) => each.nexus));
    if (command.kind === "preempt") {
      const gone = this.state.registrations.filter((each) => !left.has(each.nexus));
      for (const port of this.ports) {
        if (!gone.some((each) => each.nexus === port.nexus)) continue;
        this.#attentions.set(port.name, [...this.#attentions.get(port.name) ?? [], 5]);
      }
    }
    this.state = next;
    return true;
  }

  /** Discards pending unit attentions, as if the kernel's own commands had received them. */
  hush(): void {
    this.#attentions.clear();
  }

  /** Registers a host that uses none of these ports. */
  join(nexus: string, key: string): void {
    const flags = { persist: null, allTargetPorts: false, initiatorPorts: [] };
    this.#reserve(nexus, { kind: "register", old: null, key, ...flags });
  }

  /** All registered keys. */
  get keys(): readonly string[] {
    return this.state.registrations.map(({ key }) => key).filter((key) => key !== NONE);
  }
}

function good(data: Uint8Array): Completion {
  return { status: 0, hostStatus: 0, driverStatus: 0, sense: EMPTY, data };
}

function refused(): Completion {
  return { ...good(EMPTY), status: CONFLICT };
}

function sense(key: number, code: number, qualifier: number): Completion {
  const bytes = new Uint8Array(18);
  [bytes[0], bytes[2], bytes[7], bytes[12], bytes[13]] = [0x70, key, 10, code, qualifier];
  return { ...good(EMPTY), status: 2, sense: bytes };
}
