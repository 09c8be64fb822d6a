/** `pentad witness …`: the files of its volumes, and the systemd unit. */
import assert from "node:assert/strict";
import { EXIT } from "../../../mod/base/problem/exit.ts";
import { FORMATS } from "../../../mod/base/text/formats.ts";
import { listenAddressOf, witnessSettings } from "../../../mod/cli/witness/settings.ts";
import { plainOptions } from "../../../mod/cli/witness/serve.ts";
import { isServing } from "../../../mod/cli/witness/service.ts";
import { VolumeFiles } from "../../../mod/host/witness/serve/volume_files.ts";
import { parseWitnessTicket } from "../../../mod/host/witness/server_ticket.ts";
import { cli } from "../world.ts";

async function withFolder(body: (folder: string) => Promise<void>): Promise<void> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-witness-" });
  try {
    await body(folder);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

Deno.test("witness ticket creates a volume, list shows it, and remove deletes it", async () => {
  await withFolder(async (folder) => {
    const run = (...words: string[]) => cli(["witness", ...words, "--state", `${folder}/state`]);
    const made = await run("ticket", "--address", "10.0.0.9", "w.example:7000");
    assert.equal(made.code, 0, made.err);
    const ticket = parseWitnessTicket(made.out);
    assert.deepEqual(ticket?.addresses, ["10.0.0.9:5407", "w.example:7000"]);
    assert.match(made.err, /no server is running here yet/);
    const id = ticket?.id ?? "";
    assert.match((await run("list")).out, new RegExp(`^${id}\twaiting\t`, "m"));
    // Only the ticket contains the secrets.
    assert.ok(!(await run("list", "--json")).out.includes(ticket?.secret ?? ""));
    const other = await run("remove", id.startsWith("00000000") ? "11111111" : "00000000");
    assert.equal(other.code, EXIT.notFound, other.err);
    assert.ok(other.err.includes("witness.no-such-volume"));
    assert.equal((await run("remove", id.slice(0, 8))).code, 0);
    assert.equal((await run("list", "--json")).out.includes(id), false);
  });
});

Deno.test("a damaged volume does not affect others, is reported, and can be removed", async () => {
  await withFolder(async (folder) => {
    const run = (...words: string[]) => cli(["witness", ...words, "--state", folder]);
    const damaged = "d".repeat(32);
    Deno.writeTextFileSync(`${folder}/${damaged}.json`, "{");
    const made = await run("ticket", "--address", "10.0.0.9");
    assert.equal(made.code, 0, made.err);
    const listed = await run("list");
    assert.ok(listed.out.includes(parseWitnessTicket(made.out)?.id ?? "none"), listed.err);
    assert.ok(listed.err.includes(`pentad witness remove ${damaged}`), listed.err);
    assert.equal((await run("remove", damaged)).code, 0);
    assert.equal((await run("list")).err.includes(damaged), false);
  });
});

Deno.test("witness serve refuses a directory in use by another server, and reports why it cannot listen", async () => {
  await withFolder(async (folder) => {
    using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const { port } = taken.addr as Deno.NetAddr;
    const args = ["witness", "serve", "--state", folder, "--listen", `127.0.0.1:${port}`];
    const busy = await cli(args);
    assert.equal(busy.code, EXIT.failed, busy.err);
    assert.ok(busy.err.includes("witness.no-server"), busy.err);
    using lock = Deno.openSync(`${folder}/server.lock`, { write: true });
    lock.lockSync(true);
    assert.match((await cli(args)).err, /another witness server is using/);
  });
});

Deno.test("witness install installs the program and the unit, and refuses a member", async () => {
  await withFolder(async (folder) => {
    const said = JSON.stringify({ schema: "pentad.version/1", version: "1.0.0", formats: FORMATS });
    const file = `${folder}/pentad`;
    Deno.writeTextFileSync(file, `#!/bin/sh\necho '${said}'\n`, { mode: 0o755 });
    const root = `${folder}/root`;
    Deno.mkdirSync(root);
    const run = (...words: string[]) =>
      cli(["witness", "install", "--root", root, ...words], { file });
    assert.equal((await run("--dry-run")).code, 10);
    const done = await run("--listen", "7001");
    assert.equal(done.code, 0, done.err);
    const unit = `${root}/etc/systemd/system/pentad-witness.service`;
    assert.match(
      Deno.readTextFileSync(unit),
      /^ExecStart=\/usr\/local\/bin\/pentad witness serve$/m,
    );
    assert.equal(Deno.readLinkSync(`${root}/usr/local/bin/pentad`), "/opt/pentad/1.0.0/pentad");
    const settings = `${root}/etc/pentad/witness.json`;
    assert.equal(witnessSettings({}, settings).listen, "[::]:7001");
    assert.equal((await run("--dry-run")).code, 0);
    assert.equal((await run("--listen", "7002")).code, 0);
    assert.equal(witnessSettings({}, settings).listen, "[::]:7002");
    const edited = '{ "listen": "7003" }';
    Deno.writeTextFileSync(settings, edited);
    assert.match((await run("--listen", "7002")).err, /--listen has no effect: .* has been edited/);
    assert.equal(Deno.readTextFileSync(settings), edited);

    // The newer program installs itself.
    const next = `${folder}/next`;
    const script =
      `#!/bin/sh\n[ "$1" = version ] && echo '${said}' || echo "$@" > ${folder}/asked\n`;
    Deno.writeTextFileSync(next, script, { mode: 0o755 });
    const upgraded = await cli(["upgrade", next, "--root", root], { file });
    assert.equal(upgraded.code, 0, upgraded.err);
    const asked = Deno.readTextFileSync(`${folder}/asked`);
    assert.equal(asked, `witness install --quiet --root ${root}\n`);

    const gone = await cli(["uninstall", "--root", root, "--purge"], { file });
    assert.equal(gone.code, 0, gone.err);
    assert.throws(() => Deno.statSync(unit), Deno.errors.NotFound);
    assert.throws(() => Deno.statSync(settings), Deno.errors.NotFound);

    Deno.mkdirSync(`${root}/var/lib/pentad`, { recursive: true });
    Deno.writeTextFileSync(`${root}/var/lib/pentad/node.json`, "{}");
    const refused = await run();
    assert.equal(refused.code, EXIT.unsafe, refused.err);
    assert.ok(refused.err.includes("witness.on-member"));
  });
});

Deno.test("a witness server counts as running once it listens, whatever an earlier one announced", async () => {
  await withFolder(async (folder) => {
    assert.equal(await isServing(`${folder}/none`, 0), false);
    const files = new VolumeFiles(folder);
    const lock = files.lockServer() ?? assert.fail();
    files.announce(lock, "[::]:5407");
    lock.close();
    assert.equal(await isServing(folder, 0), false);
    const ending = new AbortController();
    const args = ["witness", "serve", "--listen", "127.0.0.1:0", "--state", folder];
    const served = cli(args, { signal: ending.signal });
    assert.equal(await isServing(folder, 60_000), true);
    assert.match(files.serverAddress() ?? "", /^127\.0\.0\.1:[1-9]/);
    ending.abort();
    assert.equal((await served).code, 0);
    const next = files.lockServer() ?? assert.fail();
    files.announce(next, "");
    assert.equal(await isServing(folder, 0), false);
    next.close();
  });
});

Deno.test("witness server settings: options override the file, which overrides the defaults", async () => {
  await withFolder((folder) => {
    const path = `${folder}/witness.json`;
    const usual = { listen: "[::]:5407", state: "/var/lib/pentad-witness" };
    assert.deepEqual(witnessSettings({}, path), usual);
    Deno.writeTextFileSync(path, '{\n  // for the firewall\n  "listen": "10.0.0.9:99",\n}\n');
    assert.deepEqual(witnessSettings({}, path), { ...usual, listen: "10.0.0.9:99" });
    assert.equal(witnessSettings({ listen: "88" }, path).listen, "[::]:88");
    Deno.writeTextFileSync(path, '{\n  "port": 99\n}\n');
    assert.throws(() => witnessSettings({}, path), /line 2: unknown key "port"/);
    for (const wrong of ["", "a b", "host", "70000", "1.2.3:4"]) {
      assert.equal(listenAddressOf(wrong), null, wrong);
    }
    return Promise.resolve();
  });
});

Deno.test("witness serve takes the fast startup path only with known options", () => {
  assert.deepEqual(plainOptions([]), {});
  assert.deepEqual(plainOptions(["--listen", "1", "--state", "/s"]), { listen: "1", state: "/s" });
  for (const words of [["--help"], ["--listen"], ["--state", "--help"], ["x"], ["--json", "1"]]) {
    assert.equal(plainOptions(words), null);
  }
});
