/** Kills both directions after each of their calls, and completes either one afterwards. @module */
import assert from "node:assert/strict";
import { printVolume } from "../../../mod/base/volumes/volume.ts";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { planAdoption } from "../../../mod/proxmox/adoption/adoption.ts";
import { maintainedNodes } from "../../../mod/proxmox/adoption/manager_state.ts";
import { planRevert } from "../../../mod/proxmox/adoption/revert.ts";
import { carryOut, type Procedure, survey } from "../../../mod/proxmox/adoption/survey.ts";
import { guestsIn, textIn, type Tree } from "../../../mod/proxmox/adoption/tree.ts";
import { corosyncNames, Killed, Model, resourcesIn } from "./model.ts";

type Direction = "adopt" | "revert";
const MAINTENANCE = { "ha/manager_status": '{"node_request":{"b":{"maintenance":1}}}' };

async function plan(model: Model, direction: Direction, from = "a"): Promise<Procedure> {
  const found = await survey(model.hostsFrom(from));
  const dead = model.machines.filter(({ isDead }) => isDead).map(({ name }) => name);
  const provide = () => Promise.resolve({ disks: ["witness"] });
  const witness = found.nodes.length === 2 ? { does: "set the witness", provide } : null;
  return direction === "adopt" ? planAdoption(found, witness) : planRevert(found, dead);
}

async function run(model: Model, direction: Direction, from = "a"): Promise<void> {
  await carryOut((await plan(model, direction, from)).steps, () => {});
}

function proxmox(names: readonly string[], files: Record<string, string> = {}): Model {
  const model = new Model();
  model.addProxmox(names, files);
  return model;
}

/** An adopted single host, and a second one at the point where `pentad deploy` has let it join. */
async function growing(): Promise<Model> {
  const model = proxmox(["a"]);
  await run(model, "adopt");
  model.addProxmox(["b"]);
  const [a, b] = [model.host("a"), model.host("b")];
  await b.install([]);
  await b.apply("ssh");
  await a.setMode("disarmed");
  await b.join(await a.newTicket("b"));
  return model;
}

async function besidePentad(): Promise<Model> {
  const model = proxmox(["a", "b"]);
  const [a, b] = [model.host("a"), model.host("b")];
  await Promise.all([a.install([]), b.install([])]);
  await a.init("old");
  await b.join(await a.newTicket("b"));
  model.write(model.machine("a"), "ha", null);
  model.write(
    model.machine("a"),
    "ha/resources.cfg",
    encodeText("exec: web\n\tcommand /bin/web\n"),
  );
  return model;
}

const WORLDS: Readonly<Record<string, () => Model | Promise<Model>>> = {
  "a pair with a node in maintenance": () => proxmox(["a", "b"], MAINTENANCE),
  "three hosts": () => proxmox(["a", "b", "c"]),
  "a single host": () => proxmox(["a"]),
  "a host that joins a single one": growing,
  "a pair with a pentad cluster beside it": besidePentad,
};

function assertComplete(model: Model, direction: Direction, world: string): void {
  assert.deepEqual(model.harms, []);
  const living = model.machines.filter(({ isDead }) => !isDead);
  for (const machine of living) {
    const { name, steps, serves, pentad, pmxcfs } = machine;
    const isAdopted = direction === "adopt";
    const tree: Tree = (isAdopted ? pentad?.tree : pmxcfs.tree) ?? new Map();
    const names = isAdopted ? living.map((each) => each.name) : corosyncNames(machine) ?? [name];
    assert.equal(serves, isAdopted);
    assert.ok(model.isWritable(machine), `${name} has a quorum`);
    // A host that has not completed its join keeps its own files.
    const expected = model.written.filter((path) => names.includes(path.split("/")[1] ?? ""));
    assert.deepEqual(expected.filter((path) => !tree.has(path)), [], "no write is lost");
    const guests = [...guestsIn(tree).keys()].map((vmid) => `vm:${vmid}`);
    assert.equal(guests.length, names.length + model.machines.length - living.length);
    assert.deepEqual(guests.filter((id) => !resourcesIn(tree).includes(id)), []);
    const maintained = isAdopted ? model.maintained(machine) : maintainedNodes(tree);
    assert.deepEqual(maintained, world.includes("maintenance") ? ["b"] : []);
    const left = [...steps].filter((step) => step !== "firewall").sort().join(" ");
    assert.equal(left, isAdopted ? "corosync crm lrm pmxcfs serve ssh watchdog" : "");
    assert.equal(pentad?.tree.has("ha/disarmed") ?? false, false);
    assert.equal(tree.has("priv/cluster-key"), isAdopted);
    if (isAdopted) {
      assert.deepEqual([...tree.keys()].filter((path) => /lock\/|lrm_/.test(path)), []);
    }
  }
}

