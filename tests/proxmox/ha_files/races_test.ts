/** The merge in the mount, against pentad's API and manager, which do not take Proxmox VE's lock. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { STATES_MAX } from "../../../mod/proxmox/ha_files/lock_history.ts";
import { ProxmoxMerger, recordedMerger } from "../../../mod/proxmox/ha_files/merger.ts";
import { RecordedCore } from "../../../mod/replay/recorded_core.ts";
import { Replay } from "../../../mod/replay/replay.ts";
import { Admin } from "../../../mod/sim/admin.ts";
import { SimCluster } from "../../../mod/sim/cluster.ts";
import { SimProgram } from "../../sim/harness/fuse/program.ts";
import type { Done, Outcome } from "../../sim/harness/fuse/walk.ts";
import { Bench, word } from "../../config/fuse/bench.ts";
import { CUT, System } from "../../config/fuse/system.ts";
import { COMMANDS, file, Host, print, PVE_8, PVE_9, RESOURCES, RULES } from "./pve.ts";
import { kernelOf, mountTree } from "../../sim/harness/fuse/mounted_tree.ts";

const WEB = "exec web command=/bin/web";
const STOPPED = "vm: 100\n\tstate stopped\n\n";

Deno.test("what pentad commits between the read and the rename is not undone", () => {
  for (
    const [meanwhile, expected] of [
      [["vm 100", "vm 101 state=stopped"], ["vm 100 comment=x", "vm 101 state=stopped"]],
      [["vm 100 state=stopped", "vm 101"], ["vm 100 state=stopped comment=x", "vm 101"]],
      [["vm 100", "vm 101", "vm 102"], ["vm 100 comment=x", "vm 101", "vm 102"]],
      [["vm 100"], ["vm 100 comment=x"]],
      [["vm 101"], ["vm 101"]],
    ]
  ) {
    const host = new Host(PVE_8, { [RESOURCES]: file("vm 100", "vm 101") });
    const result = host.edit(RESOURCES, (all) => {
      all.set("vm: 100", { comment: "x" });
      host.write(RESOURCES, file(...meanwhile ?? []));
    });
    assert.equal(result, "ok");
    assert.equal(host.text(RESOURCES), file(...expected ?? []));
  }
});

Deno.test("Proxmox VE may have read any state since its lock", () => {
  const host = new Host(PVE_8, { [RESOURCES]: file("vm 100 state=started") });
  host.locked(RESOURCES, () => {
    host.write(RESOURCES, file("vm 100 state=stopped"));
    const view = host.view(RESOURCES);
    host.write(RESOURCES, file("vm 100 state=disabled"));
    assert.equal(host.save(RESOURCES, view), "ok");
  });
  assert.equal(host.text(RESOURCES), file("vm 100 state=disabled"));
});

Deno.test("a member that pentad adds to a rule meanwhile stays", () => {
  const rule = (members: string) => file(`node-affinity ab resources=${members} nodes=node1`);
  const host = new Host(PVE_9, { [RULES]: rule("vm:100,vm:101") });
  host.edit(RULES, (all) => {
    all.set("node-affinity: ab", { resources: "vm:101,vm:103", nodes: "node1" });
    host.write(RULES, rule("vm:100,vm:101,vm:102"));
  });
  assert.equal(host.text(RULES), rule("vm:101,vm:102,vm:103"));
});

Deno.test("an edit may return to a value from before its lock", () => {
  const host = new Host(PVE_8, { [RESOURCES]: file("vm 100") });
  for (const state of ["stopped", "started", "stopped"]) {
    assert.equal(host.set(RESOURCES, "vm: 100", { state }), "ok");
    assert.equal(host.text(RESOURCES), file(`vm 100 state=${state}`));
  }
});

/** Saves a file; `meanwhile` runs after the rename was proposed, and is committed before it. */
function overtaken(host: Host, path: string, text: string, meanwhile: () => void): void {
  const { bench, system } = host;
  host.locked(path, () => {
    assert.equal(system.put(`${path}.tmp.1`, text), "ok");
    const call = bench.first.ask(system.node("ha"), system.renameCall(`${path}.tmp.1`, path));
    meanwhile();
    bench.commitAll();
    assert.equal(word(bench.first.answers.get(call)), "ok");
  });
}

Deno.test("a merge that another transaction overtakes is made again", () => {
  const host = new Host(PVE_8, { [RESOURCES]: file("vm 100") });
  overtaken(host, RESOURCES, STOPPED, () => host.write(RESOURCES, file("vm 100", WEB)));
  assert.equal(host.bench.seat(2).text(RESOURCES), file("vm 100 state=stopped", WEB));
});

Deno.test("commands are appended, and one that the manager has consumed is not replayed", () => {
  const host = new Host(PVE_8, { [COMMANDS]: "confirm-dead node2\n" });
  assert.equal(host.command("migrate vm:100 node2"), "ok");
  assert.equal(host.text(COMMANDS), "confirm-dead node2\nmigrate vm:100 node2\n");
  overtaken(host, COMMANDS, "relocate vm:100 node1\n", () => host.write(COMMANDS, ""));
  assert.equal(host.text(COMMANDS), "relocate vm:100 node1\n");
});

