/** The QEMU driver with a machine that is slow to respond, in simulated time. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { type Instant, instant, NEVER } from "../../../mod/base/time.ts";
import type { VmAction } from "../../../mod/ha/agents/action.ts";
import type { Failure } from "../../../mod/ha/agents/ocf/ocf.ts";
import { QemuDriver } from "../../../mod/ha/agents/vm/qemu_driver.ts";
import { QemuStart, type VmPorts } from "../../../mod/ha/agents/vm/qemu_start.ts";
import type { ClockPort, GuestPort, ProcessPort, TcpEvents } from "../../../mod/host/ports.ts";

const ACTION: VmAction = {
  ...{ kind: "vm", vmid: 100, by: null, remarks: [] },
  file: { node: "nodeA", text: "memory: 32\n" },
};
const SPEC = { id: resourceId("vm:100"), node: "nodeA", timeoutMs: 60_000, action: ACTION };
const ARRIVAL = [{ name: "arrival", type: "child<tls-creds-psk>" }];

/** A host with one machine, whose monitor is silent until `silentUntil`. */
class Machine {
  now = 0;
  silentUntil = 0;
  status = "running";
  objects: readonly unknown[] = [];
  runs = true;
  wasKilled = false;
  readonly told: string[] = [];
  #queued = 0;
  readonly #due: { at: number; readonly run: () => void }[] = [];
  readonly #ports: VmPorts = {
    ...{ clock: this.#clock(), guest: this.#guest(), process: this.#process() },
  };
  readonly driver = new QemuDriver(this.#ports, new QemuStart(this.#ports));

  /** Advances time until the operation has finished; returns its failure. */
  end(operation: (done: (failure: Failure | null) => void) => void): Failure | null {
    const ends: (Failure | null)[] = [];
    operation((failure) => void ends.push(failure));
    while (ends.length === 0) {
      const next = this.#due.toSorted((a, b) => a.at - b.at)[0] ?? assert.fail("nothing is due");
      this.#due.splice(this.#due.indexOf(next), 1);
      this.now = Math.max(this.now, next.at);
      next.run();
    }
    return ends[0] ?? null;
  }

  #clock(): ClockPort {
    const timer = (run: () => void) => {
      const mine = { at: Infinity, run };
      return {
        set: (at: Instant) => {
          const place = this.#due.indexOf(mine);
          if (place >= 0) this.#due.splice(place, 1);
          mine.at = at;
          if (at !== NEVER) this.#due.push(mine);
        },
      };
    };
    return { now: () => instant(this.now), wallSeconds: () => 0, timer };
  }

  #guest(): GuestPort {
    const guest: Partial<GuestPort> = {
      ...{ kvm: () => false, socketsOf: () => "", forgetKey: () => {} },
      connect: (_, events) => {
        const say = (text: string) => this.#say(events, text);
        if (this.now >= this.silentUntil) say('{"QMP": {}}');
        // A silent QEMU accepts no connection, and the kernel queues only two (listen(2)).
        else if (++this.#queued > 2) this.#due.push({ at: this.now, run: () => events.onClose() });
        return {
          write: (bytes) => {
            const { execute, id } = JSON.parse(new TextDecoder().decode(bytes));
            say(JSON.stringify({ return: this.#answer(execute), id }));
          },
          ...{ queued: () => 0, close: () => {} },
        };
      },
    };
    return guest as GuestPort;
  }

  #say(events: TcpEvents, text: string): void {
    const run = () => events.onData(new TextEncoder().encode(`${text}\n`));
    this.#due.push({ at: this.now, run });
  }

  #answer(execute: string): unknown {
    this.told.push(execute);
    if (execute === "system_powerdown") this.runs = false;
    if (execute === "cont") this.status = "running";
    if (execute === "qom-list") return this.objects;
    return execute === "query-status" ? { status: this.status } : {};
  }

  #process(): ProcessPort {
    const process: Partial<ProcessPort> = {
      places: { path: "/usr/bin", ocf: "" },
      operate: (_, done) => done({ status: 0, failure: null, output: "QEMU version 8.0.0" }),
      hold: (_, done) => done(null),
      start: (_, done) => done(null),
      ...{ made: () => {}, free: () => {} },
      monitor: (_, done) => done({ state: this.runs ? "running" : "stopped" }),
      stop: (_id, _graceMs, done) => {
        this.wasKilled = this.runs;
        this.runs = false;
        done(null, false);
      },
    };
    return process as ProcessPort;
  }
}

Deno.test("a QEMU that is slow to open its disks gets the whole start timeout", () => {
  const machine = new Machine();
  machine.status = "prelaunch";
  machine.silentUntil = 40_000;
  const starting = { ...SPEC, calledOff: () => false };
  assert.equal(machine.end((done) => machine.driver.start(starting, done)), null);
  machine.silentUntil = Infinity;
  const failure = machine.end((done) => machine.driver.start(starting, done));
  assert.match(failure?.why ?? "", /is not (responding|accepting connections)/);
});

Deno.test("a QEMU that is busy for a while is shut down, and one that never responds is killed", () => {
  for (const [silentUntil, isKilled] of [[20_000, false], [Infinity, true]] as const) {
    const machine = new Machine();
    machine.silentUntil = silentUntil;
    assert.equal(machine.end((done) => machine.driver.stop(SPEC, 120_000, done)), null);
    assert.equal(machine.wasKilled, isKilled);
    assert.equal(machine.told.includes("system_powerdown"), !isKilled);
  }
});

Deno.test("a machine that migrated here is killed only if it never ran", () => {
  for (const [status, isKilled] of [["running", false], ["inmigrate", true]] as const) {
    const machine = new Machine();
    machine.objects = ARRIVAL;
    machine.status = status;
    assert.equal(machine.end((done) => machine.driver.stop(SPEC, 120_000, done)), null);
    assert.equal(machine.wasKilled, isKilled);
    assert.ok(!machine.told.includes("quit"), "that could write to its disks");
  }
});
