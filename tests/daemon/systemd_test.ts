/**
 * The single executable under a real systemd: installed, restarted, upgraded, rolled back and
 * removed.
 */
import assert from "node:assert/strict";
import manifest from "../../deno.json" with { type: "json" };
import { EXIT } from "../../mod/base/problem/problem.ts";
import { executable } from "../support/pentad_command.ts";
import { SystemdHost, systemdHostMissing } from "../support/systemd_host.ts";
import { build, nextVersion } from "./built.ts";
import { Host } from "./installed_host.ts";
import { makePackages, PACKAGE_STEPS } from "./packages.ts";

const NEXT = "99.0.0";
const BROKEN = "99.0.1";
const COMMAND = "sleep 100000";
const UNIT = `[Service]
ExecStart=/bin/sleep 200000
`;

const missing = await systemdHostMissing();
if (missing !== null) console.log(`skipped  under a real systemd: ${missing}`);

const STEPS: readonly (readonly [string, (it: Host) => Promise<void>])[] = [
  ["install enables and starts it, and it is ready when it answers", installed],
  ["a restart, and a death, touch nothing that runs", restarted],
  ["the keeper has a hung daemon restarted", hangDaemon],
  ["a unit is a resource: begun, watched and ended", ofUnit],
  ["an upgrade touches nothing that runs, nor does the way back", changed],
  ["a version that does not come up is taken back", takenBack],
  ["uninstall leaves nothing", uninstalled],
  ["a witness server has a user of its own, and no place beside a node", witness],
  ...PACKAGE_STEPS,
];

