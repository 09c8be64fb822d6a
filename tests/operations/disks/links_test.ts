/** Which link replication takes, on hosts whose networks are played. */
import assert from "node:assert/strict";
import { isPublicAddress } from "../../../mod/base/cluster/own_network.ts";
import { notePublicLinks } from "../../../mod/explain/address_warnings.ts";
import { openOperations, readOperation } from "../../../mod/operations/journal.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { PUBLIC_NET } from "../../daemon/network/wiretap.ts";
import { Pair, setNode } from "../interrupted/pair.ts";
import { manage, REQUEST, withHosts } from "../protect/world.ts";
import { diskOn, putDisk, showDisk, withDisk } from "./world.ts";

const NODES = ["nodeA", "nodeB", "nodeC"];
const [PUBLIC, PRIVATE, TUNNEL] = [`${PUBLIC_NET}.N eth0`, "10.0.N.7 eth1", "fd00::N wg0"] as const;
const IN_TUNNEL = { nodeA: "fd00::1", nodeB: "fd00::2" };

/** N is the node's number. The first interface has the heartbeats, and `cut` is a one-way link. */
function withNetworks(node: FakeNode, interfaces: readonly string[]): void {
  const list = (name: string) =>
    interfaces.map((line) => line.replace("N", String(NODES.indexOf(name) + 1)).split(" "));
  const nodes = NODES.map((name) => {
    const host = list(name)[0]?.[0];
    return { name, peer: `${host}:5406`, links: [`${host}:5405`] };
  });
  const description = { ...node.describe(), nodes };
  node.describe = () => description;
  for (const name of NODES) setNode(node, name, { version: "0.3.0" });
  node.callMember = (name, call) => {
    const answer = (text: string) => Promise.resolve({ outcome: "done", text } as const);
    if (call.kind !== "reach") return answer(list(name).map((each) => each.join(" ")).join("\n"));
    const [, device] = NODES.flatMap(list).find(([address]) => address === call.to) ?? [];
    const [source = ""] = list(name).find((each) => each[1] === device) ?? [];
    return answer(device === "cut" && name === "nodeA" ? "" : source);
  };
}

async function post({ nodeA }: Pair, path: string, body: object) {
  return await (await nodeA.request("POST", `/v1/${path}`, body)).json();
}

Deno.test("an address is public if the internet routes it", () => {
  const routed = "9.255.255.255 11.0.0.0 100.128.0.0 172.32.0.1 198.20.0.1 2a01::1 ::ffff:11.0.0.1";
  const others = "10.0.0.1 100.127.0.1 172.31.0.1 192.168.1.1 127.0.0.1 192.0.2.1 198.19.0.1 " +
    "::1 fd7a:115c::1 fe80::1 2001:db8::1 ::ffff:10.0.0.1 nodeA";
  assert.equal(`${routed} ${others}`.split(" ").filter(isPublicAddress).join(" "), routed);
});

const CHOICES: readonly [string, string[], string, ((node: FakeNode) => void)?][] = [
  ["private heartbeats", [PRIVATE, TUNNEL], ""],
  ["only a public network", [PUBLIC], ""],
  ["a routed private network", [PUBLIC, PRIVATE, TUNNEL], "10.0.1.7,10.0.2.7"],
  ["Docker's bridge", [PUBLIC, "172.17.0.1 docker0", TUNNEL], "fd00::1,fd00::2"],
  ["a one-way link", [PUBLIC, "10.1.0.N cut"], ""],
  ["an older node", [PUBLIC, PRIVATE], "", (node) => setNode(node, "nodeB", { version: "0.2.0" })],
  ["another disk, and a node that is down", [PUBLIC], "fd00::1,fd00::2", (node) => {
    putDisk(node, { addresses: IN_TUNNEL }, "other");
    setNode(node, "nodeB", { state: "down" });
  }],
  ["a migration network", [PRIVATE, TUNNEL], "fd00::1,fd00::2", (node) => {
    node.put("datacenter.cfg", "migration: network=fd00::/64\n");
  }],
];

