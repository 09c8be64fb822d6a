/**
 * IP addresses that move between nodes in network namespaces, as a host in a third namespace sees
 * them.
 */
import assert from "node:assert/strict";
import { fromHex, toHex } from "../../../mod/base/codec/bytes.ts";
import { resourceId } from "../../../mod/base/id.ts";
import { parseIp } from "../../../mod/base/ip.ts";
import { PROBES } from "../../../mod/base/probe_history.ts";
import { claimantIn } from "../../../mod/host/linux/net/arp_ndp.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import { pause } from "../../../mod/host/linux/process/process_tracker.ts";
import { runPaths } from "../../../mod/host/linux/process/run_directory.ts";
import type { IpAction } from "../../../mod/ha/agents/action.ts";
import { REMOVALS_MAX } from "../../../mod/ha/agents/ip/removals.ts";
import { Namespaces, namespacesMissing } from "../../support/namespaces.ts";
import { AgentNode, Helper, must } from "../agent_world.ts";

const MISSING = await namespacesMissing();
if (MISSING !== null) console.log(`skipped: ${MISSING}`);

const VIP = resourceId("ip:vip");
const NEIGHBOUR = 2;
const RESET = 7;
/** The kernel completes connections that nobody accepts. The second socket serves both families. */
const SILENT_SERVER = `Deno.listen({ hostname: "0.0.0.0", port: 7004 });
  Deno.listen({ hostname: "::", port: 7006 });
  console.log("ready");
  setInterval(() => {}, 1e6);`;
const WAITING_CLIENT = `const [hostname, port] = Deno.args;
  const socket = await Deno.connect({ hostname, port: Number(port) });
  console.log("ready");
  setTimeout(() => Deno.exit(1), 120_000);
  await socket.read(new Uint8Array(1)).catch((e) => Deno.exit(e.code === "ECONNRESET" ? ${RESET} : 1));`;

function canDestroySockets(): Promise<boolean> {
  const script = "zgrep -s INET_DIAG_DESTROY=y /proc/config.gz /boot/config-$(uname -r) || true";
  return must("sh", "-c", script).then((text) => text !== "");
}

/** Two nodes and another host. */
class Stage {
  readonly network: Namespaces;
  readonly nodes: readonly [AgentNode, AgentNode];
  readonly #helpers: Helper[] = [];

  private constructor(network: Namespaces) {
    this.network = network;
    this.nodes = [
      new AgentNode(network.prefix(0)).boot(),
      new AgentNode(network.prefix(1)).boot(),
    ];
  }

  static async make(): Promise<Stage> {
    const network = await Namespaces.make(3);
    for (let at = 0; at < 3; at++) {
      const add = ["ip", "-6", "address", "add", `fd00:1::${at + 1}/64`, "dev", "eth0", "nodad"];
      await must(...network.prefix(at), ...add);
    }
    return new Stage(network);
  }

  /** The action for an unused address in the nodes' network. */
  action(family: 4 | 6, more: Partial<IpAction> = {}): IpAction {
    const address = family === 6 ? "fd00:1::99" : this.network.address(98);
    return { kind: "ip", address, prefix: null, interface: null, probe: true, ...more };
  }

  async has(at: number, address: string): Promise<boolean> {
    const text = await must(...this.network.prefix(at), "ip", "-o", "address", "show");
    return text.includes(` ${address}/`);
  }

  /** The remaining lifetime of each entry for an address on the first node, in seconds. */
  async lifetimes(address: string): Promise<number[]> {
    const text = await must(
      ...this.network.prefix(0),
      "ip",
      "-o",
      "address",
      "show",
      "to",
      address,
    );
    return [...text.matchAll(/valid_lft (?:(\d+)sec|forever)/g)].map(([, s]) =>
      Number(s ?? Infinity)
    );
  }

  async mac(at: number): Promise<string> {
    const [, mac = ""] = /link\/ether (\S+)/.exec(
      await must(...this.network.prefix(at), "ip", "link", "show", "eth0"),
    ) ??
      [];
    return mac;
  }

  /** The MAC address that the third host has cached for an address. */
  async cached(address: string): Promise<string | null> {
    const show = ["ip", "neighbour", "show", "to", address, "dev", "eth0"];
    const text = await must(...this.network.prefix(NEIGHBOUR), ...show);
    return /lladdr (\S+)/.exec(text)?.[1] ?? null;
  }

