/** The mounts of a protected service: by system call, and with the real agent for all that is unusual. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { MOUNTS_FOLDER } from "../../../mod/base/requirements/places.ts";
import type { OcfAction } from "../../../mod/ha/agents/action.ts";
import { findOwnMount } from "../../../mod/ha/agents/ocf/own_mount.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import { infoAt } from "../../../mod/host/linux/fs/files.ts";
import { readMounts } from "../../../mod/host/linux/fuse/mountinfo.ts";
import type { Keeper } from "../../../mod/host/linux/keeper/client.ts";
import { Holdings } from "../../../mod/host/linux/process/cleanup.ts";
import { ran, until } from "../../../scripts/lab/shell.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { AgentNode, must } from "../agent_world.ts";

const NAME = "a protected service's mounts need their agent only for what is unusual";
const [FILES, BOUND] = [resourceId("ocf:files"), resourceId("ocf:bound")];
const hasAgent = infoAt("/usr/lib/ocf/resource.d/heartbeat/Filesystem") !== null;
const missing = Deno.uid() !== 0 || !hasAgent
  ? "not root, or no resource-agents"
  : programsMissing("losetup", "mkfs.ext4", "fuser");

function define(more: Readonly<Record<string, string>>): OcfAction {
  const parameters = { ...more, force_unmount: "safe" };
  return { kind: "ocf", provider: "heartbeat", type: "Filesystem", parameters, checkLevel: 0 };
}

function countMounts(path: string): number {
  return readMounts().filter(({ target }) => target === path).length;
}

Deno.test("only what protect defines is mounted without the agent", () => {
  const own = { device: "/dev/drbd200", directory: `${MOUNTS_FOLDER}/web`, fstype: "ext4" };
  assert.equal(findOwnMount(define(own))?.type, "ext4");
  assert.equal(findOwnMount({ ...define(own), checkLevel: 20 }), null);
  const changes = { options: "acl", run_fsck: "force", device: "/dev/sdb", directory: "/srv" };
  for (const [name, value] of Object.entries(changes)) {
    assert.equal(findOwnMount(define({ ...own, [name]: value })), null, name);
  }
});

Deno.test("a mount that returns after everything was killed is taken back before the keeper hears of it", async () => {
  const [runDirectory, seen] = [Deno.makeTempDirSync(), [] as string[]];
  const tell = ({ verb }: { verb: string }) => seen.push(verb);
  const keeper = { runDirectory, token: "test", tell, ask: () => Promise.resolve(null) };
  const ground = { kills: 0, killing: false, lease: boottime() + 600_000 };
  const holdings = new Holdings(keeper as unknown as Keeper, () => ground as never);
  const slowCall = () => {
    ground.kills++;
    holdings.callOff();
    return Promise.resolve(true);
  };
  const takeBack = () => Promise.resolve(seen.push("taken back"));
  try {
    assert.equal(await holdings.hold({ id: FILES, undo: [], note: "" }), null);
    assert.equal(await holdings.create(FILES, slowCall, takeBack), false);
    assert.equal(await holdings.create(FILES, () => assert.fail("it is refused"), takeBack), false);
    assert.deepEqual(seen, ["taken back", "made"]);
  } finally {
    Deno.removeSync(runDirectory, { recursive: true });
  }
});

Deno.test({ name: NAME, ignore: isSkipped(NAME, missing) }, async (t) => {
  await t.step("with the agent", () => playMounts(true));
  await t.step("on a host that lacks it", () => playMounts(false));
});

async function playMounts(isInstalled: boolean): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const ocf = isInstalled ? undefined : "/nonexistent";
  const node = stack.adopt(new AgentNode([], ocf), (each) => each.close()).boot();
  const [image, device] = [`${node.folder}/image`, `/dev/drbd9${Deno.pid}`];
  const [root, directory] = [`${MOUNTS_FOLDER}/test-${Deno.pid}`, `${node.folder}/the data`];
  await must("mkfs.ext4", "-q", image, "8M");
  const loop = (await must("losetup", "--find", "--show", image)).trim();
  const cleanup = `umount "${directory}" ${root}; losetup -d ${loop}; rm ${device}`;
  stack.defer(async () =>
    void await ran(["sh", "-c", `${cleanup}; rmdir ${root} ${MOUNTS_FOLDER}`])
  );
  await must("cp", "-a", loop, device);
  const files = define({ device, directory: root, fstype: "ext4" });
  const bound = define({ device: `${root}/data`, directory, fstype: "none", options: "bind" });
  const startBoth = async () => {
    assert.equal((await node.start(FILES, files)).failure, null);
    Deno.mkdirSync(`${root}/data`, { recursive: true });
    assert.equal((await node.start(BOUND, bound)).failure, null);
    assert.deepEqual([root, directory].map(countMounts), [1, 1]);
  };
  const stopBoth = async () => {
    for (const id of [BOUND, FILES]) assert.equal((await node.stop(id)).failure, null);
    assert.deepEqual([[root, directory].map(countMounts), node.held()], [[0, 0], []]);
  };
  const listAgentLogs = () => must("find", node.folder, "-name", "ocf:*.log");

  await startBoth();
  assert.deepEqual(await node.health(BOUND, bound), { state: "running" });
  await stopBoth();
  assert.equal(await listAgentLogs(), "");

  await must("mount", device, root);
  await startBoth();
  await using user = new Deno.Command("sleep", { args: ["600"], cwd: directory }).spawn();
  await stopBoth();
  assert.equal((await user.status).signal, "SIGTERM");
  assert.equal(await listAgentLogs() !== "", isInstalled);
  assert.deepEqual(await node.health(BOUND, bound), { state: "stopped" });

  const tuned = define({ ...files.parameters, options: "noatime" });
  assert.equal((await node.start(FILES, tuned)).failure, null);
  assert.match(await must("findmnt", "-no", "OPTIONS", root), /noatime/);
  assert.partialDeepStrictEqual(await node.health(FILES, tuned), { state: "running" });
  assert.equal((await node.stop(FILES)).failure, null);

  await startBoth();
  await node.lease(boottime() + 300);
  await node.list();
  node.signal("SIGSTOP");
  stack.defer(() => node.signal("SIGCONT"));
  await until("the keeper unmounts", 120, () => node.held().length === 0);
  assert.deepEqual([root, directory].map(countMounts), [0, 0]);
}

const LINKS = "no start, probe, stop or cleanup follows a user's link at a mount point";

Deno.test({ name: LINKS, ignore: isSkipped(LINKS, missing) }, async () => {
  await using stack = new AsyncDisposableStack();
  const node = stack.adopt(new AgentNode(), (each) => each.close()).boot();
  const root = `${MOUNTS_FOLDER}/links-${Deno.pid}`;
  const directory = `${node.folder}/home/app/data`;
  const foreign = `${node.folder}/outside/data`;
  const sh = (script: string) => must("sh", "-ec", `cd ${node.folder}; ${script}`);
  const bind = (path: string, options = "bind") =>
    define({ device: `${root}/data`, directory: path, fstype: "none", options });
  const files = define({ device: "none", directory: root, fstype: "tmpfs" });
  stack.defer(async () => {
    await sh(`umount -l home/*/data ${foreign} ${root} || :; rmdir ${root} ${MOUNTS_FOLDER} || :`);
  });
  assert.equal((await node.start(FILES, files)).failure, null);
  await sh(`mkdir -p ${root}/data home ${foreign}; touch ${root}/data/mine; chown 65534 home`);

  // First the link leads to a plain directory, and then to another file system.
  for (const count of [0, 1]) {
    if (count === 1) await sh(`mount -t tmpfs none ${foreign}`);
    for (
      const plant of ["ln -s ../outside home/app", `mkdir home/app; ln -s ${foreign} home/app/`]
    ) {
      await sh(plant);
      for (const action of [bind(directory), bind(directory, "bind,noexec")]) {
        assert.match((await node.start(BOUND, action)).failure ?? "", /ha.untrusted-link/);
        assert.deepEqual(await node.health(BOUND, action), { state: "stopped" });
        assert.equal((await node.stop(BOUND)).failure, null);
        assert.equal(countMounts(foreign), count);
      }
      await sh("rm -r home/app");
    }
  }

  // Root's links and the administrator's options work, and a stop ends the processes in its way.
  await sh("mkdir fixed; ln -s fixed first; ln -s home/app second");
  for (const path of [`${node.folder}/first`, `${node.folder}/second/data`]) {
    const action = bind(path, "bind,noexec");
    assert.equal((await node.start(BOUND, action)).failure, null);
    assert.partialDeepStrictEqual(await node.health(BOUND, action), { state: "running" });
    assert.match(await sh(`ls ${path}/; findmnt -no OPTIONS ${path}`), /^mine\n.*noexec/);
    await using user = new Deno.Command("sleep", { args: ["600"], cwd: path }).spawn();
    assert.equal((await node.stop(BOUND)).failure, null);
    assert.equal((await user.status).signal, "SIGTERM");
    assert.equal(await sh(`ls ${path}/`), "");
  }

  // The user takes the running mount along, and leaves a link. Then the daemon hangs.
  assert.equal((await node.start(BOUND, bind(directory))).failure, null);
  await sh("mv home/app home/moved; ln -s ../outside home/app");
  await node.lease(boottime() + 300);
  await node.list();
  node.signal("SIGSTOP");
  stack.defer(() => node.signal("SIGCONT"));
  await until("the keeper unmounts", 120, () => node.held().length === 0);
  assert.deepEqual([root, `${node.folder}/home/moved/data`, foreign].map(countMounts), [0, 0, 1]);
});
