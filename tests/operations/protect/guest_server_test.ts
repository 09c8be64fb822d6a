/** A server that becomes a container of Proxmox VE. `server_test.ts` interrupts each of its tasks. */
import assert from "node:assert/strict";
import { locateWayBack } from "../../../mod/base/server/guest.ts";
import { findGuestExit } from "../../../mod/ha/gate/guest_exits.ts";
import { RESOURCES_FILE } from "../../../mod/ha/mod.ts";
import { Draft } from "../../../mod/operations/draft.ts";
import type { Ground } from "../../../mod/operations/operation.ts";
import { findFreeVmid } from "../../../mod/operations/protect/server/proxmox/definition.ts";
import { DestroyedServers } from "../../../mod/proxmox/guests/destroyed_servers.ts";
import type { Fact } from "../../../mod/streams.ts";
import type { PlayedProxmox } from "./played_proxmox.ts";
import { ServerWorld, SURVEY } from "./server_world.ts";

const REQUEST = { service: "server:office", source: "root@office" };
const KEY = locateWayBack("office", "client_key");

class GuestWorld extends ServerWorld {
  declare readonly proxmox: PlayedProxmox;

  constructor() {
    super(true);
  }

  protect(options: object = {}) {
    return this.request("/v1/protect", { ...REQUEST, ...options });
  }

  unprotect() {
    return this.request("/v1/unprotect", { service: "office" });
  }

  /** Does what a daemon does after a guest's definition has gone. */
  sweep(): Promise<void> {
    const { node } = this.pair;
    const list = (folder: string) =>
      folder === "nodes" ? ["nodes/nodeA", "nodes/nodeB"] : [...node.tree.keys()];
    return new DestroyedServers({
      tree: { entry: (path) => node.entry(path), read: (path) => node.read(path), list },
      commit: async (draft, reason) =>
        (await node.change({ ...draft.transaction(), author: "root", reason })).ok,
      say: () => {},
    }).onFact({ fact: "config.applied", whole: true, changes: [] } as unknown as Fact);
  }
}

