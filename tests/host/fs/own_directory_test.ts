/**
 * Directories that pentad must own: created, accepted as they are, or refused. Needs root to test
 * other owners.
 */
import assert from "node:assert/strict";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { exchangeFault, ownDirectory } from "../../../mod/host/linux/fs/private_directory.ts";

const root = Deno.uid() === 0;
if (!root) console.log("skipped  directories of other users: not root");
/** A user who is not root. */
const STRANGER = 65_534;

function within(body: (folder: string) => void): void {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-own-" });
  try {
    body(folder);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

function modeOf(path: string): number {
  return (Deno.statSync(path).mode ?? 0) & 0o7777;
}

function refused(path: string, why: RegExp): void {
  assert.throws(() => ownDirectory(path, 0o700), (error: unknown) => {
    assert.ok(error instanceof ProblemError);
    assert.equal(error.problem.code, "node.open-directory");
    assert.match(error.problem.why, why);
    return true;
  });
}

Deno.test("ownDirectory() creates a directory, and leaves one that others can only read unchanged", () => {
  within((folder) => {
    ownDirectory(`${folder}/a/b`, 0o700);
    assert.equal(modeOf(`${folder}/a/b`), 0o700);
    Deno.chmodSync(`${folder}/a/b`, 0o755);
    ownDirectory(`${folder}/a/b`, 0o700);
    assert.equal(modeOf(`${folder}/a/b`), 0o755);
    Deno.symlinkSync(`${folder}/a/b`, `${folder}/link`);
    ownDirectory(`${folder}/link`, 0o700);
  });
});

Deno.test("ownDirectory() refuses a directory that others can write to, sticky or not", () => {
  within((folder) => {
    for (const mode of [0o770, 0o702, 0o1777]) {
      Deno.chmodSync(folder, mode);
      refused(folder, /has mode 07\d\d: other users may write there/);
      assert.equal(modeOf(folder), mode);
    }
    Deno.chmodSync(folder, 0o700);
  });
});

Deno.test(
  "ownDirectory() refuses another user's directory, and another user's symlink to ours",
  { ignore: !root },
  () => {
    within((folder) => {
      Deno.mkdirSync(`${folder}/theirs`);
      Deno.chownSync(`${folder}/theirs`, STRANGER, STRANGER);
      refused(`${folder}/theirs`, /belongs to user 65534/);
      Deno.symlinkSync(`${folder}/theirs`, `${folder}/to-theirs`);
      refused(`${folder}/to-theirs`, /belongs to user 65534/);
      Deno.mkdirSync(`${folder}/ours`);
      Deno.symlinkSync(`${folder}/ours`, `${folder}/planted`);
      const { success } = new Deno.Command("chown", {
        args: ["-h", String(STRANGER), `${folder}/planted`],
      }).outputSync();
      assert.ok(success);
      refused(`${folder}/planted`, /belongs to user 65534/);
    });
  },
);

Deno.test("exchangeFault() reports who could replace a file below a directory", () => {
  within((folder) => {
    Deno.mkdirSync(`${folder}/a/b`, { recursive: true, mode: 0o755 });
    const fault = () => exchangeFault(`${folder}/a/b`);
    assert.equal(fault(), null, "the folder for temporary files above it is sticky");
    Deno.chmodSync(`${folder}/a`, 0o757);
    assert.match(fault() ?? "", /^other users may write to ".*\/a", and could replace/);
    Deno.chmodSync(`${folder}/a`, 0o1777);
    assert.equal(fault(), null);
    if (!root) return;
    Deno.chmodSync(`${folder}/a`, 0o775);
    assert.equal(fault(), null, "the group is root's");
    Deno.chownSync(`${folder}/a`, 0, STRANGER);
    assert.match(fault() ?? "", /^other users may write to/);
    Deno.chmodSync(`${folder}/a`, 0o1755);
    Deno.chownSync(`${folder}/a`, STRANGER, 0);
    assert.match(fault() ?? "", /\/a" belongs to user 65534, who could replace/);
    Deno.chownSync(`${folder}/a`, STRANGER, STRANGER);
    Deno.chmodSync(`${folder}/a`, 0o775);
    const sudoer = { uid: STRANGER, gid: STRANGER };
    assert.equal(exchangeFault(`${folder}/a/b`, sudoer), null, "he is root if he wants to");
    assert.match(exchangeFault(`${folder}/a/b`, { uid: 1, gid: 1 }) ?? "", /belongs to user 65534/);
  });
});
