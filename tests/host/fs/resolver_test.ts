/** Which links the resolver follows, and that its handles stay with their inodes. */
import assert from "node:assert/strict";
import {
  findUntrustedLink,
  openDirectory,
  openEntry,
  openPath,
  UntrustedLinkError,
} from "../../../mod/host/linux/fs/resolver.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { isSkipped, ROOT_MISSING } from "../../support/skip.ts";

const ignore = isSkipped("the resolver", ROOT_MISSING);
const USER = 65_534;

/** Runs a test in a directory in which root's link `a/b/link` leads to `target`. */
function test(name: string, body: (top: string) => Promise<void>, change = ":"): void {
  Deno.test(`resolver: ${name}`, { ignore }, async () => {
    const top = await Deno.realPath(await Deno.makeTempDir());
    const scene = `cd "$0"; umask 022; mkdir -p a/b target/in; ln -s ../../target a/b/link`;
    try {
      await must("sh", "-ec", `${scene}; ${change}`, top);
      await body(top);
      const open = await must("sh", "-c", `ls -l /proc/${Deno.pid}/fd || :`);
      assert.ok(!open.includes(top), "every descriptor is closed");
    } finally {
      await Deno.remove(top, { recursive: true });
    }
  });
}

const FOLLOWED = {
  "root's link": ":",
  "an absolute link": `ln -sfn "/../$PWD/target" a/b/link`,
  "a link that root has given away in its own directory": `chown -h ${USER} a/b/link`,
  "root's link to a user's directory": `chown -R ${USER} target`,
  "a link in root's directory below a sticky one": "chmod 1777 a",
};
for (const [name, change] of Object.entries(FOLLOWED)) {
  test(`follows ${name}`, async (top) => {
    using found = await openDirectory(`${top}/a/./b//link/in/`);
    assert.equal(found.path, `${top}/target/in`);
    assert.equal(found.info.ino, Deno.statSync(found.path).ino);
  }, change);
}

const REFUSED = {
  "in a user's directory": `chown ${USER} a/b`,
  "whose directory a user can rename": `chown ${USER} a`,
  "in a directory that a group can write to": "chmod g+w a/b",
  "in a sticky directory": "chmod 1777 a/b",
  "below a user's sticky directory": `chmod 1777 a; chown ${USER} a`,
};
for (const [name, change] of Object.entries(REFUSED)) {
  test(`refuses a link ${name}`, async (top) => {
    Deno.symlinkSync("a/b/link", `${top}/trusted`);
    for (const path of ["a/b/link", "a/b/link/in", "a/b/link/..", "trusted"]) {
      assert.equal(await findUntrustedLink(`${top}/${path}`), `${top}/a/b/link`);
    }
    await assert.rejects(openPath(`${top}/a/b/link/new`, { create: 0o700 }), UntrustedLinkError);
    assert.throws(() => Deno.lstatSync(`${top}/target/new`));
  }, change);
}

test("follows an owner's link only to what that user owns", async (top) => {
  using own = await openPath(`${top}/a/b/link/in`, { owner: USER });
  assert.equal(own.isRootOnly, false);
  await assert.rejects(openPath(`${top}/a/b/link`, { owner: USER }), UntrustedLinkError);
  Deno.chownSync(`${top}/a`, USER - 1, null);
  await assert.rejects(openPath(`${top}/a/b/link/in`, { owner: USER }), UntrustedLinkError);
}, `chown ${USER} a/b target/in`);

test("a handle stays with its directory, also for a child process", async (top) => {
  using entry = await openEntry(`${top}/a/new/file`, { create: 0o700 });
  Deno.renameSync(`${top}/a/new`, `${top}/a/moved`);
  Deno.symlinkSync("../target", `${top}/a/new`);
  await must("mkdir", entry.at);
  assert.ok(Deno.statSync(`${top}/a/moved/file`).isDirectory);
  assert.throws(() => entry.parent.at("../b"), /not the name of a file/);
});

test("names a missing path, a loop and a FIFO", async (top) => {
  await assert.rejects(openPath(`${top}/a/gone/x`), { code: "ENOENT", message: /\/a\/gone'/ });
  await assert.rejects(openPath(`${top}/loop`), /too many symbolic links/);
  await assert.rejects(openDirectory(`${top}/fifo`), /not a directory/);
}, "ln -s loop loop; mkfifo fifo");
