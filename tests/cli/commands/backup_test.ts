/** What `pentad backup` says, and how `pentad restore` finds a repository's password. */
import assert from "node:assert/strict";
import { parseBackupConfig } from "../../../mod/base/backups/config.ts";
import { parseBackupRecord } from "../../../mod/base/backups/record.ts";
import { describeBackups } from "../../../mod/base/backups/status.ts";
import type { Problem } from "../../../mod/base/problem/problem.ts";
import { RESULT_PREFIX } from "../../../mod/base/shell/data_verbs.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import {
  CONFIG_FILE,
  KEYS,
  RECORD_FILE,
  withBackups,
  withRepositories,
} from "../../operations/backups/world.ts";
import { answerRequests } from "../../operations/interrupted/backups.ts";
import { setNode } from "../../operations/interrupted/manager.ts";
import { LOGIN, PlayedRepository, PROGRAM } from "../../operations/recovery/repository.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { done, pentad, withDaemon, type World } from "../world.ts";

const SFTP_SERVER = "/usr/lib/openssh/sftp-server";

function run({ cli }: World, line: string) {
  return cli(line.split(" "), { input: "" });
}

function readSchedule(node: FakeNode) {
  const config = parseBackupConfig(node.text(CONFIG_FILE)) ?? assert.fail();
  return { config, record: parseBackupRecord("", config), now: 1, zoneMs: 0 };
}

/** Makes the data worker's verbs fail. `find` gets the password that they have tried. */
function failWith(node: FakeNode, find: (location: string, password: string) => Problem): void {
  const { lookAtHost } = node;
  node.lookAtHost = (command) => {
    const isOpening = "verb" in command &&
      (command.verb === "find-backup" || command.verb === "open-repository");
    if (!isOpening) return lookAtHost(command);
    const { location, password } = command.request.access;
    const out = RESULT_PREFIX + JSON.stringify({ problem: find(location, password) });
    return Promise.resolve({ code: 0, out, err: "" });
  };
}

Deno.test("backup set says what it would change, and what it has changed", async () => {
  await withDaemon(async (world) => {
    withBackups(world.node, { isPasswordUnseen: false });
    const change =
      "the schedule to every day, counted from 03:00 (was: every day, counted from 02:00)";
    const line = "backup set nginx --at 03:00";
    assert.deepEqual(await run(world, `${line} --dry-run`), {
      code: 10,
      out: "",
      err: `nginx: would set ${change}\n`,
    });
    assert.deepEqual(await run(world, line), { code: 0, out: "", err: `nginx: set ${change}\n` });
    assert.match(done(await run(world, `${line} --dry-run`)).err, /stay as they are/);

    const moved = await run(world, "backup set nginx --repository /mnt/new --keep-all --dry-run");
    assert.deepEqual(moved.err.trim().split("\n"), [
      "would open /mnt/new from nodeA and nodeB, and create it if it is missing; a dry run does not try that",
      "nginx: would set the repository to /mnt/new (was: /mnt/old)",
      "nginx: would set the retention to all (was: 14 daily, 8 weekly, 12 monthly)",
      "nginx: the password stays the same, so it opens both repositories",
    ]);
    assert.match(
      (await run(world, "backup unset nginx --dry-run")).err,
      /would no longer be backed up/,
    );
  });
});

Deno.test("a backup and a trial say at once which host does the work", async () => {
  await withDaemon(async (world) => {
    const { node } = world;
    withBackups(node);
    const tell = async (word: string, host: string | null) => {
      const service_backups = [describeBackups("nginx", host, readSchedule(node))];
      node.document = { ...node.document, service_backups };
      return (await run(world, `backup ${word} nginx --dry-run`)).err;
    };
    assert.match(await tell("run", "nodeA"), /^nodeA would back nginx up/);
    assert.match(await tell("run", null), /would wait while nginx is stopped or moving/);
    assert.match(await tell("trial", "nodeA"), /^nodeB would restore the newest backup/);
    setNode(node, "nodeB", { state: "down" });
    assert.match(await tell("trial", "nodeA"), /^the standby is away, so nodeA would restore/);
  });
});

Deno.test("a remedy names the service", async () => {
  await withDaemon(async (world) => {
    withRepositories(world.node);
    for (const word of ["run", "trial", "list", "show", "unset", "set"]) {
      const { err } = await run(world, `backup ${word} nginx`);
      assert.match(err, /fix +run pentad backup set nginx --repository/, word);
    }
  });
});