/** Returns false if the command was complete before the kill. */
async function isKilled(model: Model, direction: Direction, calls: number): Promise<boolean> {
  model.callsLeft = calls;
  try {
    await run(model, direction);
    return false;
  } catch (error) {
    if (!(error instanceof ProblemError && error.cause instanceof Killed)) throw error;
    assert.equal(error.problem.code, "import.half-done");
    return true;
  } finally {
    model.callsLeft = Infinity;
  }
}

for (const [world, make] of Object.entries(WORLDS)) {
  for (const first of ["adopt", "revert"] as const) {
    Deno.test(`${world}: ${first} is killed at each step, and either command completes`, async () => {
      let wasKilled = true;
      for (let calls = 0; wasKilled; calls++) {
        for (const second of ["adopt", "revert"] as const) {
          const model = await make();
          if (first === "revert") await run(model, "adopt");
          wasKilled = await isKilled(model, first, calls);
          model.passTime();
          // A host that is still joining cannot take the way back for the others.
          const last = make === growing && first === "adopt" ? "a" : model.machines.at(-1)?.name;
          try {
            await run(model, second, calls % 2 === 0 ? "a" : last);
            assertComplete(model, second, world);
          } catch (error) {
            throw new Error(`killed after ${calls} calls, then ${second}`, { cause: error });
          }
        }
      }
    });
  }
}

Deno.test("the way back is killed at each step while a host is still joining", async () => {
  for (const joined of [0, 9, 12]) {
    let wasKilled = true;
    for (let calls = 0; wasKilled; calls++) {
      const model = await growing();
      await isKilled(model, "adopt", joined);
      wasKilled = await isKilled(model, "revert", calls);
      await run(model, "revert");
      assertComplete(model, "revert", "");
    }
  }
});

Deno.test("the way back works from the databases, and takes the newest", async () => {
  const model = proxmox(["a", "b", "c"]);
  await run(model, "adopt");
  for (const machine of model.machines) {
    machine.isRunning = false;
    model.passTime();
  }
  await run(model, "revert");
  assertComplete(model, "revert", "");
});

Deno.test("a dead host is left out, and its old config.db cannot win", async () => {
  const model = proxmox(["a", "b"]);
  await run(model, "adopt");
  const [a, b] = [model.machine("a"), model.machine("b")];
  b.isDead = true;
  b.pmxcfs = { ...b.pmxcfs, version: b.pmxcfs.version + 5000 };
  assert.match((await plan(model, "revert")).notes.join(), /"b" is left out.*pvecm add/);
  await run(model, "revert");
  assertComplete(model, "revert", "");
  assert.deepEqual(corosyncNames(a), ["a"]);
  assert.ok(a.pmxcfs.version > b.pmxcfs.version);
  assert.deepEqual(model.confirmed, ["b"]);
});

Deno.test("a second run repairs a host, and neither copies nor disarms", async () => {
  const model = proxmox(["a", "b"]);
  await run(model, "adopt");
  model.machine("b").steps.delete("watchdog");
  const { steps, risk } = await plan(model, "adopt");
  assert.deepEqual(steps.map(({ name }) => name), ["watchdog", "quorum", "proxmox", "arm"]);
  assert.equal(risk, null);
});

Deno.test("consent is needed before the first change, and for pentad's own resources", async () => {
  const model = await besidePentad();
  assert.match((await plan(model, "adopt")).risk ?? "", /replace corosync, pmxcfs/);
  assert.deepEqual((await plan(model, "revert")).steps, []);
  await isKilled(model, "adopt", 8);
  assert.equal((await plan(model, "adopt")).risk, null);
  await run(model, "revert");
  assert.deepEqual(resourcesIn(model.machine("a").pentad?.tree), ["exec:web"]);
  await run(model, "adopt");
  assert.match((await plan(model, "revert")).risk ?? "", /cannot manage exec:web/);
  await run(model, "revert");
  assert.doesNotMatch(textIn(model.machine("a").pmxcfs.tree, "ha/resources.cfg"), /web/);
});

