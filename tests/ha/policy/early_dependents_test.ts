/** When the resources after one start although it has not passed its first check. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { LATE_CHECK } from "../../../mod/base/problem/running_faults.ts";
import { Desk, TIMING } from "../desk.ts";

const ADDRESS = resourceId("ip:shop");

/** A group of services with these properties, and then their address. */
class Group {
  readonly desk = new Desk(1);
  readonly node = this.desk.node(0);
  /** The states in which the first service has been shown. */
  readonly shown = new Set<string | undefined>();
  failure = "exit status 7";
  passes = () => this.node.running.has(ADDRESS);

  constructor(services: readonly string[], address = "192.0.2.10/24") {
    this.node.holdMonitors = true;
    this.desk.run(2000);
    const ids = [...services.keys().map((at) => `exec:s${at}`), ADDRESS];
    const sections = services.map((each, at) => `exec: s${at}\n\tcommand s${at}\n\t${each}\n\n`);
    this.desk.writeAll({
      "ha/resources.cfg": `${sections.join("")}ip: shop\n\taddress ${address}\n`,
      "ha/rules.cfg": `ordering: shop\n\tresources ${ids}\n\tstrict 1\n`,
    });
  }

  get first() {
    return this.node.core.view().resources.find(({ id }) => id === "exec:s0");
  }

  /** Returns after how many tens of seconds the condition holds; null if not within 5 minutes. */
  runUntil(condition: () => boolean): number | null {
    const { desk, node } = this;
    for (const start = desk.now; desk.now < start + 300_000; desk.run(TIMING.beatMs)) {
      this.shown.add(this.first?.state);
      if (condition()) return Math.floor((desk.now - start) / 10_000);
      for (const effect of node.take()) {
        if (effect.kind !== "monitor") continue;
        const health = effect.spec.id === ADDRESS || this.passes()
          ? { state: "running" } as const
          : { state: "failed", why: this.failure } as const;
        desk.feed(node, { kind: "monitored", tag: effect.tag, health });
      }
    }
    return null;
  }

  start(): number | null {
    return this.runUntil(() => this.first?.state === "started" && this.node.running.has(ADDRESS));
  }
}

Deno.test("a check that needs the group's address passes: at once if it names the address", () => {
  const cases: [services: string[], tens: number, address?: string][] = [
    [["monitor curl http://192.0.2.10:80/"], 0],
    [["monitor curl http://[2001:DB8:0::1]:80/"], 0, "2001:db8::1/64"],
    [["monitor curl 192.0.2.10", "monitor check"], 0],
    [["monitor curl http://192.0.2.100/"], 12],
    [["monitor check\n\tstart_timeout 20"], 2],
    [["monitor check\n\tmonitor_interval 3600"], 12],
    [["monitor check", "monitor check"], 12],
  ];
  for (const [services, tens, address] of cases) {
    const group = new Group(services, address);
    const expected = [tens, tens === 0 ? "" : LATE_CHECK];
    assert.deepEqual([group.start(), group.first?.detail], expected, String(services));
  }
  const group = new Group(["monitor check"]);
  group.failure = 'connection to "shop" (192.0.2.10) failed';
  assert.equal(group.start(), 0);
});

Deno.test("the warning about a late check ends when the monitor is replaced", () => {
  const group = new Group(["monitor check\n\tstart_timeout 10"]);
  group.start();
  const text = group.desk.text("ha/resources.cfg") ?? "";
  group.desk.write("ha/resources.cfg", text.replace("check", "better"));
  assert.notEqual(group.runUntil(() => group.first?.detail === ""), null);
});

Deno.test("a service that passes no check still fails, and is never shown as started", () => {
  const group = new Group(["monitor check\n\tstart_timeout 20"]);
  group.passes = () => false;
  assert.notEqual(group.runUntil(() => group.first?.state === "error"), null);
  assert.deepEqual([group.shown.has("started"), [...group.node.running]], [false, []]);
});

Deno.test("dependents always wait for a monitor that has passed without them", () => {
  const group = new Group(["monitor check\n\tstart_timeout 20"]);
  group.passes = () => true;
  assert.equal(group.start(), 0);
  group.passes = () => false;
  group.runUntil(() => !group.node.running.has(ADDRESS));
  assert.equal(group.runUntil(() => group.node.running.has(ADDRESS)), null);
});
