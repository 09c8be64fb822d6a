/**
 * One of pentad's files has been replaced by something else: it is reported, whatever it is, and
 * nothing blocks.
 */
import assert from "node:assert/strict";
import { stateFailureCode } from "../../../mod/host/database_failure.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { readIdentity } from "../../../mod/daemon/lifecycle/identity.ts";
import { takeDirectoryLock } from "../../../mod/host/linux/database/port.ts";
import { readSeal } from "../../../mod/host/linux/database/generation_file.ts";
import { walFault } from "../../../mod/host/linux/database/wal_check.ts";
import { smallText } from "../../../mod/host/linux/fs/files.ts";
import { endFormerIncarnation } from "../../../mod/host/linux/process/orphans.ts";
import { NODE_VARIABLE } from "../../../mod/host/linux/process/process_tracker.ts";
import { nodeToken } from "../../../mod/host/linux/process/run_directory.ts";
import { isSkipped, ROOT_MISSING } from "../../support/skip.ts";

/** What could be there, by name. */
const STRANGE: Readonly<Record<string, (path: string) => void>> = {
  "a FIFO": (path) => {
    assert.ok(new Deno.Command("mkfifo", { args: [path] }).outputSync().success);
  },
  "a directory": (path) => Deno.mkdirSync(path),
  "a link to itself": (path) => Deno.symlinkSync(path, path),
  "a link to a device without an end": (path) => Deno.symlinkSync("/dev/zero", path),
  "a file of a terabyte": (path) => {
    Deno.writeTextFileSync(path, "");
    Deno.truncateSync(path, 2 ** 40);
  },
};

async function within(body: (folder: string) => Promise<void> | void): Promise<void> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-strange-" });
  try {
    await body(folder);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

function isDamage(error: unknown): boolean {
  return error instanceof ProblemError && error.problem.code === "node.state-damaged";
}

for (const [name, make] of Object.entries(STRANGE)) {
  Deno.test(`a small file is replaced by ${name}`, async () => {
    await within((folder) => {
      make(`${folder}/small`);
      assert.throws(() => smallText(`${folder}/small`));
      make(`${folder}/node.json`);
      assert.throws(() => readIdentity(folder), isDamage);
      make(`${folder}/config.db-seal`);
      assert.match(String(readSeal(`${folder}/config.db`)), /the seal file cannot be read: /);
    });
  });

  Deno.test(`a node's token that is replaced by ${name} counts as lost`, async () => {
    await within(async (folder) => {
      make(`${folder}/node-token`);
      await endFormerIncarnation(folder, folder);
      assert.match(nodeToken(folder), /^[0-9a-f]{32}$/);
    });
  });
}

Deno.test("an identity of a newer format is not called damaged", async () => {
  await within((folder) => {
    Deno.writeTextFileSync(`${folder}/node.json`, '{"format":2}');
    assert.throws(
      () => readIdentity(folder),
      (error) => error instanceof ProblemError && error.problem.code === "node.database-newer",
    );
    Deno.writeTextFileSync(`${folder}/node.json`, '{"format":"x"}');
    assert.throws(() => readIdentity(folder), isDamage);
  });
});

Deno.test("smallText() reads a file up to the exact size limit", async () => {
  await within((folder) => {
    Deno.writeTextFileSync(`${folder}/small`, "1234");
    assert.equal(smallText(`${folder}/small`, 4), "1234");
    assert.throws(() => smallText(`${folder}/small`, 3), /longer than 3 bytes/);
    Deno.writeTextFileSync(`${folder}/small`, "");
    assert.equal(smallText(`${folder}/small`), "");
    assert.throws(() => smallText(`${folder}/none`), Deno.errors.NotFound);
  });
});

Deno.test("an invalid write-ahead log is not read, and an invalid lock is reported", async () => {
  for (const name of ["a FIFO", "a directory", "a link to a device without an end"]) {
    // deno-lint-ignore no-await-in-loop -- one after the other
    await within((folder) => {
      STRANGE[name]?.(`${folder}/config.db-wal`);
      assert.match(String(walFault(`${folder}/config.db`)), /cannot be read/);
    });
  }
  await within((folder) => {
    Deno.mkdirSync(`${folder}/lock`);
    assert.throws(() => takeDirectoryLock(folder), isDamage);
  });
});

Deno.test("processes under a damaged token are killed before a new token is used", async () => {
  await within(async (folder) => {
    const former = nodeToken(folder);
    await endFormerIncarnation(folder, folder);
    const child = new Deno.Command("sleep", {
      args: ["1000"],
      env: { [NODE_VARIABLE]: former },
    }).spawn();
    Deno.writeTextFileSync(`${folder}/node-token`, "");
    await endFormerIncarnation(folder, folder);
    assert.equal((await child.status).signal, "SIGKILL");
    assert.notEqual(nodeToken(folder), former);
    const mounted = Deno.readTextFileSync("/proc/self/mountinfo").match(
      /\S+(?= \S+(?: \w+:\d+)* - cgroup2 )/g,
    );
    for (const mount of mounted ?? []) {
      assert.throws(() => Deno.statSync(`${mount}/pentad/${former}`), Deno.errors.NotFound);
    }
  });
});

Deno.test("a full or read-only disk is not reported as damaged state", () => {
  assert.equal(stateFailureCode("No space left on device (os error 28)"), "node.disk-full");
  assert.equal(stateFailureCode("Read-only file system (os error 30)"), "node.disk-read-only");
  assert.equal(stateFailureCode('It is no file: "x"'), "node.state-damaged");
});

Deno.test({
  name: "repeated attempts to create a token leave a full run directory unchanged",
  ignore: isSkipped("strange files that need root", ROOT_MISSING),
  fn: async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-full-" });
    const run = (program: string, ...args: string[]) =>
      new Deno.Command(program, { args }).output();
    const mounted = await run("mount", "-t", "tmpfs", "-o", "size=4k", "none", folder);
    assert.ok(mounted.success);
    try {
      Deno.writeTextFileSync(`${folder}/filler`, "x".repeat(4096));
      for (let at = 0; at < 3; at++) assert.throws(() => nodeToken(folder), /No space left/);
      assert.deepEqual([...Deno.readDirSync(folder)].map(({ name }) => name), ["filler"]);
    } finally {
      await run("umount", folder);
      Deno.removeSync(folder);
    }
  },
});
