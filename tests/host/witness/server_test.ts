/** A witness server and its clients, over real connections. @module */
import assert from "node:assert/strict";
import { parseAddress } from "../../../mod/base/address.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { decode, encode } from "../../../mod/base/codec/schema.ts";
import { homeName, type ServerHome } from "../../../mod/base/cluster/witness_home.ts";
import { DISK_ASK } from "../../../mod/host/linux/disk/worker_messages.ts";
import type { DiskFailure } from "../../../mod/host/ports.ts";
import { claimVolume } from "../../../mod/host/witness/serve/claim.ts";
import { ServedVolume } from "../../../mod/host/witness/serve/served_volume.ts";
import { makeTicket } from "../../../mod/host/witness/serve/tickets.ts";
import { VolumeFiles } from "../../../mod/host/witness/serve/volume_files.ts";
import { claimTicket } from "../../../mod/host/witness/server_claim.ts";
import { dialServer } from "../../../mod/host/witness/server_dial.ts";
import { witnessServerPort } from "../../../mod/host/witness/server_port.ts";
import { parseWitnessTicket, printWitnessTicket } from "../../../mod/host/witness/server_ticket.ts";
import { SERVER_ANSWER } from "../../../mod/host/witness/server_wire.ts";
import { VOLUME_BYTES } from "../../../mod/host/witness/volume.ts";
import { pentad } from "../../support/pentad_command.ts";
import { BLOCK, type Hand } from "../../contract/disk_hand.ts";
import { diskSuite, type DiskWorld } from "../../contract/disk_suite.ts";
import { CLUSTER, ELSEWHERE, memory, NEXUS, openHome, ServerWorld } from "./server_world.ts";

const KEY = "00000000000000a1";
const OTHER_KEY = "00000000000000b2";

async function world(): Promise<DiskWorld> {
  const server = new ServerWorld();
  const home = await server.home();
  const port = (nexus: string) =>
    witnessServerPort({ home, nexus, self: CLUSTER.self, memory: memory() });
  const ports = [port(NEXUS[0]), port(NEXUS[1])] as const;
  return {
    port: (host) => ports[host],
    makeDisk: () => homeName(home),
    sizeBytes: VOLUME_BYTES,
    settle: (answer) => answer,
    close: () => server.close(),
  };
}

diskSuite("witnessServerPort()", world);

/** Returns the disk, or fails the test. */
function opened(result: Hand | DiskFailure): Hand {
  assert.ok("disk" in result, JSON.stringify(result));
  return result;
}

function detailOf(result: Hand | DiskFailure, failure = "io"): string {
  assert.ok("failure" in result, "it must not open");
  assert.equal(result.failure, failure);
  return result.detail;
}

async function inWorld(body: (world: ServerWorld) => Promise<void>): Promise<void> {
  const world = new ServerWorld();
  try {
    await body(world);
  } finally {
    await world.close();
  }
}

Deno.test("a ticket binds one cluster, and is invalid afterwards", async () => {
  await inWorld(async (world) => {
    const ticket = world.ticket();
    const home = await claimTicket(ticket, CLUSTER);
    const again = claimTicket(ticket, { ...CLUSTER, id: "d2".repeat(16) });
    await assert.rejects(again, (error) => {
      return error instanceof ProblemError && error.problem.code === "witness.used-ticket";
    });
    const { id, secret } = parseWitnessTicket(ticket) ?? assert.fail();
    assert.notEqual(home.secret, secret);
    assert.match(detailOf(await openHome({ ...home, id, secret })), /has already been used/);
    opened(await openHome(home)).disk.close();
    const { claim } = world.files.record(id) ?? assert.fail();
    assert.deepEqual([claim?.cluster, claim?.name, claim?.node], [CLUSTER.id, "paris", "anna"]);
  });
});