Deno.test("a pair without a witness is told what that means", async () => {
  const { notes } = await planAdoption(await survey(proxmox(["a", "b"]).hostsFrom("a")), null);
  assert.match(notes.join(), /without a witness cannot take over/);
});

const REFUSALS: readonly (readonly [RegExp, () => Promise<Model> | Model])[] = [
  [/"b" is running vzdump 200/, () => {
    const model = proxmox(["a", "b"]);
    model.machine("b").tasks = ["vzdump 200"];
    return model;
  }],
  [/no quorum on "a"/, () => {
    const model = proxmox(["a", "b"]);
    model.machine("b").authkey = encodeText("another");
    return model;
  }],
  [
    /vm:100 is in the HA state "migrate"/,
    () =>
      proxmox(["a"], { "ha/manager_status": '{"service_status":{"vm:100":{"state":"migrate"}}}' }),
  ],
  [/"a\\nb": a name in the path contains a control/, () => proxmox(["a"], { "a\nb": "" })],
  [/the VMID 100 exists on "b" and in the cluster/, async () => {
    const model = await growing();
    const b = model.machine("b");
    const tree = new Map(b.pmxcfs.tree).set("nodes/b/lxc/100.conf", encodeText(""));
    b.pmxcfs = { ...b.pmxcfs, tree };
    return model;
  }],
];

for (const [reason, make] of REFUSALS) {
  Deno.test(`adoption is refused before any change: ${reason.source}`, async () => {
    await assert.rejects(plan(await make(), "adopt"), (error: ProblemError) => {
      assert.equal(error.problem.code, "import.hosts-unfit");
      assert.match(error.problem.why, reason);
      return true;
    });
  });
}

const PLAIN_STORAGE = "lvmthin: local-lvm\n\tvgname pve\n";

async function withVolume(definition = "scsi0: pentad:vm-100-disk-0\n"): Promise<Model> {
  const model = proxmox(["a", "b"]);
  await run(model, "adopt");
  const [a, name] = [model.machine("a"), "vm-100-disk-0"];
  const idle = { snapshots: [], claim: null, rollback: null, remains: null };
  model.write(a, "storage.cfg", encodeText(`pentad: pentad\n\tshared 1\n\n${PLAIN_STORAGE}`));
  model.write(
    a,
    `ha/volumes/${name}`,
    printVolume({ ...idle, name, storage: "pentad", bytes: 512 }),
  );
  model.write(a, "nodes/a/qemu-server/100.conf", encodeText(definition));
  return model;
}

Deno.test("the way back leaves guests on plain storage, wherever it is killed", async () => {
  for (const isDead of [false, true]) {
    for (let [calls, wasKilled] = [1, true]; wasKilled; calls++) {
      const model = await withVolume();
      model.machine("b").isDead = isDead;
      wasKilled = await isKilled(model, "revert", calls);
      await run(model, "revert");
      const { tree } = model.machine("a").pmxcfs;
      assert.equal(textIn(tree, "storage.cfg"), PLAIN_STORAGE);
      assert.equal(
        textIn(tree, "nodes/a/qemu-server/100.conf"),
        "scsi0: local-lvm:vm-100-disk-0\n",
      );
      assert.deepEqual(model.harms, []);
    }
  }
});

Deno.test("the way back strands no volume, and stops no guest unasked", async () => {
  await assert.rejects(plan(await withVolume(""), "revert"), /pvesm free pentad:vm-100-disk-0/);
  const model = await withVolume("tpmstate0: pentad:vm-100-disk-0\n");
  const { risk, steps } = await plan(model, "revert");
  assert.equal(risk, "vm:100 is shut down while its volumes move");
  model.machine("a").isDead = true;
  await assert.rejects(plan(model, "revert", "b"), /vm:100 is still on "a": run mv/);
  model.machine("a").isDead = false;
  model.write(model.machine("a"), "ha/volumes/vm-300-disk-0", encodeText("{}"));
  await assert.rejects(carryOut(steps, () => {}), /vm-300-disk-0 is still on/);
  for (const machine of model.machines) machine.isRunning = false;
  await assert.rejects(plan(model, "revert"), /must run and have a quorum/);
});