for (const [what, interfaces, expected, prepare] of CHOICES) {
  Deno.test(`the link of a new disk, with ${what}`, async () => {
    using pair = new Pair();
    withNetworks(pair.node, interfaces);
    prepare?.(pair.node);
    const { notes } = await post(pair, "disks", { name: "data", size: "1G" });
    assert.equal(Object.values(diskOn(pair.node)?.addresses ?? ["none"]).join(), expected);
    assert.equal(/UNENCRYPTED/.test(notes.join()), interfaces[0] === PUBLIC && expected === "");
  });
}

Deno.test("storage link refuses what does not work, and a moved copy stays on the link", async () => {
  using pair = new Pair();
  const { node } = pair;
  withDisk(node);
  withNetworks(node, [PRIVATE, "10.1.0.N cut", TUNNEL]);
  for (const link of ["cut", "wg1", "10.2.0.0/24"]) {
    assert.equal((await post(pair, "storage/link", { link })).code, "storage.no-link", link);
  }
  assert.equal((await post(pair, "storage/link", { link: "wg0", names: ["x"] })).code, "cli.usage");
  for (const changed of [["data"], []]) {
    assert.deepEqual((await post(pair, "storage/link", { link: "wg0" })).result, { changed });
  }
  const move = () => post(pair, "disks/data/move", { from: "nodeB", to: "nodeC" });
  withNetworks(node, [PUBLIC]);
  assert.match(JSON.stringify(await move()), /would leave its private link/);
  withNetworks(node, [PUBLIC, PRIVATE, TUNNEL]);
  await move();
  assert.deepEqual(diskOn(node)?.addresses, { nodeA: "fd00::1", nodeC: "fd00::3" });
});

Deno.test("a database gets no link of its own while an older node would drop it", async () => {
  using pair = new Pair();
  withNetworks(pair.node, [PUBLIC, TUNNEL]);
  setNode(pair.node, "nodeB", { version: "0.2.0" });
  await post(pair, "databases", {
    name: "shop",
    agent: "heartbeat:redis",
    nodes: NODES.slice(0, 2),
  });
  const read = () => JSON.parse(pair.node.text("ha/databases/shop")).addresses;
  assert.match(JSON.stringify(await post(pair, "storage/link", { link: "wg0" })), /older version/);
  assert.equal(read(), undefined);
  setNode(pair.node, "nodeB", { version: "0.3.0" });
  await post(pair, "storage/link", { link: "wg0" });
  assert.deepEqual(read(), IN_TUNNEL);
});

Deno.test("protect uses a public link only if its plan has said so, and can leave it", async () => {
  using pair = new Pair();
  const { node } = pair;
  withHosts(node);
  pair.react = manage;
  const protect = async (more: object) => {
    const first = await post(pair, "protect", { ...REQUEST, ...more });
    await pair.until(() => openOperations(node).length === 0);
    return typeof first.id === "string" ? readOperation(node, first.id) : first;
  };
  withNetworks(node, [PUBLIC, TUNNEL]);
  const { plan_id, name } = (await protect({ plan_only: true })).result;
  withNetworks(node, [PUBLIC]);
  assert.match((await protect({ plan_id })).problem.why, /since the plan was shown/);
  assert.match((await protect({ plan_only: true })).result.plan.join(), /UNENCRYPTED/);
  await protect({});
  withNetworks(node, [PUBLIC, TUNNEL]);
  await protect({ link: "wg0", plan_only: true });
  assert.deepEqual(diskOn(node, name)?.addresses, {});
  await protect({ link: "wg0" });
  assert.deepEqual(diskOn(node, name)?.addresses, IN_TUNNEL);
});

Deno.test("a disk with a public address gets a note", () => {
  using pair = new Pair();
  showDisk(pair.node, { public_addresses: [`${PUBLIC_NET}.1`] });
  assert.equal(notePublicLinks(pair.node.document)[0]?.code, "storage.public-link");
});
