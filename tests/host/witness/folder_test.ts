/** A witness in a directory that the nodes share. @module */
import assert from "node:assert/strict";
import { DiskProcessPort } from "../../../mod/host/linux/disk/port.ts";
import type { Disk, DiskFailure } from "../../../mod/host/ports.ts";
import { tryHome } from "../../../mod/host/witness/try_home.ts";
import { VOLUME_BYTES } from "../../../mod/host/witness/volume.ts";
import { Hand } from "../../contract/disk_hand.ts";
import { diskSuite, type DiskWorld } from "../../contract/disk_suite.ts";

const MAIN = new URL("../disk_worker_main.ts", import.meta.url).pathname;
const SELF = [Deno.execPath(), "run", "-A", "--no-lock", MAIN];

/** Each open disk has its own process, as on two nodes. */
function folderWorld(): DiskWorld {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-folder-" });
  const port = new DiskProcessPort({ selfCommand: SELF });
  let count = 0;
  return {
    sizeBytes: VOLUME_BYTES,
    port: () => port,
    makeDisk: () => `${folder}/pentad-${String(count++).padStart(32, "0")}`,
    settle: (answer) => answer,
    async close() {
      await port.close();
      await Deno.remove(folder, { recursive: true });
    },
  };
}

diskSuite("a witness in a folder", folderWorld);

const NAME = `pentad-${"c1".repeat(16)}`;
const KEY = "00000000000000a1";

/** Runs a test with a temporary parent directory for the witness. */
async function around(body: (folder: string) => void | Promise<void>): Promise<void> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-folder-" });
  try {
    await body(folder);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

function run(program: string, ...args: string[]): void {
  const { success, stderr } = new Deno.Command(program, { args }).outputSync();
  assert.ok(success, new TextDecoder().decode(stderr));
}

Deno.test("a directory restored from an older copy is refused by the next process too", () =>
  around(async (folder) => {
    const path = `${folder}/${NAME}`;
    const port = new DiskProcessPort({ selfCommand: SELF, memory: `${folder}/state` });
    const open = () => new Promise<Disk | DiskFailure>((done) => port.open(path, done));
    const disk = await open();
    assert.ok(!("failure" in disk), JSON.stringify(disk));
    assert.equal(disk.idleMs, 10_000);
    const hand = new Hand((answer) => answer, disk);
    assert.equal(await hand.register(KEY), "ok");
    run("cp", "-a", path, `${folder}/copy`);
    assert.equal(await hand.write(20, 1), "ok");
    disk.close();
    Deno.removeSync(path, { recursive: true });
    Deno.renameSync(`${folder}/copy`, path);
    const again = await open();
    assert.ok("failure" in again && /an older copy/.test(again.detail));
    Deno.removeSync(path, { recursive: true });
    const empty = await open();
    assert.ok("failure" in empty && /is empty/.test(empty.detail));
    await port.close();
  }));

Deno.test("tryHome() creates a witness directory, and refuses any other directory", () =>
  around(async (folder) => {
    const port = new DiskProcessPort({ selfCommand: SELF });
    const trial = await tryHome({ kind: "folder", path: `${folder}/${NAME}` }, port);
    assert.ok("changeMs" in trial, JSON.stringify(trial));
    assert.ok(Deno.statSync(`${folder}/${NAME}/revision-1`).isFile);
    const other = await tryHome({ kind: "folder", path: folder }, port);
    assert.equal("failure" in other && other.failure, "unsupported");
    await port.close();
  }));
