/** A witness in an S3 bucket. @module */
import assert from "node:assert/strict";
import {
  type BucketHome,
  homeName,
  parseHome,
  printHome,
} from "../../../mod/base/cluster/witness_home.ts";
import type { Disk, DiskFailure, DiskPort } from "../../../mod/host/ports.ts";
import { type BucketParts, bucketPort } from "../../../mod/host/witness/bucket.ts";
import { judge } from "../../../mod/host/witness/bucket_object.ts";
import { tryHome } from "../../../mod/host/witness/try_home.ts";
import { VOLUME_BYTES } from "../../../mod/host/witness/volume.ts";
import { answer, Hand } from "../../contract/disk_hand.ts";
import { diskSuite, type DiskWorld } from "../../contract/disk_suite.ts";
import { S3Server } from "./s3_server.ts";
import { SlowStore } from "./server_world.ts";

const KEY = "00000000000000a1";
const NO_DISKS: DiskPort = {
  open: (_path, done) => done({ failure: "absent", detail: "Nobody asks for a disk" }),
};
/** Timeouts and closed connections may outlast the test that caused them. */
const LOOSE = { sanitizeOps: false, sanitizeResources: false };

async function bucketWorld(): Promise<DiskWorld> {
  const server = await S3Server.start();
  // Two hosts, each with its own port, that use the same object.
  const ports = ["a", "b"].map((digit) =>
    bucketPort({ home: server.home, nexus: digit.repeat(16) })
  );
  return {
    sizeBytes: VOLUME_BYTES,
    port: (host) => ports[host] ?? NO_DISKS,
    makeDisk: () => homeName(server.home),
    settle: (reply) => reply,
    close: () => server.close(),
  };
}

diskSuite("a witness in a bucket", bucketWorld, LOOSE);

function test(what: string, body: (server: S3Server) => Promise<void>): void {
  Deno.test({
    ...LOOSE,
    name: `a witness in a bucket ${what}`,
    async fn() {
      const server = await S3Server.start();
      try {
        await body(server);
      } finally {
        await server.close();
      }
    },
  });
}

async function open(
  home: BucketHome,
  more: Partial<BucketParts> = {},
): Promise<Hand | DiskFailure> {
  const port = bucketPort({ home, nexus: "a".repeat(16), ...more });
  const opened = await answer<Disk | DiskFailure>(
    (reply) => reply,
    (done) => port.open(homeName(home), done),
  );
  return "failure" in opened ? opened : new Hand((reply) => reply, opened);
}

async function opened(home: BucketHome, more: Partial<BucketParts> = {}): Promise<Hand> {
  const hand = await open(home, more);
  assert.ok(hand instanceof Hand, JSON.stringify(hand));
  return hand;
}

test("finds its own change after the reply was lost", async (server) => {
  const hand = await opened(server.home);
  const { generation } = await hand.state();
  server.faults.push({ method: "PUT", fault: "lost" });
  assert.equal(await hand.register(KEY), "ok");
  // A second REGISTER would increase the generation again. (fetch() itself retries a request whose
  // connection broke, and then gets a conflict with its own change.)
  assert.equal((await hand.state()).generation, generation + 1);
});

test("retries when the server throttles requests", async (server) => {
  const hand = await opened(server.home);
  server.faults.push(
    { method: "PUT", fault: { status: 503, code: "SlowDown" } },
    { method: "GET", fault: { status: 429, code: "TooManyRequests" } },
    { method: "PUT", fault: { status: 409, code: "ConditionalRequestConflict" } },
    { method: "PUT", fault: { status: 500, code: "InternalError" } },
  );
  assert.equal(await hand.register(KEY), "ok");
  assert.deepEqual(await hand.keys(), [KEY]);
});

test("times out when the server does not respond", async (server) => {
  server.faults.push({ method: "GET", fault: "held" });
  const late = await open(server.home, { callMs: 1 });
  assert.equal("failure" in late && late.failure, "hung");
});

test("is not changed by requests sent before a drain", async (server) => {
  const gone = await opened(server.home);
  const other = await opened(server.home, { nexus: "b".repeat(16) });
  server.faults.push({ method: "PUT", fault: "held" });
  const registered = gone.register(KEY);
  await server.holds(1);
  gone.disk.close();
  assert.equal(await registered, "io");
  const drained = await answer<DiskFailure | null>((reply) => reply, (done) => {
    assert.ok(other.disk.drain !== undefined);
    other.disk.drain(done);
  });
  assert.equal(drained, null);
  server.release();
  assert.deepEqual(await other.keys(), []);
});

test("is refused after being restored from an older copy", async (server) => {
  const seen = { revision: 0 };
  const memory = {
    load: () => seen.revision,
    save: (revision: number) => void (seen.revision = revision),
  };
  const hand = await opened(server.home, { memory });
  await hand.register(KEY);
  const copy = new Map(server.objects);
  // Even if only a slot was written since the copy: a reservation made since then would be missing
  // as well.
  assert.equal(await hand.write(20, 1), "ok");
  for (const [name, object] of copy) server.objects.set(name, object);
  assert.equal(await hand.write(1, 1), "differs");
  const again = await open(server.home, { memory });
  assert.ok(!(again instanceof Hand) && again.detail.includes("an older copy"));
  server.objects.clear();
  const empty = await open(server.home, { memory });
  assert.ok(!(empty instanceof Hand) && empty.detail.includes("is empty"));
});

