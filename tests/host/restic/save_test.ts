/** Backups with the real restic, which is the first one in PATH. */
import assert from "node:assert/strict";
import { readRepository, runRestic } from "../../../mod/host/linux/restic/runner.ts";
import { removeSnapshots } from "../../../mod/host/linux/restic/save.ts";
import { BACKUP_HANDLERS } from "../../../mod/host/linux/restic/verbs.ts";
import { poll } from "../../../mod/host/waiting.ts";
import { catchProblem, SERIES, stopServer, testRepository } from "./repositories.ts";

const DESCRIBE = `find . -mindepth 1 -printf '%p %y %U:%G %m %n %l\\n' | sort
  getfattr -Rhdm- -e hex etc/a; cat etc/a`;

testRepository("sftp", "restic alone restores the files at their own paths", async (site) => {
  await site.run(`cd files; mkdir etc; echo a > etc/a; ln etc/a hard; ln -s /etc/a link
    chown 1234:5678 etc/a; setfacl -m u:33:r etc/a; setcap cap_net_raw+p etc/a
    setfattr -n trusted.t -v 1 etc/a; setfattr -n user.u -v 2 etc/a
    echo forged > definition.json`);
  const backup = await site.save({ takenAt: Date.parse("2027-01-02T03:04:05Z") });
  assert.equal(backup.takenAt, Date.parse("2027-01-02T03:04:05Z"));

  await runRestic(site.access, ["restore", "latest", `--target=${site.folder}/out`]);
  const original = await site.run(`cd files; ${DESCRIBE}`);
  assert.match(original, /security\.capability=.*system\.posix_acl_access=.*trusted\.t=/s);
  assert.equal(await site.run(`cd out; ${DESCRIBE}`), original);
  const definition = await runRestic(site.access, [
    "dump",
    backup.definitionId,
    "/definition.json",
  ]);
  assert.equal(definition, "{}");
});

testRepository("local", "another device and path does not make restic read again", async (site) => {
  // Two copies of one image are what two snapshots are: the same inodes on different devices.
  await site.run(`echo old > files/a; mkfs.ext4 -q -d files one 8M; cp one two; mkdir 1 2
    offset=$(debugfs -R 'bmap a 0' two 2>/dev/null); printf new | dd of=two bs=1k seek=$offset conv=notrunc
    mount -o loop,ro one 1; mount -o loop,ro two 2`);
  try {
    assert.equal(await site.run("cat 2/a"), "new\n");
    await site.save({ files: `${site.folder}/1` });
    const { id } = await site.save({ files: `${site.folder}/2` });
    assert.equal(await runRestic(site.access, ["dump", id, "/a"]), "old");
  } finally {
    await site.run("umount 1 2");
  }
});

testRepository("local", "a backup that lacks a file does not count", async (site) => {
  await site.run(`echo a > files/a; touch files/b; mount --bind /proc/${Deno.pid}/mem files/b`);
  const { code, why } = await catchProblem(site.save()).finally(() => site.run("umount files/b"));
  assert.equal(code, "backup.incomplete", why);
  const { backups, halves } = await readRepository(site.access);
  assert.deepEqual([backups.length, halves.length], [0, 1]);
});

testRepository(
  "local",
  "expired backups give their room back, and all others stay whole",
  async (site) => {
    const [now, dayMs] = [Date.UTC(2020, 5, 20), 86_400_000];
    const save = async (daysAgo: number, service = SERIES.service) => {
      await site.run("head -c 1M /dev/urandom > files/data");
      return (await site.save({ service, takenAt: now - daysAgo * dayMs })).id;
    };
    const [other, tried] = [await save(200, "mail"), await save(100)];
    await save(90);
    await save(80);
    const newest = await save(70);
    const measure = async () => parseInt(await site.run("du -sk nas"));
    const beforeKib = await measure();

    const keep = { daily: 1, weekly: 0, monthly: 0 };
    const terms = { series: SERIES, keep, triedId: tried, now, zoneMs: 0, isFull: false };
    const outcome = await BACKUP_HANDLERS["clean-up-backups"]({ access: site.access, ...terms });
    assert.deepEqual("problem" in outcome ? outcome : outcome.backups?.map(({ id }) => id), [
      tried,
      newest,
    ]);

    const { backups, halves } = await readRepository(site.access);
    assert.deepEqual([backups.map(({ id }) => id), halves], [[other, tried, newest], []]);
    assert.ok(await measure() <= beforeKib - 2048);
    await runRestic(site.access, ["check", "--read-data"]);
  },
);