Deno.test("a claim whose reply was lost succeeds on retry, but no other claim does", () => {
  const files = new VolumeFiles(Deno.makeTempDirSync({ prefix: "pentad-witness-" }));
  try {
    const at = new Date("2026-01-01T10:00:00Z");
    const claim = (id: string, secret: string, minute: number) =>
      claimVolume(files, id, {
        ...{ kind: "claim", cluster: CLUSTER.id, name: "paris", node: "anna", address: "::1" },
        ...{ secret, at: new Date(at.getTime() + minute * 60_000) },
      });
    const { id } = makeTicket(files, { addresses: ["h:1"], minutes: 30, at });
    assert.equal(claim(id, "ab".repeat(32), 29).kind, "claimed");
    assert.equal(claim(id, "ab".repeat(32), 31).kind, "claimed");
    const other = claim(id, "cd".repeat(32), 29);
    assert.equal(other.kind === "refused" && other.why, "used");
    const late = makeTicket(files, { addresses: ["h:1"], minutes: 30, at }).id;
    const refused = claim(late, "ab".repeat(32), 31);
    assert.equal(refused.kind === "refused" && refused.why, "expired");
    assert.equal(files.record(late)?.claim, null);
    // A day later, the unclaimed ticket is deleted; the volume that belongs to a cluster stays.
    const next = new Date(at.getTime() + 25 * 3600 * 1000);
    const fresh = makeTicket(files, { addresses: ["h:1"], minutes: 30, at: next }).id;
    assert.deepEqual(files.ids(), [id, fresh].sort());
  } finally {
    Deno.removeSync(files.folder, { recursive: true });
  }
});