  async helper(at: number, ...args: string[]): Promise<Helper> {
    const helper = new Helper(this.network.prefix(at), args);
    this.#helpers.push(helper);
    assert.equal(await helper.line(), "ready");
    return helper;
  }

  /** Runs a script on a host, and waits for its first output. */
  async evaluate(at: number, ...words: string[]): Promise<Deno.ChildProcess> {
    const [program = "", ...args] = [...this.network.prefix(at), Deno.execPath(), "eval", ...words];
    const child = new Deno.Command(program, { args, stdout: "piped" }).spawn();
    for await (const _ of child.stdout) break;
    return child;
  }

  /** What the server behind an address answers to the third host. */
  async ask(address: string): Promise<string> {
    const url = address.includes(":") ? `[${address}]` : address;
    const script = `const c = await Deno.connect({ hostname: "${
      url.replace(/[[\]]/g, "")
    }", port: 7000 });
      console.log((await new Response(c.readable).text()).trim());`;
    const run = [Deno.execPath(), "eval", script];
    return (await must(...this.network.prefix(NEIGHBOUR), ...run)).trim();
  }

  async close(): Promise<void> {
    for (const helper of this.#helpers) await helper.close();
    for (const node of this.nodes) await node.close();
    await this.network.close();
  }
}

function test(name: string, body: (stage: Stage) => Promise<void>): void {
  Deno.test({
    name,
    ignore: MISSING !== null,
    fn: async () => {
      const stage = await Stage.make();
      try {
        await body(stage);
      } finally {
        await stage.close();
      }
    },
  });
}

for (const family of [4, 6] as const) {
  test(`a neighbour that cached the old holder learns that an IPv${family} address has moved`, async (stage) => {
    const action = stage.action(family);
    const { address } = action;
    const [a, b] = stage.nodes;
    assert.deepEqual(await a.start(VIP, action), { kind: "done", tag: 1, failure: null });
    assert.ok(await stage.has(0, address));
    assert.deepEqual(await a.health(VIP, action), { state: "running" });
    await stage.helper(0, "serve", address, "7000", "nodeA");
    assert.equal(await stage.ask(address), "nodeA");
    assert.equal(await stage.cached(address), await stage.mac(0));
    const capture = await stage.helper(NEIGHBOUR, "capture");
    assert.equal((await a.stop(VIP)).failure, null);
    assert.equal(await stage.has(0, address), false);
    assert.equal((await b.start(VIP, action)).failure, null);
    // The other host learns the new MAC address from the announcement, before it sends anything.
    while (await stage.cached(address) !== await stage.mac(1)) await pause(20);
    await stage.helper(1, "serve", address, "7000", "nodeB");
    assert.equal(await stage.ask(address), "nodeB");
    await sees(capture, { address, mac: await stage.mac(1) });
  });

  test(`a new hardware address is announced for an IPv${family} address without a check`, async (stage) => {
    const action = stage.action(family);
    const [a] = stage.nodes;
    const mac = "02:00:5e:10:00:77";
    assert.equal((await a.start(VIP, action)).failure, null);
    // The next daemon skips the quick first rounds, so it sends only two frames a minute unasked.
    await a.crash();
    await a.boot().list();
    await a.health(VIP, action);
    const capture = await stage.helper(NEIGHBOUR, "capture");
    await must(...stage.network.prefix(0), "ip", "link", "set", "eth0", "address", mac);
    await sees(capture, { address: action.address, mac });
  });

  test(`an IPv${family} address that is removed comes back, but not for ever`, async (stage) => {
    const action = stage.action(family);
    const [a] = stage.nodes;
    assert.equal((await a.start(VIP, action)).failure, null);
    await a.lease(boottime() + 600_000);
    await a.list();
    const written = `${action.address}/${family === 4 ? 24 : 64}`;
    const remove = () =>
      must(...stage.network.prefix(0), "ip", "address", "del", written, "dev", "eth0");
    for (let count = 0; count < REMOVALS_MAX; count++) {
      await Promise.all([a.nextSuspect(), remove()]);
      assert.equal((await a.health(VIP, action)).state, "running");
    }
    assert.deepEqual((await stage.lifetimes(action.address)).map(Number.isFinite), [true]);
    const [loss] = await Promise.all([a.nextLoss(), remove()]);
    assert.equal(loss, `"eth0" does not have the address ${action.address}`);
  });

  test(`the waiting clients of an IPv${family} address get a reset, and no others`, async (stage) => {
    const action = stage.action(family);
    const [a, b] = stage.nodes;
    await using _server = await stage.evaluate(0, SILENT_SERVER);
    const connect = (address: string, port = 7006) =>
      stage.evaluate(NEIGHBOUR, WAITING_CLIENT, address, String(port));
    await using bystander = await connect(family === 4 ? stage.network.address(0) : "fd00:1::1");
    // After a kill, the address is gone before its connections, so only the tickles can help.
    for (const isKill of [false, true]) {
      await a.lease(boottime() + 600_000);
      assert.equal((await a.start(VIP, action)).failure, null);
      await using first = await connect(action.address);
      await using second = await connect(action.address, 7000 + family);
      assert.equal((await (isKill ? a.killAll() : a.stop(VIP))).failure, null);
      if (!isKill && await canDestroySockets()) await Promise.all([first.status, second.status]);
      assert.equal((await b.start(VIP, action)).failure, null);
      for (const client of [first, second]) assert.equal((await client.status).code, RESET);
      assert.equal((await b.stop(VIP)).failure, null);
    }
    bystander.kill();
    assert.equal((await bystander.status).signal, "SIGTERM");
  });

  test(`outgoing traffic uses the host's own IPv${family} address, not a floating one`, async (stage) => {
    const action = stage.action(family);
    const [a] = stage.nodes;
    const [own, other] = family === 4
      ? [stage.network.address(0), stage.network.address(1)]
      : ["fd00:1::1", "fd00:1::2"];
    assert.equal((await a.start(VIP, action)).failure, null);
    const route = ["ip", "route", "get", other];
    assert.match(await must(...stage.network.prefix(0), ...route), new RegExp(`src ${own} `));
    assert.equal((await a.stop(VIP)).failure, null);
    assert.match(await must(...stage.network.prefix(0), ...route), new RegExp(`src ${own} `));
  });

  test(`an IPv${family} address that this host already has is neither adopted nor removed`, async (stage) => {
    const address = family === 4 ? stage.network.address(0) : "fd00:1::1";
    const [a] = stage.nodes;
    const { failure, scope } = await a.start(VIP, { ...stage.action(family), address });
    assert.match(failure ?? "", /"eth0" already has .*, but this resource did not add it/);
    assert.equal(scope, "once");
    await a.stop(VIP);
    assert.ok(await stage.has(0, address));
  });

  test(`an IPv${family} address in use is refused, and its holder is named`, async (stage) => {
    const action = stage.action(family);
    const { address } = action;
    const length = family === 4 ? 24 : 64;
    const add = ["ip", "address", "add", `${address}/${length}`, "dev", "eth0"];
    await must(...stage.network.prefix(NEIGHBOUR), ...add, ...(family === 6 ? ["nodad"] : []));
    const [a] = stage.nodes;
    const { failure, scope } = await a.start(VIP, action);
    const words = `${address} is in use: ${await stage.mac(
      NEIGHBOUR,
    )} answers for that address on "eth0"`;
    assert.equal(failure, words);
    assert.equal(scope, "once");
    assert.equal(await stage.has(0, address), false);
    assert.deepEqual(a.held(), []);
    // Without the probe, as after proof that the holder can no longer write, the node takes the
    // address anyway.
    const forced = stage.action(family, { probe: false });
    assert.equal((await a.start(VIP, forced)).failure, null);
    assert.ok(await stage.has(0, address));
  });

  test(`a node that has prepared for an IPv${family} address still takes it only if it is free`, async (stage) => {
    const action = stage.action(family);
    const { address } = action;
    const [a, b] = stage.nodes;
    const [macA, macB] = [await stage.mac(0), await stage.mac(1)];
    const capture = await stage.helper(0, "capture");
    const prepared = async () => {
      await b.prepare(VIP, action);
      await seesRequests(capture, { address, mac: macB, count: PROBES });
    };
    const refusedFor = async (mac: string) => {
      assert.match((await b.start(VIP, action)).failure ?? "", new RegExp(`in use: ${mac} `));
      assert.equal(await stage.has(1, address), false);
    };

    // Its requests do not keep another node from taking the address, which it then notices.
    await b.prepare(VIP, action);
    assert.equal((await a.start(VIP, action)).failure, null);
    await refusedFor(macA);
    await seesClaim(capture, { address, mac: macB });

    // The former owner answers the requests, which is no conflict once it has let go.
    await prepared();
    await seesClaim(capture, { address, mac: macA, to: macB });
    assert.equal((await a.stop(VIP)).failure, null);
    assert.equal((await b.start(VIP, action)).failure, null);
    assert.equal((await b.stop(VIP)).failure, null);

    // A host takes the address, without a word, after the requests have found it free.
    await prepared();
    const add = ["ip", "address", "add", `${address}/${family === 4 ? 24 : 64}`, "dev", "eth0"];
    await must(...stage.network.prefix(NEIGHBOUR), ...add, ...(family === 6 ? ["nodad"] : []));
    await refusedFor(await stage.mac(NEIGHBOUR));
  });

  test(`a busy node still probes an IPv${family} address, and learns who holds it`, async (stage) => {
    const held = family === 4 ? stage.network.address(NEIGHBOUR) : `fd00:1::${NEIGHBOUR + 1}`;
    const asking = new Helper(stage.network.prefix(0), ["ask", held, "24"]);
    const answer = JSON.parse(await asking.line());
    await asking.close();
    assert.deepEqual(answer, { holder: await stage.mac(NEIGHBOUR) });
  });

  test(`the keeper removes an IPv${family} address when the guard expires, even if the daemon hangs`, async (stage) => {
    const action = stage.action(family);
    const [a] = stage.nodes;
    assert.equal((await a.start(VIP, action)).failure, null);
    await a.lease(boottime() + 300);
    await a.list();
    a.signal("SIGSTOP");
    while (await stage.has(0, action.address)) await pause(20);
    while (a.held().length > 0) await pause(20);
    a.signal("SIGCONT");
  });

  test(`the lifetime of an IPv${family} address follows the lease`, async (stage) => {
    const action = stage.action(family);
    const { address } = action;
    const [a] = stage.nodes;
    const ip = (...words: string[]) => must(...stage.network.prefix(0), "ip", ...words);
    /** The lifetimes after a new lease, in hours, rounded up. */
    const hoursWith = async (hours: number, keepsAddresses?: true) => {
      await a.lease(boottime() + hours * 3_600_000, keepsAddresses);
      await a.list();
      return (await stage.lifetimes(address)).map((seconds) => Math.ceil(seconds / 3600));
    };
    // As keepalived leaves it: permanent, and with another prefix than the host's own address.
    await ip("address", "add", address, "dev", "eth0", ...family === 6 ? ["nodad"] : []);
    assert.equal((await a.look(VIP, action)).failure, null);
    assert.deepEqual(await hoursWith(1), [1]);
    assert.equal((await a.stop(VIP)).failure, null);
    assert.equal((await a.start(VIP, action)).failure, null);
    assert.deepEqual(await hoursWith(3), [3]);
    assert.doesNotMatch(await ip("-6", "route", "show", "fd00:1::/64"), /expires/);
    assert.deepEqual(await hoursWith(3, true), [Infinity]);
    await a.crash();
    await a.boot().list();
    assert.deepEqual(await hoursWith(2), [2]);
    // The daemon finds the new lease before it hears of the removal.
    a.signal("SIGSTOP");
    const renewed = hoursWith(4);
    await ip("address", "del", `${address}/${family === 4 ? 24 : 64}`, "dev", "eth0");
    a.signal("SIGCONT");
    assert.deepEqual(await renewed, []);
  });
}

test("the kernel removes only the addresses of a node whose keeper hangs when the lease ends", async (stage) => {
  const [a] = stage.nodes;
  const run = (...words: string[]) => must(...stage.network.prefix(0), ...words);
  const [primary, secondary, six] = ["192.0.2.7", "192.0.2.9", stage.action(6)];
  await run("sysctl", "-qw", "net.ipv4.conf.all.promote_secondaries=0");
  await run("sysctl", "-qw", "net.ipv4.conf.eth0.promote_secondaries=0");
  const four = stage.action(4, { address: primary, interface: "eth0", prefix: 24 });
  assert.equal((await a.start(VIP, four)).failure, null);
  assert.equal((await a.start(resourceId("ip:six"), six)).failure, null);
  await run("ip", "address", "add", `${secondary}/24`, "dev", "eth0");
  const keeper = Number.parseInt(Deno.readTextFileSync(runPaths(a.folder).keeperPid));
  await a.lease(boottime() + 600_000);
  await a.list();
  Deno.kill(keeper, "SIGSTOP");
  try {
    // The daemon may read a lease so late that no whole second of it is left.
    do {
      await a.lease(boottime() + 2000);
      await pause(100);
    } while ((await stage.lifetimes(primary)).some((seconds) => seconds > 2));
    while (await stage.has(0, primary) || await stage.has(0, six.address)) await pause(50);
    assert.ok(await stage.has(0, secondary));
    assert.match(await run("ip", "-6", "route", "show", "fd00:1::/64"), /dev eth0/);
  } finally {
    Deno.kill(keeper, "SIGCONT");
  }
});

test("a stop removes only its own address, even if it was the primary one of its subnet", async (stage) => {
  const [a] = stage.nodes;
  const ip = (...words: string[]) => must(...stage.network.prefix(0), "ip", ...words);
  for (const name of ["all", "eth0"]) {
    const off = `net.ipv4.conf.${name}.promote_secondaries=0`;
    await must(...stage.network.prefix(0), "sysctl", "-qw", off);
  }
  const [first, second, other] = ["192.0.2.7", "192.0.2.8", resourceId("ip:other")];
  for (const [id, address] of [[VIP, first], [other, second]] as const) {
    const action = stage.action(4, { address, interface: "eth0", prefix: 24 });
    assert.equal((await a.start(id, action)).failure, null);
  }
  await ip("address", "add", "192.0.2.9/24", "dev", "eth0");
  assert.equal((await a.stop(VIP)).failure, null);
  const left = await Promise.all([first, second, "192.0.2.9"].map((each) => stage.has(0, each)));
  assert.deepEqual(left, [false, true, true]);
  assert.equal((await a.stop(other)).failure, null);
  assert.ok(await stage.has(0, "192.0.2.9"));
});

test("an address survives a daemon crash, and is stopped by the next daemon", async (stage) => {
  const action = stage.action(4);
  const [a] = stage.nodes;
  assert.equal((await a.start(VIP, action)).failure, null);
  await a.crash();
  a.boot();
  assert.deepEqual(await a.list(), [VIP]);
  assert.ok(await stage.has(0, action.address));
  // The current definition does not matter: the address that was started is the one to stop.
  const moved = stage.action(4, { address: stage.network.address(120) });
  assert.deepEqual(await a.health(VIP, moved), { state: "running" });
  assert.equal((await a.stop(VIP)).failure, null);
  assert.equal(await stage.has(0, action.address), false);
  assert.deepEqual(await a.list(), []);
});

test("a monitor reports a removed address, and a link that is down", async (stage) => {
  const action = stage.action(4);
  const { address } = action;
  const [a] = stage.nodes;
  const ip = (...words: string[]) => must(...stage.network.prefix(0), "ip", ...words);
  assert.equal((await a.start(VIP, action)).failure, null);
  await ip("link", "set", "eth0", "down");
  const down = await a.health(VIP, action);
  assert.deepEqual(down, { state: "failed", why: 'the link on "eth0" is down', isLinkDown: true });
  await ip("link", "set", "eth0", "up");
  await ip("address", "del", `${address}/24`, "dev", "eth0");
  const gone = await a.health(VIP, action);
  assert.deepEqual(gone, { state: "failed", why: `"eth0" does not have the address ${address}` });
  assert.equal((await a.stop(VIP)).failure, null);
});

test("after a flush, an address comes back behind the host's own", async (stage) => {
  const [action, own, [a]] = [stage.action(4), stage.network.address(0), stage.nodes];
  const ip = (...words: string[]) => must(...stage.network.prefix(0), "ip", "-4", ...words);
  await a.lease(boottime() + 600_000);
  assert.equal((await a.start(VIP, action)).failure, null);
  await Promise.all([a.nextSuspect(), ip("address", "flush", "dev", "eth0")]);
  const [health] = await Promise.all([a.health(VIP, action), a.nextSuspect()]);
  assert.deepEqual(health, { state: "running" });
  await ip("address", "add", `${own}/24`, "dev", "eth0");
  // The driver asks for another check until it has seen the subnet.
  for (let again = a.nextSuspect();; await again, again = a.nextSuspect()) {
    const next = await a.health(VIP, action);
    assert.equal(next.state, "running");
    if ("repair" in next) break;
  }
  assert.match(await ip("-o", "address", "show", "to", action.address), /secondary/);
});

test("the removal of an interface is reported without a check", async (stage) => {
  const [a] = stage.nodes;
  assert.equal((await a.start(VIP, stage.action(4))).failure, null);
  const loss = a.nextLoss();
  await must(...stage.network.prefix(0), "ip", "link", "del", "eth0");
  // The kernel removes the addresses first.
  assert.match(String(await loss), /no interface "eth0"|"eth0" does not have the address/);
});

for (const forwarding of [0, 1]) {
  test(`an IPv6 announcement has the router flag of a host with forwarding=${forwarding}`, async (stage) => {
    const action = stage.action(6);
    const setting = `net.ipv6.conf.all.forwarding=${forwarding}`;
    await must(...stage.network.prefix(0), "sysctl", "-qw", setting);
    const capture = await stage.helper(NEIGHBOUR, "capture");
    assert.equal((await stage.nodes[0].start(VIP, action)).failure, null);
    const last = await sees(capture, { address: action.address, mac: await stage.mac(0) });
    assert.equal(last[58], forwarding === 1 ? 0xa0 : 0x20);
  });
}

test("an address outside all local networks is refused, unless an interface is specified", async (stage) => {
  const [a] = stage.nodes;
  const strange = stage.action(4, { address: "192.0.2.7" });
  const { failure, scope } = await a.start(VIP, strange);
  assert.match(failure ?? "", /no interface on this node is in the same subnet as 192\.0\.2\.7/);
  assert.equal(scope, "node");
  const absent = await a.start(VIP, { ...strange, interface: "eth9" });
  assert.match(absent.failure ?? "", /this host has no interface "eth9"/);
  assert.equal((await a.start(VIP, { ...strange, interface: "eth0" })).failure, null);
  assert.ok(await stage.has(0, "192.0.2.7"));
});

test("nothing is added without the guard", async (stage) => {
  const action = stage.action(4);
  const [a] = stage.nodes;
  await a.lease(0);
  // The keeper gives either message, depending on how far it has got with handling the lapse.
  const { failure } = await a.start(VIP, action);
  assert.match(failure ?? "", /everything is being killed|lease is not held/i);
  assert.equal(await stage.has(0, action.address), false);
});

/** Waits until a host has sent `count` more frames that name the address without claiming it. */
async function seesRequests(
  capture: Helper,
  { address, mac, count }: { address: string; mac: string; count: number },
): Promise<void> {
  const asker = { address: parseIp(address) ?? new Uint8Array(), own: new Uint8Array(6) };
  for (let seen = 0; seen < count;) {
    const hex = await capture.line();
    const isFrom = hex.slice(12, 24) === mac.replaceAll(":", "");
    const claims = claimantIn(fromHex(hex) ?? new Uint8Array(), asker) !== null;
    // A probe or an announcement ends the requests of an earlier preparation.
    if (isFrom && hex.includes(toHex(asker.address))) seen = claims ? 0 : seen + 1;
  }
}

/** Waits until a host claims the address; with `to`, in a frame for that host alone. */
async function seesClaim(
  capture: Helper,
  { address, mac, to = "" }: { address: string; mac: string; to?: string },
): Promise<void> {
  const asker = { address: parseIp(address) ?? new Uint8Array(), own: new Uint8Array(6) };
  for (;;) {
    const hex = await capture.line();
    const claimant = claimantIn(fromHex(hex) ?? new Uint8Array(), asker);
    if (claimant === mac && hex.startsWith(to.replaceAll(":", ""))) return;
  }
}

/** Waits until the address has been announced in every form that exists for it; returns the last frame. */
async function sees(
  capture: Helper,
  { address, mac }: { address: string; mac: string },
): Promise<readonly number[]> {
  let last: readonly number[] = [];
  const ip = [...parseIp(address) ?? []];
  const own = mac.split(":").map((part) => Number.parseInt(part, 16));
  const forms = new Map<string, number>();
  const wanted = ip.length === 4 ? ["1", "2"] : ["136"];
  while (wanted.some((form) => (forms.get(form) ?? 0) < 5)) {
    const frame = [...fromHex(await capture.line()) ?? []];
    const from = frame.slice(6, 12);
    if (String(from) !== String(own)) continue;
    const v4 = ip.length === 4 && String(frame.slice(28, 32)) === String(ip) &&
      String(frame.slice(38, 42)) === String(ip);
    const v6 = ip.length === 16 && frame[54] === 136 && String(frame.slice(62, 78)) === String(ip);
    if (!v4 && !v6) continue;
    const form = v4 ? String(frame[21]) : "136";
    forms.set(form, (forms.get(form) ?? 0) + 1);
    if (v6) assert.equal(frame[21], 255, "hop limit");
    last = frame;
  }
  return last;
}
