/** A witness on another machine, as opened by a node's storage core. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { nodeId } from "../../../mod/base/id.ts";
import { homeName, printHome, WITNESS_FILE } from "../../../mod/base/cluster/witness_home.ts";
import { WitnessPlaces } from "../../../mod/daemon/disks/witness_places.ts";
import type { Disk, DiskFailure } from "../../../mod/host/ports.ts";
import { ServerWorld } from "../../host/witness/server_world.ts";

Deno.test("a witness that was rolled back to an older copy is reinitialized only while it has no vote", async () => {
  const server = new ServerWorld();
  const memory = Deno.makeTempDirSync({ prefix: "pentad-memory-" });
  const places = new WitnessPlaces({ open: () => assert.fail("it is no disk") }, memory);
  try {
    const home = await server.home();
    const data = encodeText(printHome(home));
    const change = {
      path: WITNESS_FILE,
      kind: "file",
      version: 1,
      data,
      writer: nodeId(1),
    } as const;
    const fact = { fact: "config.applied", index: 1, whole: false, changes: [change] } as const;
    assert.equal(places.onFact(fact, assert.fail), homeName(home));
    const open = (acceptsRollback: boolean) =>
      new Promise<Disk | DiskFailure>((done) =>
        places.open(homeName(home), done, { acceptsRollback })
      );
    const must = async (acceptsRollback: boolean) => {
      const disk = await open(acceptsRollback);
      assert.ok(!("failure" in disk), JSON.stringify(disk));
      return disk;
    };
    const disk = await must(false);
    const register = (key: string) => new Promise((done) => disk.register(key, done));
    assert.equal(await register("00000000000000a1"), null);
    const path = `${server.files.folder}/${home.id}.volume`;
    const copy = Deno.readFileSync(path);
    assert.equal(await register("00000000000000a2"), null);
    disk.close();
    await server.restart(() => Deno.writeFileSync(path, copy));
    const refused = await open(false);
    assert.match("failure" in refused ? refused.detail : "", /restored from a copy/);
    (await must(true)).close();
    (await must(false)).close();
  } finally {
    places.close();
    await server.close();
    Deno.removeSync(memory, { recursive: true });
  }
});

Deno.test("a witness that finishes opening after the cluster has replaced it is closed", () => {
  const memory = Deno.makeTempDirSync({ prefix: "pentad-memory-" });
  const opens: ((result: Disk | DiskFailure) => void)[] = [];
  const places = new WitnessPlaces({ open: (_path, done) => opens.push(done) }, memory);
  const settle = (path: string) => {
    const data = encodeText(printHome({ kind: "folder", path }));
    const file = { path: WITNESS_FILE, kind: "file", version: 1, writer: nodeId(1) } as const;
    const changes = [{ ...file, data }];
    places.onFact({ fact: "config.applied", index: 1, whole: false, changes }, assert.fail);
  };
  try {
    settle("/mnt/old");
    const results: (Disk | DiskFailure)[] = [];
    places.open("/mnt/old", (result) => results.push(result));
    settle("/mnt/new");
    let closed = 0;
    opens[0]?.({ close: () => closed++ } as unknown as Disk);
    assert.equal(closed, 1);
    assert.ok(results[0] !== undefined && "failure" in results[0]);
  } finally {
    Deno.removeSync(memory, { recursive: true });
  }
});