testRepository("local", "the locks of a dead run go, and those of others stay", async (site) => {
  await site.run("echo a > files/a");
  const leaveLock = async (host: string) => {
    const count = () => site.run("ls nas/repo/locks | grep -vc tmp || true").then(Number);
    const before = await count();
    const script = 'echo "$0" > /proc/sys/kernel/hostname; exec restic backup --stdin --no-cache';
    const env = { RESTIC_REPOSITORY: site.store, RESTIC_PASSWORD: site.access.password };
    const args = ["--uts", "sh", "-c", script, host];
    await using child = new Deno.Command("unshare", { args, env, stdin: "piped", stdout: "null" })
      .spawn();
    assert.ok(await poll(async () => await count() > before, { limitMs: 60_000, everyMs: 50 }));
    await stopServer(child);
    await child.stdin.close();
  };

  const nothing = { ids: [], isFull: false };
  await leaveLock(`pentad-${SERIES.cluster.slice(0, 16)}-office`);
  await removeSnapshots(site.access, SERIES, nothing);
  await leaveLock(`pentad-${SERIES.cluster.slice(0, 16)}-mail`);
  const { code } = await catchProblem(removeSnapshots(site.access, SERIES, nothing));
  assert.equal(code, "backup.locked");
  await site.save();
});

for (const kind of ["local", "sftp", "rest"] as const) {
  testRepository(kind, "each failure has its own code, and shows no secret", async (site) => {
    const { access } = site;
    const expect = async (code: string, work: Promise<unknown>) => {
      const problem = await catchProblem(work);
      console.log(`${problem.code}: ${problem.why}`);
      assert.equal(problem.code, code, problem.why);
      assert.doesNotMatch(problem.why, /s3cret|repository's password/);
    };
    await site.run("head -c 2M /dev/urandom > files/a");
    const { id } = await site.save();
    // A failed upload may leave further large files, which belong to no backup.
    const pack = (await site.run("find nas -size +1M")).trim();

    await expect("backup.wrong-password", site.save({}, { ...access, password: "another" }));
    const elsewhere = access.location.replace("/repo", "/none");
    await expect("backup.no-repository", site.save({}, { ...access, location: elsewhere }));

    // This server says nothing about the cause of a failed write.
    if (kind !== "rest") {
      await site.run("head -c 30M /dev/urandom > files/large");
      await expect("backup.full", site.save());
      await site.run("rm files/large");
      await removeSnapshots(access, SERIES, { ids: [], isFull: true });
      assert.deepEqual((await readRepository(access)).backups.map((each) => each.id), [id]);
    }

    const restore = () => runRestic(access, ["restore", id, `--target=${site.folder}/out`]);
    await site.run(`printf damage | dd of=${pack} bs=1 seek=5000 conv=notrunc`);
    await expect("backup.damaged", restore());

    if (access.ssh !== undefined) {
      const hostKeys = access.ssh.hostKeys.replace(/ .*/, ` ${await site.run("cat client.pub")}`);
      await expect(
        "backup.unknown-host",
        site.save({}, { ...access, ssh: { ...access.ssh, hostKeys } }),
      );
      const privateKey = await site.run("cat host");
      await expect(
        "backup.denied",
        site.save({}, { ...access, ssh: { ...access.ssh, privateKey } }),
      );
    }
    if (access.variables !== undefined) {
      const variables = { ...access.variables, RESTIC_REST_PASSWORD: "s3cret-too" };
      await expect("backup.denied", site.save({}, { ...access, variables }));
    }

    if (site.server === null) return;
    site.server.kill("SIGSTOP");
    await expect("backup.unreachable", site.save({ silenceMs: 3000 }));
    await stopServer(site.server);
    await expect("backup.unreachable", readRepository(access));
  });
}
