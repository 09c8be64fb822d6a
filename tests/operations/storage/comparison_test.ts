/** Each command that creates or replaces a copy keeps the encryption and the sector size, on played hosts. */
import assert from "node:assert/strict";
import type { ReplicatedDisk } from "../../../mod/base/cluster/replicated_disk.ts";
import { findSectorBytes, listWrongSectors } from "../../../mod/base/replication/storage_traits.ts";
import { diskStatus } from "../../../mod/daemon/copies/disk_status.ts";
import { warningsOfDisks } from "../../../mod/explain/disk_warnings.ts";
import { DISK_KIND } from "../../../mod/operations/disks/kind.ts";
import { openOperations, readOperation } from "../../../mod/operations/journal.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { answerAboutStorage, type PlayedStorage } from "../../api/fakes/fake_storage_traits.ts";
import { diskOn, putDisk, settingUp, withAddresses, withDisk } from "../disks/world.ts";
import { Pair, setNode } from "../interrupted/pair.ts";
import { withProtected } from "../interrupted/protect.ts";
import { withServers } from "../interrupted/protect_database.ts";
import { ServerWorld, SURVEY } from "../protect/server_world.ts";
import { manage, REQUEST, withHosts, withOwnVolume, worldOf } from "../protect/world.ts";

type Hosts = Readonly<Record<string, PlayedStorage>>;

const TUNNEL = { "192.0.2.1": "encrypted", "192.0.2.2": "encrypted" } as const;
const SECRET = { "/var/www": "encrypted" } as const;
const VAULT = { vault: "encrypted" } as const;

function playStorage(node: FakeNode, hosts: Hosts): void {
  withAddresses(node);
  for (const { name } of node.document.nodes) setNode(node, name, { version: "0.5.0" });
  node.callMember = (name, call) =>
    Promise.resolve(answerAboutStorage(call, hosts[name]) ?? { outcome: "done", text: "" });
}

/** Returns the ended operation, or the refusal, as JSON. */
async function post(pair: Pair, path: string, body: object, react = manage): Promise<string> {
  pair.react = react;
  const first = await (await pair.nodeA.request("POST", `/v1/${path}`, body)).json();
  await pair.until(() => openOperations(pair.node).length === 0);
  return JSON.stringify(typeof first.id === "string" ? readOperation(pair.node, first.id) : first);
}

const PLANS: readonly [what: string, hosts: Hosts, input: object, said: RegExp][] = [
  ["plain data needs no word", {}, {}, /^(?!.*ncrypt).*"status":"done"/],
  [
    "a plain copy is refused",
    { nodeA: { encryption: { ...SECRET, ...VAULT, ...TUNNEL } }, nodeB: { encryption: TUNNEL } },
    {},
    /"why":"[^;]* the copy on nodeB \(large\) is not encrypted; [^;]* LUKS[^;]*; [^;]* --waive encryption:copy"/,
  ],
  [
    "a plain link is refused, also if plain copies are waived",
    { nodeA: { encryption: SECRET } },
    { waive: ["encryption:copy"] },
    /"why":"[^;]* the link between [^;]* is not encrypted; .*--link wg0 \(docs.* --waive encryption:link"/,
  ],
  [
    "a copy that is encrypted only in part is refused",
    { nodeA: { encryption: { "/var/www": "partial", mixed: "partial" } } },
    { place: "mixed" },
    /hosts-unready.*only a part of the copy on nodeA \(mixed\) is encrypted/,
  ],
  [
    "a copy that may be plain is refused",
    { nodeA: { encryption: SECRET }, nodeB: { encryption: { large: "unknown" } } },
    {},
    /hosts-unready.*could not find out whether the copy on nodeB \(large\) is encrypted/,
  ],
  [
    "a source that may be encrypted is named",
    { nodeA: { encryption: { "/var/www": "unknown" } } },
    {},
    /^(?=.*"status":"done").*could not find out whether the data in \/var\/www is encrypted/,
  ],
  [
    "a waiver is repeated in the plan",
    { nodeA: { encryption: SECRET } },
    { waive: ["encryption"] },
    /^(?=.*"status":"done").*accepted: \/var\/www is encrypted \(played\), but the link/,
  ],
  [
    "larger sectors are refused",
    { nodeB: { sectors: { large: 4096 } } },
    {},
    /hosts-unready.*large on nodeB has sectors of 4096 bytes/,
  ],
  [
    "files take any sector size",
    { nodeB: { sectors: { "/srv/disks/": 4096 } } },
    { place: "/srv/disks" },
    /^(?!.*sector).*"status":"done"/,
  ],
];

