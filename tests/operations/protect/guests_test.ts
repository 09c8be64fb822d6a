/** Guests on played hosts: refusals, plans, and an accident after each step. */
import assert from "node:assert/strict";
import { COMMANDS_FILE } from "../../../mod/base/tree_paths.ts";
import { parseSections, propertiesOf, RESOURCES_FILE } from "../../../mod/ha/mod.ts";
import { openOperations, readOperation } from "../../../mod/operations/journal.ts";
import type { Job } from "../../../mod/operations/protect/host_calls.ts";
import { Pair, setNode } from "../interrupted/pair.ts";
import { asScript } from "../../daemon/protect/as_script.ts";
import { answerAboutStorage } from "../../api/fakes/fake_storage_traits.ts";

const POOL = `pve;data;twi-aotz--;${100 * 1024 ** 3};10.00;4194304\n`;
const THIN = "\tvgname pve\n\tthinpool data\n";
const STORAGES = `lvmthin: local-lvm\n${THIN}\nnfs: nas\n\n`;
const REPLICATED = `pentad: pentad\n${THIN}\tshared 1\n\tnodes nodeA,nodeB\n`;
const DISK = "scsi0: local-lvm:vm-100-disk-0,size=8G\n";
const TPM = "tpmstate0: local-lvm:vm-100-disk-1,size=4M\n";
const EFI = "efidisk0: local-lvm:vm-100-disk-2,size=528K\n";
const ROOT = "rootfs: local-lvm:vm-100-disk-0,size=8G\n";

/** The guest is on nodeB, and the user on nodeA. */
class World extends Pair {
  readonly id: string;
  readonly path: string;
  readonly outputs = {
    nodeA: `proxmox\ndrbd\nplugin\n${POOL}`,
    nodeB: `proxmox\ndrbd\nplugin\n${POOL}`,
  };
  isRunning = true;
  stops = 0;
  failing = "";

  constructor(definition: string) {
    super();
    const { node } = this;
    this.id = definition.includes("rootfs") ? "ct:100" : "vm:100";
    this.path = `nodes/nodeB/${this.id === "ct:100" ? "lxc" : "qemu-server"}/100.conf`;
    node.put(this.path, definition);
    node.put("storage.cfg", STORAGES + (definition.includes("pentad:") ? REPLICATED : ""));
    node.document = { ...node.document, resources: [] };
    for (const name of ["nodeA", "nodeB"]) setNode(node, name, { version: "0.3.0" });
    node.lookAtHost = ({ env }) => {
      const own = this.outputs.nodeB + (this.isRunning ? "running\n" : "");
      return Promise.resolve({
        code: 0,
        err: "",
        out: env?.HOSTNAME === "nodeB" ? own : this.outputs.nodeA,
      });
    };
    node.runOnHost = (job) => {
      const err = this.#run({ ...asScript(job), name: job.name });
      return Promise.resolve({ code: Number(err !== ""), err });
    };
    this.react = () => this.#manage();
  }

  get wanted(): string | null {
    const [section] = parseSections(this.node.text(RESOURCES_FILE)).sections;
    return section ? propertiesOf(section).get("state") ?? "started" : null;
  }

  addToHa(): void {
    this.node.put(RESOURCES_FILE, `${this.id.replace(":", ": ")}\n\tstate started\n`);
    this.#manage();
  }

  /** Records that this replicated disk holds the guest's first volume. */
  addVolume(disk: string): void {
    const volume = { name: "vm-100-disk-0", storage: "pentad", bytes: 512, snapshots: [] };
    const unused = { claim: null, rollback: null, remains: null };
    this.node.tree.set("ha/volumes", { kind: "directory", data: new Uint8Array(), version: 1 });
    this.node.put(`ha/volumes/${disk}`, JSON.stringify({ ...volume, ...unused }));
  }

