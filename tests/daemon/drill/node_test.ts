/** A node's part in a drill: which orders it accepts, and how it stops its resources. */
import assert from "node:assert/strict";
import { type Drill, isUnderWay, parseDrill, printDrill } from "../../../mod/base/cluster/drill.ts";
import { instant } from "../../../mod/base/time.ts";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { NodeCable } from "../../../mod/daemon/drill/cable.ts";
import { endServices } from "../../../mod/daemon/drill/play_dead.ts";
import { type Circumstances, refusalOf } from "../../../mod/daemon/drill/refusal.ts";
import type { Ports, TcpEvents } from "../../../mod/host/ports.ts";
import { healthy } from "../../api/fakes/healthy.ts";

const NOW = Date.parse("2026-11-22T09:04:00Z");
const ORDER: Drill = {
  ...{ kind: "cut", node: "nodeA", boot: "0123456789abcdef", seconds: 60, host: true, at: NOW },
  ...{ state: "ordered", said: "" },
};

Deno.test("parseDrill() reads what printDrill() writes, and nothing else", () => {
  assert.deepEqual(parseDrill(printDrill(ORDER)), ORDER);
  assert.equal(parseDrill(null), null);
  const wrong: readonly Readonly<Record<string, unknown>>[] = [
    { kind: "burn" },
    { node: "../etc" },
    { node: null },
    { boot: "x" },
    { seconds: 4 },
    { seconds: 901 },
    { seconds: "60" },
    { host: 1 },
    { at: 1e300 },
    { state: "done" },
    { said: {} },
    { said: "x".repeat(5000) },
  ];
  for (const change of wrong) {
    const text = JSON.stringify({ ...ORDER, ...change });
    assert.equal(parseDrill(encodeText(text)), null, text.slice(0, 200));
  }
  for (const text of ["", "null", "[]", "{", "7"]) {
    assert.equal(parseDrill(encodeText(text)), null, text);
  }
  assert.equal(parseDrill(Uint8Array.of(0xff)), null);
});

Deno.test("isUnderWay(): a drill whose command died expires some time after the node is back", () => {
  const begun: Drill = { ...ORDER, state: "begun" };
  assert.equal(isUnderWay(begun, NOW + 60_000), true);
  assert.equal(isUnderWay(begun, NOW + 3_600_000), false);
  assert.equal(isUnderWay(begun, NOW - 1), false);
  assert.equal(isUnderWay({ ...begun, state: "over" }, NOW + 1), false);
  assert.equal(isUnderWay(ORDER, NOW + 1), false);
});

Deno.test("refusalOf(): a node may fail only if the others can do without it, and it will come back", () => {
  const { quorate, ha, nodes } = healthy();
  const well: Circumstances = {
    overview: { quorate, ha, nodes },
    ...{ now: NOW + 500, isBusy: false, stays: null },
  };
  const [self, other] = nodes;
  assert.ok(self && other);
  const disarmed = { ...ha, mode: "disarmed" as const };
  const alone = [self, { ...other, state: "down" }];
  const cases: readonly (readonly [Partial<Drill>, Partial<Circumstances>, RegExp | null])[] = [
    [{}, {}, null],
    [{}, { now: NOW + 61_000 }, /more than a minute old/],
    [{}, { now: NOW - 61_000 }, /clocks/],
    [{}, { isBusy: true }, /another drill/],
    [{}, { overview: { quorate: false, ha, nodes } }, /no quorum/],
    [{}, { overview: { quorate, ha: disarmed, nodes } }, /HA is disarmed/],
    [{}, { overview: { quorate, ha, nodes: alone } }, /nodeB is down/],
    [{}, { overview: { quorate, ha, nodes: [self] } }, /no other node/],
    [{ kind: "hang" }, { stays: "nobody starts it" }, /nobody starts it/],
    [{ kind: "kill" }, { stays: "nobody starts it" }, /nobody starts it/],
    // A node that is only cut off does not need to be restarted.
    [{}, { stays: "nobody starts it" }, null],
  ];
  for (const [order, circumstances, why] of cases) {
    const refusal = refusalOf({ ...ORDER, ...order }, { ...well, ...circumstances });
    if (why === null) assert.equal(refusal, null);
    else assert.match(refusal ?? "", why);
  }
});

/** A clock whose timers fire under the test's control. */
function handClock() {
  const due = new Set<() => void>();
  const clock = {
    now: () => instant(1000),
    timer: (work: () => void) => ({ set: () => void due.add(work) }),
  } as unknown as Ports["clock"];
  const fire = () => {
    const all = [...due];
    due.clear();
    for (const work of all) work();
  };
  return { clock, fire };
}

Deno.test("endServices() disarms the watchdog only after all resources have stopped", () => {
  const log: string[] = [];
  const { clock, fire } = handClock();
  const results = ["it hangs in state D", null];
  const process = {
    guardUntil: () => void log.push("lease over"),
    killAll: (done: (failure: string | null) => void) => {
      log.push("kill");
      done(results.shift() ?? null);
    },
  } as unknown as Ports["process"];
  const watchdog = { disarm: () => void log.push("disarm") };
  endServices({ clock, process, watchdog }, () => log.push("done"));
  assert.deepEqual(log, ["lease over", "kill"]);
  fire();
  assert.deepEqual(log, ["lease over", "kill", "kill", "disarm", "done"]);
});

Deno.test("NodeCable: a cut blocks all traffic and closes existing connections", () => {
  const log: string[] = [];
  const { clock, fire } = handClock();
  let arrives = (_bytes: Uint8Array) => {};
  const calls: TcpEvents[] = [];
  const cable = new NodeCable();
  const { udp, tcp } = cable.around<Pick<Ports, "clock" | "udp" | "tcp" | "disk">>({
    clock,
    udp: {
      open: (_local, onPacket) => {
        arrives = (bytes) => onPacket("10.0.0.2:5405", bytes);
        return { send: () => void log.push("udp out"), close: () => {} };
      },
    },
    tcp: {
      listen: () => ({ close: () => {} }),
      connect: (_remote, events) => {
        const at = calls.push(events);
        return {
          write: () => void log.push(`tcp out ${at}`),
          queued: () => 0,
          close: () => events.onClose(),
        };
      },
    },
    disk: { open: () => {} },
  });
  const socket = udp.open("10.0.0.1:5405", () => void log.push("udp in"));
  const connect = (name: string) =>
    tcp.connect("10.0.0.2:5406", {
      onOpen: () => void log.push(`${name} opens`),
      onData: () => void log.push(`${name} reads`),
      onClose: () => void log.push(`${name} closed`),
    });
  const bytes = Uint8Array.of(1);
  const all = (connection: ReturnType<typeof connect>) => {
    arrives(bytes);
    socket.send("", bytes);
    calls[0]?.onData(bytes);
    connection.write(bytes);
    return log.splice(0);
  };
  const old = connect("old");
  assert.deepEqual(all(old), ["udp in", "udp out", "old reads", "tcp out 1"]);
  cable.cut();
  assert.deepEqual(all(old), []);
  connect("new");
  const given = connect("given up");
  assert.equal(calls.length, 1, "nobody is called");
  given.close();
  fire();
  assert.deepEqual(log.splice(0), ["given up closed"]);
  cable.mend();
  fire();
  assert.deepEqual(log.splice(0), ["old closed", "new closed"]);
  assert.deepEqual(all(connect("next")), ["udp in", "udp out", "tcp out 2"]);
});
