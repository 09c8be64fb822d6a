import assert from "node:assert/strict";
import { OPEN_AGAIN_MS } from "../../mod/base/listeners.ts";
import { type Instant, instant } from "../../mod/base/time.ts";
import type { HeartbeatEvent } from "../../mod/heartbeat/events.ts";
import { UdpDriver } from "../../mod/heartbeat/udp_driver.ts";
import type { UdpPort } from "../../mod/host/ports.ts";

/** A clock with a single timer, which the test controls. */
class OneTimer {
  time = 0;
  due: Instant = instant(Infinity);
  fire = (): void => {};

  now(): Instant {
    return instant(this.time);
  }

  timer(fire: () => void) {
    this.fire = fire;
    return { set: (at: Instant) => void (this.due = at) };
  }
}

/** Sockets that record all calls; binding to the `refused` addresses fails. */
function fakeUdp(...refused: string[]) {
  const noted: string[] = [];
  const receive = new Map<string, (from: string, bytes: Uint8Array) => void>();
  const port: UdpPort = {
    open(local, onPacket) {
      if (refused.includes(local)) throw new Error(`${local} is taken`);
      receive.set(local, onPacket);
      return {
        send: (to, bytes) => noted.push(`${local} → ${to}: ${bytes.length}`),
        close: () => noted.push(`${local} closed`),
      };
    },
  };
  const clock = new OneTimer();
  const options = {
    ...{ udp: port, clock, bind: ["a:1", "b:2"] },
    onMissing: (why: string) => noted.push(why),
  };
  return { options, clock, refused, noted, receive };
}

Deno.test("UdpDriver sends and receives on a separate socket for each link", () => {
  const { options, noted, receive } = fakeUdp();
  const events: HeartbeatEvent[] = [];
  const driver = new UdpDriver(options, (event) => events.push(event));
  const bytes = new Uint8Array(3);
  driver.perform({ kind: "datagram", link: 1, to: "peer:2", bytes });
  driver.perform({ kind: "datagram", link: 2, to: "peer:3", bytes });
  receive.get("b:2")?.("stranger:9", bytes);
  driver.close();
  assert.deepEqual(noted, ["b:2 → peer:2: 3", "a:1 closed", "b:2 closed"]);
  assert.deepEqual(events, [{ kind: "datagram", link: 1, bytes }]);
});

Deno.test("UdpDriver starts with the available links, and binds the others when they appear", () => {
  const { options, clock, refused, noted } = fakeUdp("b:2");
  const driver = new UdpDriver(options, () => {});
  const send = () =>
    driver.perform({ kind: "datagram", link: 1, to: "peer:2", bytes: new Uint8Array(3) });
  send();
  assert.deepEqual(noted.splice(0), ["b:2 is taken"]);
  assert.equal(clock.due, OPEN_AGAIN_MS);
  clock.fire();
  assert.deepEqual(noted, [], "told once");
  refused.length = 0;
  clock.fire();
  assert.equal(clock.due, Infinity);
  send();
  driver.close();
  assert.deepEqual(noted, ["b:2 → peer:2: 3", "a:1 closed", "b:2 closed"]);
});

Deno.test("UdpDriver refuses to start without any link", () => {
  const { options, clock } = fakeUdp("a:1", "b:2");
  assert.throws(() => new UdpDriver(options, () => {}), /a:1 is taken/);
  assert.equal(clock.due, Infinity, "nothing is left that could fire");
});

Deno.test("UdpDriver starts without any link if it can wait for one", () => {
  const { options, clock, refused, receive } = fakeUdp("a:1", "b:2");
  assert.throws(() => new UdpDriver({ ...options, canWait: () => false }, () => {}), /a:1/);

  new UdpDriver({ ...options, canWait: () => true }, () => {});
  refused.length = 0;
  clock.fire();
  assert.deepEqual([...receive.keys()], ["a:1", "b:2"]);
});