  /** Gives both hosts the installer's pool of 100 GiB. The volume has 4 GiB of data, compressed to 2. */
  useZfs(freeGiB: number): void {
    this.node.put("storage.cfg", "zfspool: local-zfs\n\tpool rpool/data\n\tsparse\n\n");
    const rows = [
      ["filesystem", "rpool", 100 - freeGiB, freeGiB, 0, 0],
      ["filesystem", "rpool/data", 2, freeGiB, 0, 0],
      ["filesystem", "rpool/data/subvol-100-disk-0", 2, freeGiB, 2, 4],
      ["volume", "rpool/data/vm-100-disk-0", 2, freeGiB, 2, 4],
    ].map((row) =>
      row.map((each) => typeof each === "number" ? each * 1024 ** 3 : each).join("\t")
    );
    this.outputs.nodeA = this.outputs.nodeB = `proxmox\ndrbd\nplugin\n${rows.join("\n")}\n`;
  }

  async call(verb: string, input: object = {}) {
    const first =
      await (await this.nodeA.request("POST", `/v1/${verb}`, { service: this.id, ...input }))
        .json();
    await this.until(() =>
      this.reviveOnceMissed().then(() => openOperations(this.node).length === 0)
    );
    const last = typeof first.id === "string" ? readOperation(this.node, first.id) : first;
    return {
      status: last.status,
      text: JSON.stringify([last.problem, last.why, last.detail, last.notes, last.result]),
    };
  }

  #switch(isRunning: boolean): void {
    if (this.isRunning && !isRunning) this.stops++;
    this.isRunning = isRunning;
  }

  #manage(): void {
    const { node, wanted, id } = this;
    const isReleased = node.text(COMMANDS_FILE).includes(`release ${id}`);
    if (wanted !== null || (node.document.resources.length > 0 && !isReleased)) {
      this.#switch(wanted === "started");
    }
    const resources = wanted === null
      ? []
      : [{ id, state: wanted, wanted, node: "nodeB", reason: "", detail: "" }];
    node.document = { ...node.document, resources };
  }

  #run({ args, env }: Job): string {
    const [program, , kind, , verb, ...moves] = args;
    const { node, path } = this;
    if (verb === "wait") return "";
    if (env?.HOSTNAME !== "nodeB") return "the guest is not here";
    if (program === "pvesm") {
      const settings = ` ${args.slice(4).join(" ")}`.replaceAll(" --", "\n\t");
      node.put("storage.cfg", `${node.text("storage.cfg")}pentad: pentad${settings}\n\n`);
    } else if (verb === "remove-jobs") node.put("replication.cfg", "");
    else if (verb !== "move") this.#switch(verb === "start");
    while (verb === "move" && moves.length > 0) {
      const [key, source = "", storage = ""] = moves.splice(0, 4);
      if (!node.text(path).includes(source)) continue;
      if (!node.text("storage.cfg").includes(`: ${storage}\n`)) return "no such storage";
      if (this.isRunning && (kind === "ct" || key === "tpmstate0")) return "it is running";
      if (key === this.failing) return "no space left";
      node.put(path, node.text(path).replace(source, source.replace(/^[^:]+/, storage)));
    }
    return "";
  }
}

function replicate(text: string): string {
  return text.replaceAll("local-lvm", "pentad");
}

type Row = readonly [
  definition: string,
  said: RegExp,
  prepare?: (world: World) => unknown,
  input?: object,
];