Deno.test("a removal changes all files in one transaction, and the kernel hears of a new one", () => {
  const rules = file("ordering ab resources=vm:100,exec:web strict=1");
  const host = new Host(PVE_8, { [RESOURCES]: file("vm 100", WEB), [RULES]: rules });
  assert.equal(host.system.stat(COMMANDS), "ENOENT");
  host.edit(RESOURCES, (all) => all.clear());
  const paths = host.bench.log.at(-2)?.transaction.operations.map(({ path }) => path);
  assert.deepEqual(new Set(paths), new Set([`${RESOURCES}.tmp.4711`, RULES, COMMANDS]));
  assert.ok(
    host.bench.first.notices.some((each) => "name" in each && each.name === "crm_commands"),
  );
});

Deno.test("an edit is refused if the node cannot know what Proxmox VE has read", () => {
  for (const isSnapshot of [true, false]) {
    const host = new Host(PVE_8, { [RESOURCES]: file("vm 100") });
    const result = host.edit(RESOURCES, () => {
      for (let at = 0; at < (isSnapshot ? 1 : STATES_MAX); at++) {
        host.write(RESOURCES, file(`vm 100 max_restart=${at}`));
      }
      if (isSnapshot) host.bench.first.adopt(host.bench.seat(2));
    });
    assert.equal(result, "EAGAIN");
    assert.equal(host.set(RESOURCES, "vm: 100", { comment: "again" }), "ok");
  }
});

Deno.test("a temporary file that is still open is merged too", () => {
  const host = new Host(PVE_8, { [RESOURCES]: file("vm 100") });
  const fd = host.system.opened(`${COMMANDS}.tmp.1`, CUT, true);
  host.system.write(fd, "stop vm:100 5\n");
  assert.equal(host.system.rename(`${COMMANDS}.tmp.1`, COMMANDS), "ok");
  assert.equal(host.text(RESOURCES), file("vm 100 state=stopped"));
});

Deno.test("editors and scripts replace the real file, and so does anything on other hosts", () => {
  const real = file("vm 100", WEB);
  const host = new Host(PVE_8, { [RESOURCES]: real });
  assert.equal(host.save(RESOURCES, print(host.sections(RESOURCES))), "ok");
  assert.equal(host.text(RESOURCES), real, "a view is merged even without the lock");
  assert.equal(host.save(RESOURCES, file("exec db command=db")), "ok");
  assert.equal(host.text(RESOURCES), file("exec db command=db"));

  const plain = new System(new Bench().first);
  plain.mkdir("ha");
  for (
    const [system, name] of [[host.system, "ha/sed4Xa"], [plain, `${RESOURCES}.tmp.1`]] as const
  ) {
    system.put(RESOURCES, real);
    system.put(name, STOPPED);
    assert.equal(system.rename(name, RESOURCES), "ok");
    assert.equal(system.cat(RESOURCES), STOPPED);
  }
});

Deno.test("a cluster merges through the simulated kernel, and its recordings replay", () => {
  const recordings: string[][] = [];
  const cluster = new SimCluster(1, {
    shape: { nodes: 3, witness: false, profile: "fast" },
    options: {},
    makeCore(options, now) {
      const lines: string[] = [];
      recordings.push(lines);
      const recording = { version: "test", write: (line: string) => lines.push(line) };
      return new RecordedCore({ ...options, merger: new ProxmoxMerger(PVE_8) }, now, recording);
    },
    events: { onFact() {}, onSaying() {}, onLife() {} },
  });
  const { world } = cluster;
  mountTree(cluster);
  cluster.bootAll();
  world.runUntil(5000);
  new Admin(cluster).write(RESOURCES, file("vm 100 state=disabled", WEB));
  world.runUntil(7000);
  const kernel = kernelOf(cluster.node(1)) ?? assert.fail();
  const program = new SimProgram(kernel, { uid: 0, gid: 0, pid: 1 });
  const call = <T>(begin: (done: Done<T>) => void): T => {
    const outcomes: Outcome<T>[] = [];
    begin((outcome) => outcomes.push(outcome));
    while (outcomes.length === 0) world.step();
    return outcomes[0]?.ok ? outcomes[0].value : assert.fail(JSON.stringify(outcomes));
  };
  call((done) => program.mkdir("priv/lock/domain-ha", done));
  call((done) => program.writeFile(`${RESOURCES}.tmp.1`, encodeText(STOPPED), done));
  call((done) => program.rename(`${RESOURCES}.tmp.1`, RESOURCES, done));
  const merged = call<Uint8Array>((done) => program.readFile(RESOURCES, done));
  assert.deepEqual(merged, encodeText(file("vm 100 state=stopped", WEB)));

  const differs = (mergerOf?: typeof recordedMerger) =>
    recordings.some(([first = "", ...rest]) => {
      const replay = new Replay(first, mergerOf);
      return rest.some((line) => replay.next(line)?.same === false);
    });
  assert.equal(differs(recordedMerger), false);
  assert.equal(differs(), true);
});
