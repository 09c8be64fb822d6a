/**
 * Mounts of a simulated cluster: real nodes with their drivers, and a small simulated kernel on
 * each host.
 */
import assert from "node:assert/strict";
import { decodeText, encodeText } from "../../mod/base/codec/bytes.ts";
import type { FuseFailure } from "../../mod/host/ports.ts";
import { SimCluster, type SimNode } from "../../mod/sim/cluster.ts";
import { HostFuse, SimFuse } from "./harness/fuse/fuse.ts";
import { SimProgram } from "./harness/fuse/program.ts";
import { type Done, type Outcome, type Place, Walk } from "./harness/fuse/walk.ts";
import { storeOf, useFaultyStores } from "./harness/store/mod.ts";

const TARGET = "/etc/pve";

class Mounts {
  readonly cluster: SimCluster;
  readonly hosts: readonly HostFuse[];
  readonly lost: string[] = [];

  constructor(nodes: number) {
    const nothing = () => {};
    this.cluster = new SimCluster(1, {
      shape: { nodes, witness: false, profile: "fast" },
      options: {},
      events: { onFact: nothing, onSaying: nothing, onLife: nothing },
    });
    useFaultyStores(this.cluster.site);
    this.cluster.bootAll();
    this.hosts = this.cluster.nodes.map(() => new HostFuse());
    this.until(() => this.cluster.nodes.some((node) => this.view(node)?.role === "leader"));
  }

  view(node: SimNode) {
    return node.runtime?.node.config.view();
  }

  until(wanted: () => boolean): void {
    const end = this.cluster.world.now + 60_000;
    while (!wanted()) {
      assert.ok(this.cluster.world.next() <= end, "it comes to that");
      this.cluster.world.step();
    }
  }

  /** Mounts on a host; returns the failure, or null. */
  mount(at: number): FuseFailure | null {
    const { world } = this.cluster;
    const host = this.hosts[at] ?? assert.fail();
    const results: (FuseFailure | null)[] = [];
    const fuse = new SimFuse(host, (run) => world.after(0.01, run));
    const options = { target: TARGET, source: "pentad" };
    const onLost = (why: string) => this.lost.push(why);
    this.runtime(at).mount({ fuse, options, onLost }, (failure) => results.push(failure));
    this.until(() => results.length > 0);
    return results[0] ?? null;
  }

  runtime(at: number) {
    return this.cluster.node(at).runtime ?? assert.fail();
  }

  /** Runs the world until a program's call has returned. */
  run<T>(at: number, begin: (program: SimProgram, done: Done<T>) => void): Outcome<T> {
    const kernel = this.hosts[at]?.kernel(TARGET) ?? assert.fail();
    const outcomes: Outcome<T>[] = [];
    begin(new SimProgram(kernel, { uid: 0, gid: 0, pid: 5 }), (outcome) => outcomes.push(outcome));
    this.until(() => outcomes.length > 0);
    return outcomes[0] ?? assert.fail();
  }

  cat(at: number, path: string): string | null {
    const read = this.run<Uint8Array>(at, (program, done) => program.readFile(path, done));
    return read.ok ? decodeText(read.value) : read.errno;
  }
}

Deno.test("NodeRuntime.mount(): data written on one host can be read on the others", () => {
  const mounts = new Mounts(3);
  for (const at of [0, 1, 2]) assert.equal(mounts.mount(at), null);
  const text = encodeText("exec: web\n\tcommand true\n");
  assert.ok(mounts.run<unknown>(0, (program, done) => program.mkdir("ha", done)).ok);
  const put = mounts.run<null>(0, (program, done) => {
    program.writeFile("ha/resources.cfg", text, done);
  });
  assert.ok(put.ok);
  for (const at of [1, 2]) mounts.until(() => mounts.cat(at, "ha/resources.cfg") !== "ENOENT");
  assert.equal(mounts.cat(2, "ha/resources.cfg"), decodeText(text));
  const members = JSON.parse(mounts.cat(1, ".members") ?? "");
  const online = Object.values(members.nodelist).map((each) => (each as { online: number }).online);
  assert.deepEqual([members.cluster.quorate, online], [1, [1, 1, 1]]);
});