for (const [what, hosts, input, said] of PLANS) {
  Deno.test(`protect: ${what}`, async () => {
    using pair = new Pair();
    withHosts(pair.node);
    playStorage(pair.node, hosts);
    assert.match(await post(pair, "protect", { ...REQUEST, ...input, plan_only: true }), said);
  });
}

Deno.test("encrypted data gets the encrypted place, although a plain one has more room", async () => {
  using pair = new Pair();
  withHosts(pair.node);
  const host = { encryption: { ...SECRET, ...VAULT, ...TUNNEL } };
  playStorage(pair.node, { nodeA: host, nodeB: host });

  assert.match(await post(pair, "protect", REQUEST), /and so is each copy and the link/);
  const { devices, sectorBytes } = diskOn(pair.node, "nginx") ?? {};
  assert.deepEqual([devices, sectorBytes], [{ nodeA: "vault", nodeB: "vault" }, 512]);
});

Deno.test("a node of an older version cannot vouch for its copy", async () => {
  using pair = new Pair();
  withHosts(pair.node);
  playStorage(pair.node, { nodeA: { encryption: SECRET }, nodeB: { encryption: VAULT } });
  setNode(pair.node, "nodeB", { version: "0.4.0" });
  assert.match(await post(pair, "protect", REQUEST), /is encrypted \(nodeB runs an older version/);
  assert.equal(diskOn(pair.node, "nginx"), null);
});

Deno.test("a directory that fscrypt encrypts counts, also deep in the tree", async () => {
  using pair = new Pair();
  const { hosts } = withHosts(pair.node);
  Object.assign(hosts.nodeA?.outputs ?? {}, { "measure-trees": '{"firstEncrypted": "deep"}' });
  playStorage(pair.node, {});
  assert.match(
    await post(pair, "protect", REQUEST),
    /hosts-unready.*deep is encrypted \(fscrypt\)/,
  );
});

Deno.test("the standby of a volume in place needs its encryption and its sectors", async () => {
  using pair = new Pair();
  withOwnVolume(pair.node);
  playStorage(pair.node, { nodeA: { encryption: SECRET }, nodeB: { sectors: { large: 4096 } } });
  const said = await post(pair, "protect", REQUEST);
  assert.match(
    said,
    /copy on nodeB \(large\) is not encrypted.*large on nodeB has sectors of 4096/,
  );
  assert.doesNotMatch(said, /copy on nodeA/);
  assert.equal(worldOf(pair.node).disk, null);
});

Deno.test("an encrypted directory does not join a plain disk", async () => {
  using pair = new Pair();
  withProtected(pair.node);
  playStorage(pair.node, { nodeA: { encryption: { "/srv/uploads": "encrypted" } } });
  const said = await post(pair, "protect", { service: "nginx", data: ["/srv/uploads"] });
  assert.match(said, /hosts-unready.*uploads is encrypted.*pentad disk replace nginx/);
});

Deno.test("the follower of an encrypted database needs an encrypted directory", async () => {
  using pair = new Pair();
  withServers(pair.node);
  playStorage(pair.node, { nodeA: { encryption: { "/var/lib/mysql": "encrypted" } } });
  const said = await post(pair, "protect", { service: "mariadb" });
  assert.match(said, /hosts-unready.*the copy on nodeB \(\/var\/lib\/mysql\) is not encrypted/);
});

for (const hasProxmox of [false, true]) {
  Deno.test(`an encrypted server gets no plain disk${hasProxmox ? " on Proxmox VE" : ""}`, async () => {
    const world = new ServerWorld(hasProxmox);
    using pair = world.pair;
    playStorage(pair.node, {});
    const root = { subject: "/ of office", state: "encrypted", detail: "LUKS" } as const;
    world.survey = { ...SURVEY, encryption: [root] };
    const request = { service: "server:office", source: "root@office" };
    const { why } = await world.request("/v1/protect", request);
    assert.match(
      why,
      /^\/ of office is encrypted \(LUKS\), but the copy on nodeA .* not encrypted/,
    );
  });
}

Deno.test("disk add refuses unlike sectors in either order, and records like ones", async () => {
  const large = { sectors: { "/dev/sda": 4096 } };
  for (
    const hosts of [{ nodeA: large }, { nodeB: large }, { nodeA: large, nodeB: large }] as Hosts[]
  ) {
    using pair = new Pair();
    playStorage(pair.node, hosts);
    const said = await post(pair, "disks", { name: "data", from: "/dev/sda" }, settingUp());
    const isAlike = Object.keys(hosts).length === 2;
    assert.equal(/has sectors of 4096 bytes/.test(said), !isAlike);
    assert.equal(diskOn(pair.node)?.sectorBytes, isAlike ? 4096 : undefined);
  }
});

function identify(sectorBytes: number | undefined, isEncrypted?: boolean) {
  return { uuid: "0123456789abcdef", path: null, sectorBytes, isEncrypted };
}

Deno.test("a replaced or moved copy is as good as the former one", async () => {
  using pair = new Pair();
  const { node } = pair;
  withDisk(node);
  putDisk(node, { identities: { nodeA: identify(512, true), nodeB: identify(512, true) } });
  const host = { encryption: VAULT, sectors: { "/dev/sdc": 4096 } };
  playStorage(node, { nodeB: host, nodeC: host });
  const before = diskOn(node);
  const replace = (input: object) =>
    post(pair, "disks/data/replace", { node: "nodeB", ...input }, () => {});

  assert.match(await replace({ place: "large" }), /unfit-place.*is not encrypted; .*--on nodeB=/);
  const waived = { place: "/dev/sdc", waive: ["encryption"] };
  assert.match(await replace(waived), /unfit-place.*has sectors of 4096 bytes/);
  assert.equal(JSON.parse(await replace(waived)).code, "storage.unfit-place");
  assert.deepEqual(diskOn(node), before);

  const move = { from: "nodeB", to: "nodeC", waive: ["encryption:link"] };
  await post(pair, "disks/data/move", move, () => {});
  assert.deepEqual([diskOn(node)?.devices.nodeC, diskOn(node)?.sectorBytes], ["vault", 512]);
});

Deno.test("an encrypted disk does not leave its encrypted link", async () => {
  using pair = new Pair();
  withDisk(pair.node);
  putDisk(pair.node, { identities: { nodeA: identify(512, true) } });
  playStorage(pair.node, { nodeA: { encryption: TUNNEL }, nodeB: { encryption: TUNNEL } });
  const change = (input: object) =>
    post(pair, "storage/link", { link: "10.1.0.0/24", ...input }, () => {});

  assert.match(await change({}), /no-link.*--waive encryption:link/);
  assert.match(await change({ waive: ["encryption:link"] }), /"changed":\["data"\]/);
});

Deno.test("status names the wrong copy of a disk of version 0.4.0, once its hosts have measured", () => {
  using pair = new Pair();
  putDisk(pair.node);
  const old = diskOn(pair.node) as ReplicatedDisk;
  const measure = (a?: number, b?: number): ReplicatedDisk => (
    { ...old, identities: { nodeA: identify(a), nodeB: identify(b) } }
  );
  assert.equal(findSectorBytes(measure(undefined, 4096)), undefined);
  assert.deepEqual(listWrongSectors(measure(4096, 4096)), []);
  assert.deepEqual(listWrongSectors({ ...measure(512, 512), sectorBytes: 4096 }), []);

  const view = { self: "nodeA", state: null, work: null, hosts: {}, volume: null };
  const disks = [diskStatus("data", measure(512, 4096), view)];
  const [warning, other] = warningsOfDisks({ node: null, disks });
  assert.match(
    warning?.what ?? "",
    /sectors of 512 bytes, but its copy on nodeB has sectors of 4096/,
  );
  assert.match(warning?.fix ?? "", /^run pentad disk replace data --on nodeB=PLACE/);
  assert.equal(other, undefined);

  const succession = { node: "nodeA", now: 2, survivors: ["nodeB"], places: new Map() };
  const next = DISK_KIND.withSuccessor(measure(512, 4096), "data", {
    ...succession,
    bytesOf: () => 0,
  });
  assert.equal(next.sectorBytes, 512, "the size outlasts the copy that had it");
});