Deno.test("a restore uses the stored password, and names the stored repository", async () => {
  await withDaemon(async (world) => {
    withBackups(world.node);
    failWith(world.node, (location, password) => {
      if (location === "/mnt/olt") return { code: "backup.no-repository", why: "no config file" };
      const isOpen = location.startsWith("/mnt/old") && password === "old-password";
      return { code: isOpen ? "backup.no-such-backup" : "backup.wrong-password", why: "so" };
    });
    const restore = async (name: string, location: string) =>
      (await run(world, `restore ${name} --repository ${location} --as old`)).err;

    assert.match(await restore("nginx", "/mnt/old/"), /why +so\n.*backup.no-such-backup/s);
    assert.match(await restore("ngnix", "/mnt/old"), /why +so\n.*backup.no-such-backup/s);
    const stored = "; this pair backs up nginx to /mnt/old\n";
    assert.match(
      await restore("nginx", "/mnt/olt"),
      new RegExp(`${stored}.*backup.no-repository`, "s"),
    );
    for (const name of ["nginx", "ngnix"]) {
      assert.match(await restore(name, "/mnt/theirs"), new RegExp(`know its password${stored}`));
    }
  });
});

Deno.test("--to with the ID of a backup asks for its repository", async () => {
  await withDaemon(async (world) => {
    const { node } = world;
    withBackups(node);
    const backups = [{ id: "99112558".repeat(8), takenAt: 1, bytes: 1, addedBytes: 1 }];
    node.put(RECORD_FILE, JSON.stringify({ ...readSchedule(node).record, backups }));

    const restore = async (to: string) =>
      (await run(world, `restore nginx --to ${to} --as old`)).err;
    assert.match(
      await restore("99112558"),
      /fix +99112558 is a backup; add --repository \/mnt\/old/,
    );
    assert.match(await restore("99112559"), /fix +run pentad snapshot list/);
  });
});

Deno.test("a list, a backup and a restore each tell of known damage", async () => {
  await withDaemon(async (world) => {
    const { node } = world;
    withBackups(node, { isPasswordUnseen: false });
    new PlayedRepository(node, PROGRAM);
    const schedule = readSchedule(node);
    const failure = { node: "nodeB", at: 1, count: 1, code: "backup.damaged", why: "a bad pack" };
    const trial = { serial: 1, answered: 0, succeededAt: null, failure };
    const record = { ...schedule.record, tasks: { ...schedule.record.tasks, trial } };
    node.put(RECORD_FILE, JSON.stringify(record));
    const service_backups = [describeBackups("nginx", "nodeA", { ...schedule, record })];
    node.document = { ...node.document, service_backups };

    const listed = done(await run(world, "backup list nginx")).err;
    assert.match(listed, /as of the last backup.*\nwarning: the trial .* has failed: .*a bad pack/);

    const warning = /ATTENTION: the last trial has found the repository damaged \(a bad pack\)/;
    const restore = "restore nginx --repository /mnt/old --password-file - --as old --dry-run";
    assert.match((await world.cli(restore.split(" "), { input: LOGIN.password })).err, warning);

    const host = setInterval(() => answerRequests(node), 5);
    const ran = await run(world, "backup run nginx").finally(() => clearInterval(host));
    assert.match(done(ran).err, warning);
  });
});

const KEY_TEST = "the cluster's key is added in one login, and no other host is tried";
const isKeyTestSkipped = isSkipped(KEY_TEST, programsMissing("/usr/bin/sftp", SFTP_SERVER));
Deno.test({ name: KEY_TEST, ignore: isKeyTestSkipped }, async () => {
  await withDaemon(async ({ node, directory, socket }) => {
    withRepositories(node);
    failWith(node, () => ({ code: "backup.denied", why: "Permission denied (publickey)" }));
    // The real sftp runs with an ssh that serves a directory to one user, and opens no connection.
    const scripts = {
      sftp: `exec /usr/bin/sftp -S ${directory}/login "$@"`,
      login: `echo "$*" >> ${directory}/logins
        case "$*" in *"-l bk "*) exec ${SFTP_SERVER} -d ${directory};; esac
        printf 'Permission denied (publickey).\\r\\n' >&2; exit 255`,
    };
    for (const [name, script] of Object.entries(scripts)) {
      Deno.writeTextFileSync(`${directory}/${name}`, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    }
    const set = (user: string) =>
      pentad(
        ["backup", "set", "nginx", "--repository", `sftp:${user}@[::1]:/a`, "--socket", socket],
        undefined,
        { PATH: `${directory}:${Deno.env.get("PATH")}` },
      );

    const { err } = await set("nobk");
    assert.match(err, /^Permission denied \(publickey\)\.$/m);
    assert.match(err, /fix +check that nobk@::1 is the right user and host/);
    assert.match(Deno.readTextFileSync(`${directory}/logins`), /^.*-l nobk .* ::1 sftp\n$/);

    const [file, added] = [`${directory}/.ssh/authorized_keys`, `\nrestrict ${KEYS.publicKey}\n`];
    await set("bk");
    assert.equal(Deno.readTextFileSync(file), added);
    Deno.writeTextFileSync(file, "an earlier key");
    await set("bk");
    assert.equal(Deno.readTextFileSync(file), `an earlier key${added}`);
  });
});