const REFUSALS: readonly Row[] = [
  [
    `${DISK}template: 1\n`,
    /linked clones need its volumes; move vm:7 first/,
    ({ outputs }) => outputs.nodeB += "/etc/pve/nodes/nodeB/qemu-server/7.conf\n",
  ],
  [`${DISK}lock: backup\n`, /locked \(backup\)/],
  [`${DISK}[monday]\n${DISK}`, /qm delsnapshot 100 monday/],
  [`${DISK}[PENDING]\n${DISK}`, /qm set 100 --revert scsi0/],
  ["ide2: local:iso/a.iso,media=cdrom\n", /--ide2 none,media=cdrom/],
  ["scsi0: gone:vm-100-disk-0\n", /is not defined/],
  [`${ROOT}mp0: /srv,mp=/srv\n`, /host's own \/srv/],
  [`${ROOT}unused0: local-lvm:vm-100-disk-1\n`, /pct set 100 --delete unused0/],
  [ROOT.replace("8G", "0T"), /has no size/],
  [DISK.replace("8G", "81G"), /on nodeA has room for 80 GiB/],
  [
    DISK,
    /attached to vm:7/,
    ({ outputs }) => outputs.nodeB += "/etc/pve/nodes/nodeB/qemu-server/7.conf\n",
  ],
  [DISK, /nodeA has none.*ZFS/, ({ outputs }) => outputs.nodeA = "proxmox\n"],
  [
    DISK,
    /install --no-install-recommends drbd-utils.*plugin is missing/,
    ({ outputs }) => outputs.nodeA = POOL,
  ],
  [DISK, /older version/, ({ node }) => setNode(node, "nodeB", { version: "0.2.0" })],
  [DISK, /nodeB is down/, ({ node }) => setNode(node, "nodeB", { state: "down" })],
  [DISK, /need the thin pool a\/b/, () => {}, { place: "a/b" }],
  [DISK, /is not a thin pool/, () => {}, { place: "--a/b" }],
  [DISK, /--size does not apply/, () => {}, { size: "1G" }],
  [DISK, /did you mean vm:100/, () => {}, { service: "ct:100" }],
  [DISK, /has changed since/, () => {}, { plan_id: "other" }],
];

Deno.test("protect refuses a guest before anything changes", async () => {
  for (const [definition, said, prepare, input] of REFUSALS) {
    using world = new World(definition);
    prepare?.(world);
    assert.match((await world.call("protect", input)).text, said);
    const { node, path, wanted, stops } = world;
    assert.deepEqual([node.text(path), node.text("storage.cfg"), wanted, stops], [
      definition,
      STORAGES,
      null,
      0,
    ]);
  }
});

Deno.test("a guest that enters HA gets a network gate, unless it is a privileged container", async () => {
  const cases = [
    [DISK, false, true],
    [`${ROOT}unprivileged: 1\n`, false, true],
    [ROOT, false, false],
    [DISK, true, false],
  ] as const;
  for (const [definition, isInHa, hasGate] of cases) {
    using world = new World(definition);
    if (isInHa) world.addToHa();
    assert.equal((await world.call("protect")).status, "done");
    assert.equal(world.node.text(RESOURCES_FILE).includes("network_gate 1"), hasGate, definition);
  }
});

Deno.test("a guest on an encrypted pool gets no plain copy or link, unless that is waived", async () => {
  using world = new World(DISK);
  const { node, path } = world;
  setNode(node, "nodeA", { version: "0.5.0" });
  const encryption = { "pve": "encrypted", "pve++data": "encrypted" } as const;
  node.callMember = (name, call) =>
    Promise.resolve(
      answerAboutStorage(call, name === "nodeB" ? { encryption } : {}) ??
        { outcome: "done", text: "" },
    );

  const refusal =
    /local-lvm:vm-100-disk-0 is encrypted .* copy on nodeA .* not encrypted.*the link/;
  assert.match((await world.call("protect")).text, refusal);
  assert.equal(node.text(path), DISK);

  assert.match((await world.call("protect", { waive: ["encryption"] })).text, /accepted: /);
  assert.equal(node.text(path), replicate(DISK));
});

Deno.test("a guest moves from local-zfs to a replicated storage in that dataset, and back", async () => {
  const definition = DISK.replace("lvm", "zfs");
  using world = new World(definition);
  const { node, path } = world;
  world.useZfs(11);
  assert.match((await world.call("protect")).text, /room for 1 GiB.*need 2 GiB; raise its quota/);
  world.useZfs(20);
  await world.call("protect");
  assert.match(node.text("storage.cfg"), /pentad: pentad\n\tpool rpool\/data\n/);
  assert.equal(node.text(path), replicate(DISK));
  await world.call("unprotect");
  assert.deepEqual([node.text(path), world.stops], [definition, 0]);
});

Deno.test("unprotect counts the whole size of a zvol that its storage would reserve", async () => {
  const cases = [
    [DISK, "", false, /need 8 GiB.*run pvesm set local-zfs --sparse 1, which then needs 2 GiB/],
    [DISK, "", true, /--sparse 1 and shut the guest down, which then needs 2 GiB/],
    [DISK, "\tsparse\n", true, /pool, or shut the guest down, which then needs 2 GiB/],
    [DISK, "\tsparse\n", false, /is copied to/],
    [ROOT, "", false, /is copied to/],
  ] as const;
  for (const [definition, sparse, isRunning, said] of cases) {
    using world = new World(replicate(definition));
    const { node, outputs } = world;
    world.useZfs(15);
    world.isRunning = isRunning;
    const pool = "\tpool rpool/data\n";
    node.put("storage.cfg", `zfspool: local-zfs\n${pool}${sparse}\npentad: pentad\n${pool}`);
    world.addVolume("disk");
    outputs.nodeB = outputs.nodeB.replace("/vm-100-disk-0", "/pentad-disk");
    assert.match((await world.call("unprotect", { plan_only: true })).text, said);
  }
});

Deno.test("unprotect says that a drive with pentad's modes becomes slow", async () => {
  for (const modes of ["", ",cache=writethrough", ",aio=threads,cache=writethrough"]) {
    using world = new World(replicate(DISK.replace("\n", `${modes}\n`)));
    const { text } = await world.call("unprotect", { plan_only: true });
    assert.match(text, /is copied to/);
    assert.equal(/scsi0 keeps .* which is slow/.test(text), modes.includes("aio"), modes);
  }
});

Deno.test("a replication job stays until the last volume has moved", async () => {
  const job = "local: 100-0\n\ttarget nodeA\n";
  using world = new World((EFI + DISK).replaceAll("lvm", "zfs"));
  world.node.put("replication.cfg", job);
  world.useZfs(11);
  assert.match((await world.call("protect")).text, /on nodeA has room.*pvesr delete 100-0/);

  world.useZfs(50);
  world.failing = "efidisk0";
  assert.match((await world.call("protect")).text, /job 100-0 is removed.*already moved: scsi0;/);
  assert.equal(world.node.text("replication.cfg"), job);

  world.failing = "";
  assert.equal((await world.call("protect")).status, "done");
  assert.deepEqual([world.node.text("replication.cfg"), world.wanted], ["", "started"]);
});

Deno.test("a template moves there and back, and stays out of HA", async () => {
  const definition = "scsi0: local-lvm:base-100-disk-0,size=8G\ntemplate: 1\n";
  using world = new World(definition);
  world.isRunning = false;
  await world.call("protect");
  assert.deepEqual([world.node.text(world.path), world.wanted], [replicate(definition), null]);
  await world.call("unprotect");
  assert.equal(world.node.text(world.path), definition);
});

const SUBVOLUME = "rootfs: local-zfs:basevol-9-disk-0/subvol-100-disk-0";

const PLANS: readonly Row[] = [
  [`${SUBVOLUME},size=0T\n`, /resized to 8 GiB/, (world) => world.useZfs(50)],
  [`${SUBVOLUME},size=3G\n`, /resized to 8 GiB/, (world) => world.useZfs(50)],
  [`${SUBVOLUME},size=6G\n`, /rootfs \(6 GiB\) is copied/, (world) => world.useZfs(50)],
  ["scsi0: local-lvm:vm-200-disk-0\n", /loses the number 200/],
  [
    replicate(DISK.replace("8G", "81G")),
    /or shut the guest down/,
    (world) => {
      world.addVolume("renamed");
      world.outputs.nodeB += "pve;pentad-renamed;Vwi;4096;1.0;1\n";
    },
  ],
  [DISK + EFI, /new storage.*applies to scsi0 wherever.*added to HA.*keeps running/],
  [DISK.replace("size=", "cache=unsafe,size="), /scsi0 keeps cache=unsafe, so a takeover loses/],
  [DISK + TPM, /cannot move tpmstate0 while/],
  [DISK + TPM, /stays stopped/, (world) => world.isRunning = false],
  ["scsi0: local:9/base-9-disk-0.raw/100/vm-100-disk-0.qcow2\n", /scsi0 is copied/],
  ["ide2: local-lvm:vm-100-cloudinit,media=cdrom\n", /ide2 is generated again/],
  ["scsi0: nas:100/a.raw\n[old]\nide2: local:iso/a.iso,media=cdrom\n", /\["vm:100 is added to HA/],
  ["scsi0: nas:100/a.raw\n", /nothing changes/, (world) => world.addToHa()],
  [replicate(DISK + EFI), /cannot move efidisk0 while/],
  [replicate(DISK + EFI), /keeps running/, ({ outputs }) => outputs.nodeB += "blockdev\n"],
  [replicate(DISK.replace("8G", "2050M")), /cannot move scsi0 while/],
];

Deno.test("the plan says whether a guest stops", async () => {
  for (const [definition, said, prepare] of PLANS) {
    using world = new World(definition);
    prepare?.(world);
    const verb = definition.includes("pentad:") ? "unprotect" : "protect";
    assert.match((await world.call(verb, { plan_only: true })).text, said);
    assert.equal(world.node.text(world.path), definition);
  }
});

Deno.test("a guest runs again after a move has failed", async () => {
  for (const isInHa of [false, true]) {
    using world = new World(DISK + TPM);
    if (isInHa) world.addToHa();
    world.failing = "tpmstate0";
    const { text } = await world.call("protect");
    assert.ok(text.includes("ha.guest-task-failed"));
    assert.match(text, /already moved: scsi0;/);
    assert.ok(world.isRunning);
  }
});

for (
  const [verb, plain, isInHa] of [
    ["protect", DISK, false],
    ["protect", DISK + TPM, false],
    ["protect", ROOT, true],
    ["unprotect", DISK, true],
    ["unprotect", DISK + TPM, true],
  ] as const
) {
  Deno.test(`${verb} of ${plain.match(/^\w+/gm)} leaves the guest running after any accident`, async () => {
    const [before, after] = verb === "protect"
      ? [plain, replicate(plain)]
      : [replicate(plain), plain];
    for (const accident of ["death", "cancellation"]) {
      for (let [at, steps] = [1, 1]; at <= steps; at++) {
        using world = new World(before);
        if (isInHa) world.addToHa();
        let cancelled: Promise<Response> | undefined;
        steps = 0;
        world.onCommitted = (by) => {
          if (++steps !== at) return;
          if (accident === "death") return world.kill(by);
          cancelled = world[by].request(
            "DELETE",
            `/v1/operations/${openOperations(world.node)[0]?.id}`,
          );
        };
        const { status, text } = await world.call(verb);
        await cancelled;
        await world.reviveOnceMissed();
        assert.ok(world.isRunning, text);
        assert.ok(world.stops <= (plain === DISK ? 0 : 1), text);
        if (accident === "death") assert.equal(status, "done", text);
        if (status !== "done") assert.equal((await world.call(verb)).status, "done");
        const wanted = verb === "protect" ? "started" : null;
        assert.deepEqual([world.node.text(world.path), world.wanted, world.isRunning], [
          after,
          wanted,
          true,
        ]);
      }
    }
  });
}