Deno.test("under a real systemd", { ignore: missing !== null }, async (t) => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-systemd-test-" });
  try {
    const first = executable() ?? await build(`${folder}/first/pentad`);
    Deno.mkdirSync(`${folder}/given`);
    Deno.copyFileSync(first, `${folder}/given/pentad`);
    Deno.copyFileSync(await nextVersion(folder, NEXT), `${folder}/given/next`);
    Deno.writeTextFileSync(`${folder}/given/web.service`, UNIT);
    await makePackages(`${folder}/given`, { pentad: manifest.version, next: NEXT });
    const host = await SystemdHost.make({ given: `${folder}/given` });
    const it = new Host(host);
    try {
      for (const [what, step] of STEPS) if (!await t.step(what, () => step(it))) break;
    } finally {
      await host.close();
    }
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

async function installed(it: Host): Promise<void> {
  await it.host.must("/given/pentad", "install", "--name", "nodeA", "--address", "192.0.2.1");
  assert.equal(await it.show("Type"), "notify");
  assert.equal(await it.show("ActiveState"), "active");
  assert.equal(await it.show("UnitFileState"), "enabled");
  // systemd shows "active" only after READY, which pentad sends once its socket answers.
  assert.notEqual((await it.host.run("pentad", "status")).code, EXIT.unreachable);
  await it.pentad("init", "prod");
  await it.until("the status is systemd's too", async () =>
    /quorate/.test(await it.show("StatusText")));
  assert.equal(await it.show("WatchdogUSec"), "10s");
  // The journal can be searched by the part of pentad that logged a message.
  const found = await it.host.must("journalctl", ...[
    "-u",
    "pentad",
    "PENTAD_STREAM=config",
    "-o",
    "json",
  ]);
  const entries = found.split("\n").map((line) => JSON.parse(line));
  assert.ok(
    entries.every((each) => each.PENTAD_STREAM === "config" && each.PENTAD_NODE === "nodeA"),
  );
  assert.ok(
    entries.some(({ MESSAGE, PRIORITY }) => /^config leader/.test(MESSAGE) && PRIORITY === "6"),
  );
}

async function restarted(it: Host): Promise<void> {
  await it.pentad("ha", "add", "exec:web", "--command", COMMAND, "--wait", "30");
  await it.until("one process", async () => /^\d+$/.test(await it.pids(COMMAND)));
  const web = await it.pids(COMMAND);
  let daemon = await it.show("MainPID");
  for (
    const words of [["restart", "pentad"], ["kill", "--kill-whom=main", "-s", "KILL", "pentad"]]
  ) {
    await it.host.must("systemctl", ...words);
    await it.isAnother(daemon);
    daemon = await it.show("MainPID");
    await it.until("it is started", async () => await it.resource("exec:web") === "started");
    assert.equal(await it.pids(COMMAND), web, words[0]);
    assert.equal(await hasNodeStartedFirst(it), words[0] === "kill", words[0]);
  }
  // A resource does not belong to the service's control group, so systemd does not stop it with the
  // service.
  const group = await it.show("ControlGroup");
  const there = await it.host.must("cat", `/sys/fs/cgroup${group}/cgroup.procs`);
  assert.ok(!there.split("\n").includes(web), there);
}

/** Tells whether the running daemon started its node before it created the API's socket. */
async function hasNodeStartedFirst(it: Host): Promise<boolean> {
  const journal = await it.host.must("journalctl", "-u", "pentad", "-o", "short-unix");
  const start = journal.split("\n").findLast((line) => line.includes("is running, boot="));
  assert.ok(start !== undefined, journal);
  const socketAt = await it.host.must("stat", "-c", "%.6Y", "/run/pentad/api.sock");
  return parseFloat(start) < parseFloat(socketAt);
}

/** Whether the next daemon is in time for the lease depends on this machine's speed. */
async function hangDaemon(it: Host): Promise<void> {
  const daemon = await it.show("MainPID");
  await it.host.must("systemctl", "kill", "--kill-whom=main", "-s", "STOP", "pentad");
  await it.isAnother(daemon);
  assert.match(await it.pentad("events"), /its daemon hung, and was restarted/);
  await it.until("it is started", async () => await it.resource("exec:web") === "started");
}

async function ofUnit(it: Host): Promise<void> {
  await it.host.must("cp", "/given/web.service", "/etc/systemd/system/web.service");
  await it.host.must("systemctl", "daemon-reload");
  const add = ["ha", "add", "systemd:web"];
  await it.pentad(...add, "--wait", "30");
  assert.equal(await it.show("ActiveState", "web"), "active");
  const before = await it.show("MainPID", "web");
  await it.host.must("systemctl", "stop", "web");
  await it.until("the monitor sees to it", async () => {
    const pid = await it.show("MainPID", "web");
    return await it.show("ActiveState", "web") === "active" && pid !== "0" && pid !== before;
  });
  const daemon = await it.show("MainPID");
  const unit = await it.show("MainPID", "web");
  await it.host.must("systemctl", "restart", "pentad");
  await it.isAnother(daemon);
  await it.until("it is started", async () => await it.resource("systemd:web") === "started");
  assert.equal(await it.show("MainPID", "web"), unit);
  await it.pentad("ha", "stop", "systemd:web", "--wait", "30");
  assert.equal(await it.show("ActiveState", "web"), "inactive");
}

async function versionOf(it: Host): Promise<string> {
  return JSON.parse(await it.pentad("version", "--json")).version;
}

async function changed(it: Host): Promise<void> {
  const web = await it.pids(COMMAND);
  for (
    const [words, version] of [
      [["upgrade", "/given/next"], NEXT],
      [["rollback"], manifest.version],
      [["rollback"], NEXT],
    ] as const
  ) {
    const daemon = await it.show("MainPID");
    await it.pentad("--wait", "60", ...words);
    await it.isAnother(daemon);
    assert.equal(await versionOf(it), version);
    await it.until("it is started", async () => await it.resource("exec:web") === "started");
    assert.equal(await it.pids(COMMAND), web, words.join(" "));
  }
}

async function takenBack(it: Host): Promise<void> {
  // This program answers `version`, but exits when it is started as a daemon.
  const said = await it.pentad("version", "--json");
  const answer = said.replaceAll(NEXT, BROKEN).replaceAll("'", "");
  const script = `#!/bin/sh\n[ "$1" = version ] && printf %s '${answer}' && exit 0\nexit 1\n`;
  await it.host.must("sh", "-c", 'printf %s "$0" > /root/broken; chmod 755 /root/broken', script);
  const previous = await it.host.must("readlink", "/opt/pentad/previous");
  const { code, err } = await it.host.run("pentad", "--wait", "3", "upgrade", "/root/broken");
  assert.equal(code, 1);
  assert.match(err, /install\.unhealthy/);
  await it.isAnother("0");
  assert.equal(await versionOf(it), NEXT);
  // A later rollback does not return to the broken version.
  assert.equal(await it.host.must("readlink", "/opt/pentad/previous"), previous);
  await it.until("it is started", async () => await it.resource("exec:web") === "started");
}

async function uninstalled(it: Host): Promise<void> {
  const refused = await it.host.run("pentad", "uninstall");
  assert.equal(refused.code, 7, refused.err);
  await it.pentad("ha", "remove", "exec:web", "--wait", "30");
  await it.pentad("ha", "remove", "systemd:web", "--wait", "30");
  await it.pentad("uninstall", "--purge", "--accept-risk", "lose-data");
  const where = ["/opt/pentad", "/usr/local/bin/pentad", "/etc/pentad", "/var/lib/pentad"];
  where.push("/var/cache/pentad");
  for (const path of [...where, "/etc/systemd/system/pentad.service"]) {
    assert.equal((await it.host.run("test", "-e", path)).code, 1, path);
  }
  assert.equal(await it.show("LoadState"), "not-found");
}

async function witness(it: Host): Promise<void> {
  const unit = "pentad-witness";
  const state = `/var/lib/${unit}`;
  const installed = await it.host.must("/given/pentad", "witness", "install", "--ticket");
  assert.match(installed, /^pentad-witness-/m);
  assert.notEqual((await it.host.run("cat", `${state}/server.lock`)).out, "", "it listens");
  const pid = await it.show("MainPID", unit);
  assert.notEqual(await it.host.must("stat", "-c", "%u", `/proc/${pid}`), "0");
  // Root creates the ticket, and the server, which runs as another user, can read it.
  assert.match(await it.pentad("witness", "ticket"), /^pentad-witness-/);
  const owners = await it.host.must("sh", "-c", `stat -L -c %U ${state}/* | sort -u`);
  assert.equal(owners, unit);

  await it.host.must("sh", "-c", "mkdir -p /var/lib/pentad; echo > /var/lib/pentad/node.json");
  await it.host.must("systemctl", "restart", unit);
  assert.equal(await it.show("ActiveState", unit), "inactive");
  assert.equal((await it.host.run("pentad", "witness", "ticket")).code, EXIT.unsafe);
  await it.host.must("rm", "-r", "/var/lib/pentad");

  await it.pentad("uninstall", "--purge");
  const left = "find /etc /opt /usr/local /var/lib /var/cache -name 'pentad*' 2>/dev/null";
  assert.equal((await it.host.run("sh", "-c", left)).out, "");
}
