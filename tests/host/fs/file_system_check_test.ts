/** The disk of a protected service with errors: the kernel's ext4, and the real e2fsck. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { FS_ERRORS } from "../../../mod/base/problem/running_faults.ts";
import { MOUNTS_FOLDER } from "../../../mod/base/requirements/places.ts";
import { warnOfFileSystem } from "../../../mod/explain/services/file_system_warnings.ts";
import type { OcfAction } from "../../../mod/ha/agents/action.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import { infoAt } from "../../../mod/host/linux/fs/files.ts";
import { ran, until } from "../../../scripts/lab/shell.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { AgentNode, must } from "../agent_world.ts";

const FILES = resourceId("ocf:shop-files");
const DEVICE = `/dev/drbd8${Deno.pid}`;
const ROOT = `${MOUNTS_FOLDER}/check-${Deno.pid}`;
const ACTION: OcfAction = {
  kind: "ocf",
  provider: "heartbeat",
  type: "Filesystem",
  parameters: { device: DEVICE, directory: ROOT, fstype: "ext4", force_unmount: "safe" },
  checkLevel: 0,
};
const SOUND = { state: "running", why: "" };
const hasAgent = infoAt("/usr/lib/ocf/resource.d/heartbeat/Filesystem") !== null;
const MISSING = Deno.uid() !== 0 || !hasAgent
  ? "not root, or no resource-agents"
  : programsMissing("losetup", "e2fsck", "debugfs");

/** `body` gets a file system that ignores errors, as version 0.3.0 makes it, and a way to record one. */
function testDisk(
  name: string,
  body: (node: AgentNode, err: () => Promise<void>) => Promise<void>,
): void {
  Deno.test({ name, ignore: isSkipped(name, MISSING) }, async () => {
    await using stack = new AsyncDisposableStack();
    const node = stack.adopt(new AgentNode(), (each) => each.close()).boot();
    const image = `${node.folder}/image`;
    await must("mkfs.ext4", "-q", "-b", "4096", "-e", "continue", image, "16M");
    const loop = (await must("losetup", "--find", "--show", image)).trim();
    stack.defer(async () => {
      await node.stop(FILES);
      await ran(["sh", "-c", `losetup -d ${loop}; rm ${DEVICE}; rmdir ${ROOT} ${MOUNTS_FOLDER}`]);
    });
    await must("cp", "-a", loop, DEVICE);

    await body(node, async () => {
      await Deno.writeTextFile(`${loop.replace("/dev", "/sys/fs/ext4")}/trigger_fs_error`, "test");
      await until("the monitor tells of the error", 60, async () => {
        const health = await node.health(FILES, ACTION);
        return health.state === "running" && health.why === FS_ERRORS;
      });
    });
  });
}

async function expectStart(node: AgentNode, action = ACTION): Promise<void> {
  assert.equal((await node.start(FILES, action)).failure, null);
  assert.deepEqual((await node.health(FILES, action)).state, "running");
  assert.match(await must("dumpe2fs", "-h", DEVICE), /state: +clean$/m);
}

function editDisk(...commands: readonly string[]): Promise<string> {
  return must("sh", "-c", `printf '%s\\n' "$@" | debugfs -wf - ${DEVICE}`, "sh", ...commands);
}

testDisk(
  "an error ends the writes, is reported, and is repaired by the next start",
  async (node, err) => {
    await expectStart(node);
    assert.throws(() => node.log(FILES), Deno.errors.NotFound, "a clean disk is not checked");
    Deno.writeTextFileSync(`${ROOT}/row`, "1");
    await must("sync", "-f", ROOT);
    // An older daemon has left it like this.
    await must("mount", "-o", "remount,errors=continue", ROOT);
    assert.deepEqual(await node.health(FILES, ACTION), SOUND);

    await err();
    assert.throws(() => Deno.writeTextFileSync(`${ROOT}/row`, "2"), /Read-only/);
    assert.equal((await node.stop(FILES)).failure, null);

    // With an option, the agent mounts it.
    await expectStart(node, {
      ...ACTION,
      parameters: { ...ACTION.parameters, options: "noatime" },
    });
    assert.equal(Deno.readTextFileSync(`${ROOT}/row`), "1");
    Deno.writeTextFileSync(`${ROOT}/row`, "2");
  },
);

testDisk("an error that only the journal knows is repaired too", async (node) => {
  const block = `${node.folder}/block`;
  await editDisk("ssv state 3");
  await must("dd", `if=${DEVICE}`, `of=${block}`, "bs=4096", "count=1");
  await editDisk("ssv state 1", "journal_open", `journal_write -b 0 ${block}`, "journal_close");
  assert.match(await must("dumpe2fs", "-h", DEVICE), /needs_recovery.*state: +clean$/ms);

  await expectStart(node);
  assert.match(node.log(FILES), /e2fsck/);
});

testDisk(
  "if e2fsck gives up, nothing is mounted until the printed repair has run",
  async (node) => {
    await editDisk("mkdir orders", "unlink orders", "ssv state 3");
    const { failure, scope } = await node.start(FILES, ACTION);
    assert.deepEqual([scope, infoAt(`${ROOT}/lost+found`), node.held()], ["everywhere", null, []]);

    const shown = { id: FILES, state: "error", wanted: "started", node: null, detail: "" };
    const [warning] = warnOfFileSystem({ ...shown, reason: failure ?? "" }, []) ?? [];
    await ran(["sh", "-c", `pentad() { :; }; ${warning?.fix.split(", run ")[1]}`]);
    await expectStart(node);
    assert.equal([...Deno.readDirSync(`${ROOT}/lost+found`)].length, 1);
  },
);

testDisk("a long check outlasts the start's timeout, but not the lease", async (node) => {
  await editDisk("ssv state 3");
  Deno.mkdirSync(`${node.folder}/stand-ins`, { recursive: true });
  // The real program waits for ever for a configuration that is a pipe.
  const wrapper = `${node.folder}/stand-ins/e2fsck`;
  const script = `#!/bin/sh\nmkfifo $0.conf; E2FSCK_CONFIG=$0.conf exec /sbin/e2fsck "$@"`;
  Deno.writeTextFileSync(wrapper, script, { mode: 0o755 });
  const isChecking = async () =>
    (await ran(["pgrep", "-f", `^/sbin/e2fsck .*${DEVICE}`])).code === 0;
  const start = node.start(FILES, ACTION, 1);
  await until("the check runs", 60, isChecking);

  await node.lease(boottime() + 300);
  assert.match((await start).failure ?? "", /e2fsck has not finished: .*KILL/);
  assert.deepEqual([await isChecking(), infoAt(`${ROOT}/lost+found`)], [false, null]);
});
