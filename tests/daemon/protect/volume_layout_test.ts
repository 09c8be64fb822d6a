/** A volume's content moves down and up again with the real programs, whichever of them is the last. */
import assert from "node:assert/strict";
import { nestContent, restoreContent } from "../../../mod/host/linux/in_place/layout.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const missing = Deno.uid() === 0 ? programsMissing("rsync", "setfacl", "setfattr") : "not root";
const VOLUME = { path: "/srv/my data", token: "0123" };

/** The user's names are those that pentad uses on a disk. */
const FILL = `mkdir -p 'srv/my data' etc/app lost+found empty .copied
for file in 'srv/my data/a' etc/app/b .copied/c ./-n "$(printf 'd\\377')"; do echo mine > "$file"; done
ln -s /etc link; chown 12345:54321 .; chmod 2750 .
setfacl -m u:777:rx,d:g:888:rx .; setfattr -n user.colour -v red .`;
const PICTURE = `stat -c '%a %u:%g' .; getfattr -dm- -e hex .
find . -mindepth 1 -printf '%p %i %s %m %U\\n' | sort | cat -v`;
const ADD_COPY = "mkdir -p etc/app .copied; touch etc/app/copy .copied/1";

/** Fails once the budget in its directory is used up. */
const STAND_IN = `#!/bin/sh
read -r left < "\${0%/*}/budget"
[ "$left" -gt 0 ] || { echo interrupted >&2; exit 1; }
echo $((left - 1)) > "\${0%/*}/budget"
PATH=\${PATH#*:} exec "\${0##*/}" "$@"`;

function runIn(directory: string, script: string): Promise<string> {
  return must("env", "-C", directory, "sh", "-ec", script);
}

/** Lets `work` run so many programs that change something, and returns true if that was enough. */
async function interrupt(top: string, budget: number, work: () => Promise<void>): Promise<boolean> {
  const path = Deno.env.get("PATH") ?? "";
  Deno.writeTextFileSync(`${top}/../budget`, `${budget}\n`);
  Deno.env.set("PATH", `${top}/..:${path}`);
  try {
    await work();
    return true;
  } catch (error) {
    assert.match(`${error}`, /interrupted/);
    return false;
  } finally {
    Deno.env.set("PATH", path);
  }
}

function test(name: string, body: (top: string, picture: string) => Promise<void>): void {
  Deno.test({ name, ignore: isSkipped(name, missing) }, async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-layout-" });
    try {
      for (const program of ["mkdir", "mv", "rsync", "rmdir", "rm"]) {
        Deno.writeTextFileSync(`${folder}/${program}`, STAND_IN, { mode: 0o755 });
      }
      Deno.mkdirSync(`${folder}/top`);
      await body(`${folder}/top`, await runIn(`${folder}/top`, `${FILL}\n${PICTURE}`));
    } finally {
      await must("rm", "-rf", folder);
    }
  });
}

test("an interrupted move down is finished or taken back", async (top, picture) => {
  let isDone = false;
  for (let budget = 0; !isDone; budget++) {
    for (const isFinished of [false, true]) {
      isDone = await interrupt(top, budget, () => nestContent(top, VOLUME));
      if (isFinished) {
        await nestContent(top, VOLUME);
        assert.equal(await runIn(top + VOLUME.path, PICTURE), picture);
        assert.match(await runIn(top, PICTURE), /^700 0:0\n\.\//);
      }
      await restoreContent(top, VOLUME, ["etc/app"]);
      assert.equal(await runIn(top, PICTURE), picture);
    }
  }
});

test("an interrupted move up is finished, and deletes only the copies", async (top, picture) => {
  let isDone = false;
  for (let budget = 0; !isDone; budget++) {
    await nestContent(top, VOLUME);
    await runIn(top, ADD_COPY);
    isDone = await interrupt(top, budget, () => restoreContent(top, VOLUME, ["etc/app"]));
    await restoreContent(top, VOLUME, ["etc/app"]);
    assert.equal(await runIn(top, PICTURE), picture);
  }
});

test("what the host has nowhere else stays on the volume", async (top) => {
  await nestContent(top, VOLUME);
  await runIn(top, ADD_COPY);
  await restoreContent(top, VOLUME, []);
  await runIn(top, "test -f pentad-leftovers-0123/etc/app/copy");
});

test("a second lost+found is not in the way", async (top) => {
  await runIn(top, "touch lost+found/found");
  await interrupt(top, 2, () => nestContent(top, VOLUME));
  await runIn(top, "mkdir lost+found");
  await restoreContent(top, VOLUME, []);
  await runIn(top, "test -f lost+found/found");
});

test("a file that has appeared in the meantime is not replaced", async (top) => {
  await interrupt(top, 2, () => nestContent(top, VOLUME));
  await runIn(top, "echo new > ./-n");
  await assert.rejects(restoreContent(top, VOLUME, []));
  await runIn(top, "grep new ./-n; grep mine .pentad-0123.content/-n");
});