Deno.test("the result is an ordinary guest, and a repeated command changes nothing", async () => {
  using world = new GuestWorld();
  for (const _ of [1, 2]) assert.equal((await world.protect()).status, "done");

  assert.equal(
    world.pair.node.text(RESOURCES_FILE).trim(),
    "ct: 100\n\tstate started\n\tstop_timeout 1800\n\tnetwork_gate 1",
  );
  assert.match(world.proxmox.definition, /^net0: name=ens18,bridge=vmbr0,mtu=1500,hwaddr=02:70:/m);
  assert.match(world.proxmox.definition, /^rootfs: pentad:vm-100-disk-0,size=4G$/m);
  assert.doesNotMatch(world.proxmox.definition, /^(#|lock|lxc(?!\.prlimit\.))/m);
  assert.match(world.proxmox.definition, /^lxc\.prlimit\.nofile: 1024:1048576$/m);
  const volumes = { "pentad:vm-100-disk-0": "vm-100-disk-0" };
  const file = { node: "nodeA", text: world.proxmox.definition, volumes };
  assert.equal(findGuestExit({ kind: "ct", vmid: 100, file }), null);
  assert.match((await world.protect({ size: "9G" })).why, /change it in Proxmox VE/);
});

Deno.test("what cannot become a container is refused before anything changes", async () => {
  const network = { ...SURVEY.network, interface: "a,tag=1" };
  const cases: [RegExp, object, ((world: GuestWorld) => unknown)?][] = [
    [/nodeA is a host of Proxmox VE/, { source: undefined }],
    [/nodeA is a host of Proxmox VE/, { source: undefined, address: "192.0.2.60/24" }],
    [/no storage of the type pentad .* in ssd\/data/, { place: "ssd/data" }],
    [/leave out --link/, { link: "eth1" }],
    [/no bridge of this host/, {}, ({ proxmox }) => proxmox.bridges.nodeA = null],
    [
      /does not lead to the subnet.* nodeB/,
      {},
      ({ proxmox }) => proxmox.bridges.nodeB = "bridge=vmbr1",
    ],
    [/has room for only/, {}, ({ proxmox }) => proxmox.room = 1e9],
    [/none above 65535/, {}, (world) => world.survey = { ...SURVEY, highestId: 65_536 }],
    [/cannot have the interface/, {}, (world) => world.survey = { ...SURVEY, network }],
  ];
  for (const [why, options, prepare] of cases) {
    using world = new GuestWorld();
    prepare?.(world);
    assert.match((await world.protect(options)).why, why);
    assert.equal(world.proxmox.owner, undefined);
  }
});

Deno.test("a guest that takes the VMID first is left alone", async () => {
  using world = new GuestWorld();
  world.onMoment = () => world.proxmox.definition = "lock: create\n";
  assert.match((await world.protect()).why, /100 has just been taken/);
  assert.equal(world.proxmox.definition, "lock: create\n");
});

Deno.test("the search for a VMID expects only that its result stays free", () => {
  const isTaken = (path: string) => /^nodes\/b\/lxc\/\d{3}\.conf$/.test(path);
  const files = new Draft({
    entry: (path) => isTaken(path) ? { version: 1 } : null,
    read: () => new Uint8Array(),
    list: () => [],
  });
  const status = { nodes: [{ name: "a" }, { name: "b" }] };

  assert.equal(findFreeVmid({ files, status } as unknown as Ground), 1000);
  const expected = files.transaction().expect.flatMap(({ path }) => path.match(/\d+\.conf/) ?? []);
  assert.deepEqual(expected, Array(4).fill("1000.conf"));
});

Deno.test("a container that somebody has unlocked during the copy never serves", async () => {
  using world = new GuestWorld();
  const { proxmox } = world;
  world.onMoment = (_by, task) => {
    if (task === "copying the last changes" && proxmox.definition.includes("lock: create")) {
      proxmox.definition = proxmox.definition.replace("lock: create\n", "");
    }
  };
  assert.match((await world.protect()).why, /somebody has unlocked/);
  assert.deepEqual([world.serving, proxmox.owner], [["source"], undefined]);
});

Deno.test("a pause ends without waiting for the container's host", async () => {
  for (
    const fatal of ["parking office", "copying the last changes", "copying the last changes back"]
  ) {
    using world = new GuestWorld();
    world.revives = false;
    world.onMoment = (by, task) => {
      if (task === fatal) world.pair.kill(by);
      // Only that host can destroy the container.
      world.revives = world.serving.length > 0;
    };

    if ((await world.protect()).status === "done") await world.unprotect();
    assert.deepEqual([...world.wrongs, ...world.serving], [
      fatal.endsWith("back") ? "server" : "source",
    ]);
  }
});

Deno.test("the way back leaves no files behind, and notices a rollback", async () => {
  using world = new GuestWorld();
  const { proxmox } = world;
  await world.protect();
  const usual = `${proxmox.definition}\n[before]\n${proxmox.definition}`;

  proxmox.definition = `mp0: pentad:vm-100-disk-1,mp=/srv\n${usual}`;
  assert.match((await world.unprotect()).why, /mp0, which would stay behind/);

  proxmox.definition = usual;
  world.onMoment = (_by, task) => {
    if (task !== "copying the last changes back") return;
    proxmox.definition = usual;
    world.onMoment = () => {};
  };
  assert.match((await world.unprotect()).why, /may have run since/);

  assert.equal((await world.unprotect()).status, "done");
  assert.doesNotMatch(proxmox.definition, /net0/);
});

Deno.test("the key to the source goes with the container", async () => {
  using world = new GuestWorld();
  const { node } = world.pair;
  await world.protect();
  node.put(KEY, "secret");

  await world.sweep();
  assert.equal(node.text(KEY), "secret");
  world.proxmox.destroy();
  await world.sweep();
  assert.deepEqual([...node.tree.keys()].filter((path) => path.includes("office")), []);
});

Deno.test("a source is unparked even if its container is destroyed in the pause", async () => {
  using world = new GuestWorld();
  world.onMoment = (_by, task) => {
    if (task !== "parking office") return;
    world.proxmox.destroy();
    world.sweep();
  };
  assert.equal((await world.protect()).status, "undone");
  assert.deepEqual(world.serving, ["source"]);
});