Deno.test("the link local shows a quorum only once a returning node has caught up", () => {
  const mounts = new Mounts(3);
  const { network, tcp, world } = mounts.cluster.site;
  for (const at of [0, 2]) assert.equal(mounts.mount(at), null);
  const kernel = mounts.hosts[2]?.kernel(TARGET) ?? assert.fail();
  const walk = new Walk(kernel, { uid: 0, gid: 0, pid: 5 });
  const showsQuorum = () => {
    world.runUntil(world.now + 10);
    const link = mounts.run<Place>(2, (_, done) => walk.place("local", false, done));
    assert.ok(link.ok && link.value.found !== null);
    return (link.value.found.mode & 0o200) !== 0;
  };
  const write = (program: SimProgram, done: Done<null>) =>
    program.writeFile("moved", encodeText("x"), done);
  mounts.until(showsQuorum);
  network.partition([[0, 1]]);
  mounts.until(() => !showsQuorum());
  mounts.until(() => mounts.run(0, write).ok);
  // As behind a firewall that lets only the heartbeats pass.
  tcp.powerOff(2);
  network.heal();
  mounts.until(() => showsQuorum() || JSON.parse(mounts.cat(2, ".members") ?? "").cluster.quorate);
  assert.deepEqual([mounts.cat(2, "moved"), showsQuorum()], ["ENOENT", false]);
  tcp.powerOn(2);
  mounts.until(showsQuorum);
  assert.equal(mounts.cat(2, "moved"), "x");
});

Deno.test("NodeRuntime.unmount() lets programs finish, and the node continues without a mount", () => {
  const mounts = new Mounts(3);
  assert.equal(mounts.mount(0), null);
  assert.ok(
    mounts.run<null>(0, (program, done) => program.writeFile("f", encodeText("x"), done)).ok,
  );
  let unmounted = false;
  mounts.runtime(0).unmount(() => unmounted = true);
  mounts.until(() => unmounted);
  assert.deepEqual([mounts.hosts[0]?.targets(), mounts.lost], [[], []]);
  assert.equal(mounts.mount(0), null, "and may mount again");
  assert.equal(mounts.cat(0, "f"), "x");
  mounts.runtime(0).unmount(() => unmounted = false);
  mounts.until(() => !unmounted);
  mounts.runtime(0).unmount(() => unmounted = true);
  assert.ok(unmounted, "where nothing is mounted it is over at once");
});

Deno.test("NodeRuntime.mount() reports why it failed, and stop() leaves nothing mounted", () => {
  const mounts = new Mounts(3);
  mounts.hosts[0]?.occupy(TARGET, "pmxcfs");
  assert.equal(mounts.mount(0)?.failure, "occupied");
  assert.equal(mounts.mount(1), null);
  mounts.runtime(1).stop();
  assert.deepEqual(mounts.hosts[1]?.targets(), []);
});

Deno.test("NodeRuntime.mount(): a node with a full disk still shows the tree, but rejects writes", () => {
  const mounts = new Mounts(3);
  assert.equal(mounts.mount(0), null);
  const write = (text: string) =>
    mounts.run<null>(0, (program, done) => program.writeFile("f", encodeText(text), done));
  assert.ok(write("one").ok);
  const node = mounts.cluster.node(0);
  storeOf(node.host).failCommits("database or disk is full");
  // The pending call returns in time, although its outcome will never be known.
  const cut = write("two");
  assert.deepEqual([cut.ok, node.runtime], [false, null]);
  // The others may have committed it while this node tried to store it.
  assert.match(mounts.cat(0, "f") ?? "", /^(one|two)$/);
  assert.deepEqual(write("three"), { ok: false, errno: "EROFS" });
  assert.deepEqual(mounts.lost, []);
});