test("waits for the state disk only if a tie-break depends on the change", async (server) => {
  const memory = new SlowStore();
  const hand = await opened(server.home, { memory, callMs: 120_000 });
  assert.equal(await hand.register(KEY), "ok");
  void memory.hang();
  assert.equal(await hand.write(20, 1), "ok");
  memory.resume();
  const saving = memory.hang();
  const outcomes: string[] = [];
  const written = hand.write(1, 1).then((outcome) => outcomes.push(outcome));
  await saving;
  // Round trips of another node give a result that is not held back the time to arrive.
  const other = await opened(server.home, { nexus: "b".repeat(16) });
  assert.deepEqual(await other.keys(), [KEY]);
  assert.equal(outcomes.length, 0);
  memory.resume();
  await written;
  assert.deepEqual(outcomes, ["ok"]);
  assert.equal(await memory.load(), 3);
});

test("reports what is wrong with its configuration", async (server) => {
  const { home } = server;
  const wrong: [BucketHome, RegExp][] = [
    [{ ...home, region: "us-east-1" }, /is in region "eu-central-1"/],
    [{ ...home, secretAccessKey: "x" }, /rejected the access key: 403 SignatureDoesNotMatch/],
    [{ ...home, endpoint: "nonsense" }, /is not a URL/],
  ];
  for (const [each, expected] of wrong) {
    const failure = await open(each);
    assert.ok(!(failure instanceof Hand));
    assert.match(failure.detail, expected);
  }
  server.aheadMs = 3_600_000;
  const skewed = await open(home);
  assert.ok(!(skewed instanceof Hand));
  assert.match(skewed.detail, /node's clock differs from the object store's by 3(599|600) s/);
});

test("can be tested without leaving anything behind", async (server) => {
  const trial = await tryHome(server.home, NO_DISKS);
  assert.ok("changeMs" in trial, JSON.stringify(trial));
  assert.equal(server.objects.size, 0);
});

for (const condition of ["if-match", "if-none-match"] as const) {
  test(`is refused by a server that ignores ${condition}`, async (server) => {
    server.knows[condition] = false;
    const trial = await tryHome(server.home, NO_DISKS);
    assert.ok("failure" in trial);
    assert.equal(trial.failure, "unsupported");
    assert.match(trial.detail.toLowerCase(), new RegExp(`ignores ${condition}`));
  });
}

test("is refused by a server that lets two simultaneous writers win", async (server) => {
  server.isRacy = true;
  const trial = await tryHome(server.home, NO_DISKS);
  assert.ok("failure" in trial);
  assert.match(trial.detail, /accepted two simultaneous writes over one version/);
  assert.equal(server.objects.size, 0);
});

test("works with a server that wants ETags without quotes", async (server) => {
  const usual = await tryHome(server.home, NO_DISKS);
  assert.ok("changeMs" in usual && usual.unquotedEtag === undefined, JSON.stringify(usual));
  server.etags = "unquoted";
  const trial = await tryHome(server.home, NO_DISKS);
  assert.ok("changeMs" in trial && trial.unquotedEtag === true, JSON.stringify(trial));
  const home = parseHome(printHome({ ...server.home, unquotedEtag: true }));
  assert.ok("kind" in home && home.kind === "s3");
  const hand = await opened(home);
  assert.equal(await hand.register(KEY), "ok");
  assert.equal(await hand.write(20, 1), "ok");
  assert.deepEqual(await hand.keys(), [KEY]);
});

const PLACE = { bucket: "votes", region: "eu-central-1" };

function judged(status: number, code: string, headers: HeadersInit = {}): string {
  const body = new TextEncoder().encode(code === "" ? "" : `<Error><Code>${code}</Code></Error>`);
  const result = judge({ status, headers: new Headers(headers), body }, "PUT", PLACE);
  return result.answer === "failed" ? result.failure.detail : result.answer;
}

Deno.test("judge() interprets S3's replies", () => {
  assert.equal(judged(200, ""), "done");
  assert.equal(judged(200, "InternalError"), "lost");
  assert.equal(judged(404, "NoSuchKey"), "conflict");
  assert.equal(judged(404, "NoSuchBucket"), 'The bucket "votes" does not exist');
  assert.equal(judged(412, "PreconditionFailed"), "conflict");
  assert.equal(judged(409, "ConditionalRequestConflict"), "conflict");
  assert.equal(judged(503, "SlowDown"), "lost");
  assert.match(judged(501, "NotImplemented"), /does not support conditional writes/);
  assert.match(judged(403, "AccessDenied"), /It needs s3:PutObject/);
  const moved = { "x-amz-bucket-region": "us-west-2" };
  assert.match(judged(301, "PermanentRedirect", moved), /is in region "us-west-2"/);
  const location = { location: "https://votes.example/" };
  assert.match(judged(307, "TemporaryRedirect", location), /endpoint: https:\/\/votes.example\//);
});
