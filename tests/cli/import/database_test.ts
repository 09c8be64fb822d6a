/** Proxmox VE's `config.db`: intact, with its log, truncated, damaged, or from another program. */
import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { cli, done, json } from "../world.ts";

const COLUMNS = "inode INTEGER PRIMARY KEY NOT NULL, parent INTEGER NOT NULL, " +
  "version INTEGER NOT NULL, writer INTEGER NOT NULL, mtime INTEGER NOT NULL, type INTEGER NOT NULL, " +
  "name TEXT NOT NULL, data BLOB";

/**
 * Creates a database with one machine; `body` gets its path while it is open, and may write to it.
 */
async function withDatabase(
  body: (path: string, database: DatabaseSync) => Promise<void>,
): Promise<void> {
  const folder = Deno.makeTempDirSync();
  const path = `${folder}/config.db`;
  const database = new DatabaseSync(path);
  try {
    database.exec(`PRAGMA journal_mode=WAL; CREATE TABLE tree (${COLUMNS})`);
    const add = database.prepare("INSERT INTO tree VALUES (?, ?, ?, 1, 0, ?, ?, ?)");
    const bytes = (text: string) => new TextEncoder().encode(text);
    add.run(0, 0, 9, 8, "__version__", null);
    add.run(2, 0, 2, 4, "ha", null);
    add.run(3, 2, 3, 8, "resources.cfg", bytes("vm: 100\n\tstate started\n"));
    add.run(4, 0, 4, 4, "nodes", null);
    add.run(5, 4, 5, 4, "pve1", null);
    add.run(6, 5, 6, 4, "qemu-server", null);
    add.run(7, 6, 7, 8, "100.conf", bytes(`memory: 1024\ndescription: ${"x".repeat(60_000)}\n`));
    add.run(8, 0, 8, 4, "priv", null);
    add.run(9, 8, 9, 8, "authkey.key", bytes("secret"));
    await body(path, database);
  } finally {
    if (database.isOpen) database.close();
    Deno.removeSync(folder, { recursive: true });
  }
}

async function refused(path: string, why: RegExp): Promise<void> {
  const { code, err } = await cli(["import", path], { files: { [path]: Deno.readFileSync(path) } });
  assert.equal(code, 2);
  assert.ok(err.includes("import.unreadable"), err);
  assert.match(err, why);
}

Deno.test("config.db can be read while Proxmox VE writes to it, and from a copy", async () => {
  await withDatabase(async (path, database) => {
    const read = async () =>
      json(await cli(["import", path, "--json"], { files: { [path]: Deno.readFileSync(path) } }));
    const live = await read();
    assert.deepEqual(live.resources, [{
      id: "vm:100",
      node: "pve1",
      properties: { state: "started" },
    }]);
    assert.ok(!JSON.stringify(live).includes("secret"));
    assert.equal(Deno.readFileSync(`${path}-wal`).length > 0, true);
    database.close();
    const { parts: [first] } = await read() as unknown as { parts: { found: string }[] };
    assert.equal(first?.found, "there is no config.db-wal");
  });
});

Deno.test("an incomplete or damaged copy of config.db is refused with the reason", async () => {
  await withDatabase(async (path, database) => {
    database.exec("UPDATE tree SET version = 12 WHERE inode = 7");
    await refused(path, /"100.conf" is newer than the database/);
    database.exec("UPDATE tree SET version = 7 WHERE inode = 7; DELETE FROM tree WHERE inode = 5");
    await refused(path, /the directory of "qemu-server" is missing/);
    database.close();
    const whole = Deno.readFileSync(path);
    Deno.writeFileSync(path, whole.subarray(0, whole.length - 8192));
    await refused(path, /the copy is incomplete: \d+ of \d+ bytes/);
    Deno.writeFileSync(path, whole.map((byte, at) => at > 4096 && at < 8000 ? 0x5a : byte));
    await refused(path, /damaged|SQLite: /);
    Deno.removeSync(path);
    const other = new DatabaseSync(path);
    other.exec("CREATE TABLE bookmarks (name TEXT)");
    other.close();
    await refused(path, /not a Proxmox VE one/);
  });
});

Deno.test("pentad import recognizes a directory, a file and standard input", async () => {
  const folder = Deno.makeTempDirSync();
  try {
    Deno.mkdirSync(`${folder}/pve/ha`, { recursive: true });
    Deno.mkdirSync(`${folder}/pve/nodes/pve1/qemu-server`, { recursive: true });
    Deno.mkdirSync(`${folder}/pve/qemu-server`);
    Deno.writeTextFileSync(`${folder}/pve/ha/resources.cfg`, "vm: 100\n");
    Deno.writeTextFileSync(`${folder}/pve/nodes/pve1/qemu-server/100.conf`, "memory: 512\n");
    // A copy that follows links has this file twice.
    Deno.writeTextFileSync(`${folder}/pve/qemu-server/100.conf`, "memory: 512\n");
    const { out, err } = done(await cli(["import", `${folder}/pve`]));
    assert.match(out, /ha\/resources.cfg:1\tvm: 100\twritten\tvm:100\n/);
    assert.match(err, /^Proxmox VE: 2 written, 0 built in, 0 by hand, 0 none/);
    const input = "totem {\n version: 2\n}\n";
    assert.match(done(await cli(["import", "-"], { input })).err, /^corosync: /);
    const unknown = await cli(["import", "-"], { input: "primitive ip ocf:heartbeat:IPaddr2\n" });
    assert.ok(unknown.err.includes("import.unknown-format"), unknown.err);
    assert.match((await cli(["import", folder])).err, /contains no known file/);
    assert.match((await cli(["import", `${folder}/none`])).err, /does not exist/);
    const file = json(await cli(["import", `${folder}/pve`, "--simulation", "--json"]));
    assert.deepEqual(file.nodes, [{ name: "pve1" }]);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});
