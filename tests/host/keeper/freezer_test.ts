/** The order of a freeze and of its end. Plain files stand for a group that the kernel is slow to act on. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { KeeperPause, type KeeperPauseParts } from "../../../mod/host/linux/pause/keeper_pause.ts";
import { writePause } from "../../../mod/host/linux/pause/pause_files.ts";
import { ControlGroups } from "../../../mod/host/linux/process/cgroup.ts";
import { HeldList } from "../../../mod/host/linux/process/cleanup_records.ts";
import { nodeToken, runPaths } from "../../../mod/host/linux/process/run_directory.ts";

const ID = resourceId("exec:web");

class FakeGroup {
  readonly folder = Deno.makeTempDirSync({ prefix: "pentad-freezer-" });

  constructor(events: string, pid = Deno.pid) {
    const files = { events, kill: 0, freeze: "0\n", procs: `${pid}\n`, threads: `${pid}\n` };
    for (const [name, text] of Object.entries(files)) {
      Deno.writeTextFileSync(`${this.folder}/cgroup.${name}`, String(text));
    }
  }

  isSet(control: "kill" | "freeze"): boolean {
    return Deno.readTextFileSync(`${this.folder}/cgroup.${control}`) === "1";
  }

  startKeeper(): KeeperPause {
    const hunt = { groups: { make: () => this.folder }, find: () => Promise.resolve([]) };
    return new KeeperPause({
      paths: runPaths(this.folder),
      hunt: hunt as unknown as KeeperPauseParts["hunt"],
      held: new HeldList(this.folder, nodeToken(this.folder)),
      log() {},
      onChange() {},
    });
  }

  async pause(): Promise<KeeperPause> {
    const services = [{ members: [ID], disks: [] }];
    const plan = { services, version: 1, isSoleOwner: false, patienceMs: 1 };
    writePause(runPaths(this.folder).pausePlan, {
      phase: "planned",
      plan,
      targets: {},
      groups: [],
    });

    const keeper = this.startKeeper();
    keeper.loadPlan();
    await keeper.freeze();
    return keeper;
  }

  [Symbol.dispose](): void {
    ControlGroups.removeAll(nodeToken(this.folder));
    Deno.removeSync(this.folder, { recursive: true });
  }
}

Deno.test("a new keeper kills what its predecessor has paused", async () => {
  using group = new FakeGroup("populated 1\nfrozen 1\n");
  assert.equal((await group.pause()).phase, "paused");
  assert.equal(group.startKeeper().resume(), false);
  assert.deepEqual([group.isSet("kill"), group.isSet("freeze")], [true, false]);
});

Deno.test("a group stays frozen unless it has been killed", async () => {
  using group = new FakeGroup("populated 1\nfrozen 1\n");
  const keeper = await group.pause();
  Deno.removeSync(`${group.folder}/cgroup.kill`);
  keeper.end();
  assert.ok(group.isSet("freeze"));
});

Deno.test("a service is killed if one of its threads keeps running", async () => {
  const args = ["-n", "19", "sh", "-c", "echo; while :; do :; done"];
  await using busy = new Deno.Command("nice", { args, stdout: "piped" }).spawn();
  const output = busy.stdout.getReader();
  await output.read();
  await output.cancel();

  using group = new FakeGroup("populated 1\nfrozen 0\n", busy.pid);
  assert.equal((await group.pause()).phase, null);
  assert.ok(group.isSet("kill"));
});
