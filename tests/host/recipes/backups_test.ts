/** The manual's recipes for backups, with this host's versions of their programs. The twin has Debian 13's. */
import assert from "node:assert/strict";
import { tryArchive } from "../../../mod/daemon/databases/postgresql/archive_access.ts";
import { resultOf } from "../../../mod/host/linux/system/command.ts";
import { shellBlocks } from "../../support/manual.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { must } from "../agent_world.ts";

const NOBODY = 65_534;

function testProgram(name: string, program: string, body: (folder: string) => Promise<void>): void {
  const missing = Deno.uid() === 0 ? programsMissing(program, "rsync") : "not root";
  Deno.test({ name, ignore: isSkipped(name, missing) }, async () => {
    using stack = new DisposableStack();
    const folder = Deno.makeTempDirSync();
    stack.defer(() => Deno.removeSync(folder, { recursive: true }));
    await body(folder);
  });
}

testProgram(
  "restic restores over files and links, or touches nothing",
  "restic",
  async (folder) => {
    const [, , restore = "", rebuild = ""] = shellBlocks("backups.md", "Files with restic");
    // Only the places are replaced, and the commands that need a cluster do nothing.
    const run = (block: string) =>
      must(
        "sh",
        "-c",
        `cd ${folder}; systemctl() { :; }
      pentad() { [ "$2" != paths ] || echo "$PWD/the site"; }
      export RESTIC_REPOSITORY=repo RESTIC_PASSWORD=test RESTIC_CACHE_DIR=cache
      ${
          block.replace(". /etc/restic.env", "").replace("/var/backups", ".").replace(
            " / ",
            " new/ ",
          )
        }`,
      );
    const list = (root = "") => run(`cd "${root}$PWD/the site"; grep -R . | sort`);
    await run(`mkdir 'the site'; (cd 'the site'; echo 1 > a; echo 2 > b; ln -s a link)
    restic init && restic backup --host nginx "$PWD/the site"`);
    const saved = await list();
    await run(`(cd 'the site'; echo 3 > a; mv b newer); rsync -aR "$PWD/the site" new/`);
    const damaged = await list();

    await run(`RESTIC_REPOSITORY=unreachable\n${restore}`);
    assert.equal(await list(), damaged);
    await run(restore);
    assert.equal(await list(), saved);
    await run(rebuild);
    assert.equal(await list("new"), `${saved}newer:2\n`);
  },
);

testProgram(
  "a standby finds out that the WAL archive belongs to another ID",
  "pgbackrest",
  async (folder) => {
    const repository = `${folder}/repo`;
    const config = `${folder}/pgbackrest.conf`;
    Deno.chmodSync(folder, 0o755);
    await must("install", "-d", "-o", `${NOBODY}`, "-g", `${NOBODY}`, "-m", "750", repository);
    const tryAs = async (id: number, command: string) => {
      const user = ["setpriv", `--reuid=${id}`, `--regid=${id}`, "--clear-groups"];
      const bounds = { limitMs: 60_000, bytesMax: 65_536 };
      return (await tryArchive(command, (words) => resultOf([...user, ...words], bounds))).length;
    };

    const push = `pgbackrest --config=${config} --stanza=main archive-push %p`;
    const cases = [
      [push, "", 1],
      [push, "repo2-path=/nowhere", 1],
      [push, "repo1-host=backup", 0],
      [push, "repo1-type=s3", 0],
      [`test ! -f ${repository}/%f && cp %p ${repository}/%f`, "", 1],
      [`ssh backup cp %p ${repository}/%f`, "", 0],
    ] as const;
    for (const [command, line, count] of cases) {
      Deno.writeTextFileSync(config, `[global]\nrepo1-path=${repository}\n${line}\n`);
      assert.deepEqual([await tryAs(NOBODY, command), await tryAs(1, command)], [0, count], line);
    }
  },
);