Deno.test("a symlink that the server's user put in place of a lock is not opened or chowned", () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-witness-" });
  try {
    const files = new VolumeFiles(`${folder}/state`);
    Deno.mkdirSync(files.folder);
    Deno.writeTextFileSync(`${folder}/other`, "");
    for (const name of ["lock", "server.lock"]) {
      Deno.symlinkSync(`${folder}/other`, `${files.folder}/${name}`);
    }
    const isRoot = Deno.uid() === 0;
    if (isRoot) Deno.chownSync(files.folder, 4321, 4321);
    assert.throws(() => files.forget("ab".repeat(16)), /lock" is not a regular file/);
    assert.throws(() => files.serverAddress(), /server.lock" is not a regular file/);
    assert.equal(Deno.statSync(`${folder}/other`).uid, Deno.uid());
    for (const name of ["lock", "server.lock"]) Deno.removeSync(`${files.folder}/${name}`);
    const { id } = makeTicket(files, { addresses: ["h:1"], minutes: 30, at: new Date() });
    for (const name of ["lock", `${id}.json`]) {
      const { uid } = Deno.statSync(`${files.folder}/${name}`);
      assert.equal(uid, isRoot ? 4321 : Deno.uid(), "the server can use what root creates");
    }
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

Deno.test("silent or garbage connections do not lock nodes out", async () => {
  await inWorld(async (world) => {
    const home = await world.home();
    const { hostname, port } = parseAddress(world.server.address) ?? assert.fail();
    const strangers = await Promise.all(
      Array.from({ length: 300 }, () => Deno.connect({ hostname, port })),
    );
    const hand = opened(await openHome(home));
    assert.equal(await hand.write(1, 7), "ok");
    // This is more than the server accepts, so it has closed the first one.
    assert.equal(await strangers[0]?.read(new Uint8Array(1)), null);
    for (const [at, stranger] of strangers.entries()) {
      if (at < 200) stranger.close();
    }
    const last = strangers.slice(200);
    const nonsense = new TextEncoder().encode("GET / HTTP/1.1\r\nHost: witness\r\n\r\n");
    await Promise.all(last.map(async (stranger) => {
      await stranger.write(nonsense).catch(() => {});
      assert.equal(await stranger.read(new Uint8Array(9)).catch(() => null), null);
      stranger.close();
    }));
    assert.deepEqual(await hand.read(1), new Uint8Array(BLOCK).fill(7));
    assert.deepEqual(world.lines.filter((line) => line.includes("failed")), []);
    hand.disk.close();
  });
});

Deno.test("a node keeps its disk and its registration across a server restart", async () => {
  await inWorld(async (world) => {
    const hand = opened(await openHome(await world.home()));
    assert.equal(await hand.register(KEY), "ok");
    assert.equal(await hand.write(17, 5), "ok");
    await world.restart();
    assert.equal(await drained(hand), null);
    assert.deepEqual(await hand.keys(), [KEY]);
    // When the server shuts down cleanly, it writes out the data that was only in memory.
    assert.deepEqual(await hand.read(17), new Uint8Array(BLOCK).fill(5));
    hand.disk.close();
  });
});

Deno.test("if a nexus has two connections, only the newer one is served", async () => {
  await inWorld(async (world) => {
    const home = await world.home();
    const dial = (number: number) =>
      dialServer({
        ...{ ...home, self: CLUSTER.self, signal: new AbortController().signal },
        greeting: { kind: "open", nexus: NEXUS[0], number, seen: 0, acceptCopy: "no" },
      });
    const served = async (number: number) => {
      const made = await dial(number);
      assert.ok("stream" in made, JSON.stringify(made));
      return made;
    };
    const older = await served(4);
    const newer = await served(5);
    const write = encode(DISK_ASK, {
      tag: 1,
      call: { kind: "write", offset: 0, bytes: new Uint8Array(BLOCK).fill(9) },
    });
    await older.stream.send(write).catch(() => {});
    assert.equal(await older.stream.receive(), null);
    const late = await served(3);
    assert.equal(late.welcome.kind === "refused" && late.welcome.why, "overtaken");
    await newer.stream.send(encode(DISK_ASK, {
      tag: 2,
      call: { kind: "read", offset: 0, length: BLOCK },
    }));
    const answer = decode(SERVER_ANSWER, await newer.stream.receive() ?? new Uint8Array());
    const result = answer?.answer.result;
    assert.deepEqual(result?.kind === "bytes" && result.bytes, new Uint8Array(BLOCK));
    for (const { stream } of [older, newer, late]) stream.close();
  });
});

Deno.test("a witness restored from an older copy is distrusted until a node accepts it", async () => {
  await inWorld(async (world) => {
    const home = await world.home();
    const anna = memory();
    const bert = memory();
    const first = opened(await openHome(home, { seen: anna }));
    const second = opened(await openHome(home, { seen: bert, nexus: NEXUS[1] }));
    assert.equal(await second.register(KEY), "ok");
    const path = `${world.files.folder}/${home.id}.volume`;
    const copy = Deno.readFileSync(path);
    assert.equal(await first.register(OTHER_KEY), "ok");
    assert.equal(await first.preempt(OTHER_KEY, KEY), "ok");
    first.disk.close();
    second.disk.close();
    await world.restart(() => Deno.writeFileSync(path, copy));

    // Bert was ejected, and has seen nothing newer; the server learns of the old copy from Anna.
    assert.match(
      detailOf(await openHome(home, { seen: anna }), "differs"),
      /went back from revision 3 to 1/,
    );
    const ejected = await openHome(home, { seen: bert, nexus: NEXUS[1] });
    assert.match(detailOf(ejected, "differs"), /went back from revision 3 to 1/);
    await world.restart();
    assert.match(
      detailOf(await openHome(home, { seen: memory() }), "differs"),
      /restored from a copy/,
    );

    opened(await openHome(home, { seen: anna, accepts: true })).disk.close();
    assert.ok(anna.revision > 3);
    opened(await openHome(home, { seen: bert, nexus: NEXUS[1] })).disk.close();
  });
});

Deno.test("a node reports why it has no witness", async () => {
  await inWorld(async (world) => {
    const home = await world.home();
    const self = detailOf(await openHome(home, { self: ELSEWHERE }));
    assert.match(self, /is the local host/);
    const wrong = { ...home, secret: "00".repeat(32) };
    assert.match(
      detailOf(await openHome(wrong)),
      /does not know this volume, or has a different secret/,
    );
    const hand = opened(await openHome(home));
    world.files.change(home.id, () => null);
    assert.match((await drained(hand))?.detail ?? "", /the volume may have been removed/);
    hand.disk.close();
    await world.server.close();
    assert.match(detailOf(await openHome(home)), /no witness server is running there/);
    const nowhere = { ...home, address: "nowhere.invalid:5407" };
    assert.match(detailOf(await openHome(nowhere)), /nowhere.invalid:5407 cannot be reached/);
  });
});

Deno.test("slot writes stay in memory, except for the first of each incarnation", async () => {
  await inWorld(async (world) => {
    const home = await world.home();
    const hand = opened(await openHome(home));
    const onDisk = () => world.files.volume(home.id)?.blocks.get(17)?.[0];
    assert.equal(await hand.write(17, 1), "ok");
    assert.equal(onDisk(), 1);
    assert.equal(await hand.write(17, 2), "ok");
    assert.equal(onDisk(), 1);
    // A change that must be durable also writes the slots to disk.
    assert.equal(await hand.register(KEY), "ok");
    assert.equal(onDisk(), 2);
    hand.disk.close();
  });
});

Deno.test("slots are flushed periodically, so that every node can detect an old copy", async () => {
  const files = new VolumeFiles(Deno.makeTempDirSync({ prefix: "pentad-witness-" }));
  try {
    const { id } = makeTicket(files, { addresses: ["h:1"], minutes: 30, at: new Date() });
    const volume = new ServedVolume(files, id);
    const ask = { kind: "open", nexus: NEXUS[0], number: 1, seen: 0, acceptCopy: "no" } as const;
    const { session } = await volume.open(ask, () => {});
    assert.ok(session !== null);
    const beat = async (byte: number) => {
      const bytes = new Uint8Array(BLOCK).fill(byte);
      return (await volume.perform(session, { kind: "write", offset: 17 * BLOCK, bytes }))
        ?.revision;
    };
    const [first, second] = [await beat(1), await beat(2)];
    assert.equal(second, first);
    await volume.tend(performance.now());
    assert.equal(files.volume(id)?.blocks.get(17)?.[0], 1);
    await volume.tend(performance.now() + 3_600_000);
    assert.equal(files.volume(id)?.blocks.get(17)?.[0], 2);
    assert.ok(Number(await beat(3)) > Number(first));
  } finally {
    Deno.removeSync(files.folder, { recursive: true });
  }
});

Deno.test("a killed server retains every write that it acknowledged", async () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-witness-" });
  const files = new VolumeFiles(folder);
  const { ticket, id } = makeTicket(files, { addresses: ["h:1"], minutes: 30, at: new Date() });
  let home: ServerHome | null = null;
  let known = 0;
  try {
    for (const goal of [3, 9, 20]) {
      const server = await startServer(folder);
      const { secret } = parseWitnessTicket(ticket) ?? assert.fail();
      const there = printWitnessTicket({ id, secret, addresses: [server.address] });
      home = { ...home ?? await claimTicket(there, CLUSTER), address: server.address };
      const hand = opened(await openHome(home));
      const found = await hand.read(1);
      assert.ok(found instanceof Uint8Array);
      // The write that was pending may have taken effect.
      assert.ok(found[0] === known || found[0] === known + 1, `${found[0]} after ${known}`);
      known = found[0] ?? 0;
      let killed = false;
      while (await hand.write(1, known + 1) === "ok") {
        known += 1;
        if (known < goal || killed) continue;
        killed = true;
        server.child.kill("SIGKILL");
      }
      await server.child.status;
      hand.disk.close();
    }
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

/** Starts `pentad witness serve` in a separate process. */
async function startServer(folder: string) {
  const [program, ...words] = pentad();
  const child = new Deno.Command(program, {
    args: [...words, "witness", "serve", "--state", folder, "--listen", "127.0.0.1:0"],
    ...{ stdin: "null", stdout: "null", stderr: "piped" },
  }).spawn();
  let said = "";
  for await (const text of child.stderr.pipeThrough(new TextDecoderStream())) {
    said += text;
    if (said.includes("\n")) break;
  }
  const address = / on (\S+)\n/.exec(said)?.[1] ?? assert.fail(said);
  return { child, address };
}

function drained({ disk }: Hand): Promise<DiskFailure | null> {
  return new Promise((resolve) => disk.drain?.(resolve));
}
