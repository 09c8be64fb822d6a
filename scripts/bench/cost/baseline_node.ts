/**
 * A cluster that decides nothing, as a baseline. It has two forms.
 *
 * The `empty` one has HTTP, a connection to each follower, and on every node one durable write to a
 * preallocated file, but no log, no tree, no keys and no checks. The nodes also exchange as many
 * packets as those of an idle cluster do. On this host, this is the lower bound for any program
 * that uses this runtime and waits for two disks.
 *
 * The `skeleton` adds what pentad's design prescribes: every packet is encrypted, each node keeps
 * the values in memory and in SQLite, and Hono and SQLite have threads of their own
 * (`baseline_threads.ts`).
 *
 * Both are bundled and started as the daemon is, and release memory as it does. Otherwise they would
 * need more than they must, and be no lower bound.
 *
 * @module
 */
import { concat, encodeText } from "../../../mod/base/codec/bytes.ts";
import { KEY_BYTES, NONCE_BYTES, RUNTIME_CIPHER } from "../../../mod/base/codec/seal.ts";
import { LAZY_BESIDE_MS } from "../../../mod/config/persist/persist_driver.ts";
import { hostCipher } from "../../../mod/host/ffi/host_cipher.ts";
import { profileNamed, type Timing, timingOf } from "../../../mod/base/timing.ts";
import { fileLibrary, O_CLOEXEC, O_DSYNC, O_RDWR } from "../../../mod/host/ffi/file.ts";
import {
  anonymousBytes,
  effortMs,
  memoryReleaser,
  MemoryWatch,
} from "../../../mod/host/linux/system/memory.ts";
import { turbofanPauser } from "../../../mod/host/linux/system/turbofan.ts";
import type { Role } from "./baseline_threads.ts";

const LOOPBACK = "127.0.0.1";
/**
 * Length in bytes of the field before each group of writes, which contains the length of the group.
 */
const HEAD_BYTES = 4;
const BLOCK_BYTES = 4096;
/** Size of the file to which a node writes, in blocks. */
const BLOCKS = 1024;

/** Size of each value that clients write, in bytes. */
export const VALUE_BYTES = 200;
/** Interval at which a node checks whether it can release memory, as in the daemon. */
const MEMORY_CHECK_MS = 2000;

/** Stores groups of writes in a preallocated file, each in separate blocks. */
class Disk {
  readonly #file: number;
  readonly #block = new Uint8Array(BLOCKS * BLOCK_BYTES);
  #at = 0;

  constructor(path: string) {
    // After one large write, the kernel would cache the file in large pages, and write them whole.
    using file = Deno.openSync(path, { write: true, create: true });
    for (let at = 0; at < BLOCKS; at++) file.writeSync(this.#block.subarray(0, BLOCK_BYTES));
    file.syncSync();
    const name = encodeText(`${path}\0`);
    this.#file = fileLibrary().open(name, O_RDWR | O_DSYNC | O_CLOEXEC, 0);
  }

  async write(group: Uint8Array): Promise<void> {
    const blocks = Math.ceil(group.length / BLOCK_BYTES);
    if (this.#at + blocks > BLOCKS) this.#at = 0;
    const place = BigInt(this.#at * BLOCK_BYTES);
    this.#at += blocks;
    this.#block.set(group);
    const { pwriteLater } = fileLibrary();
    await pwriteLater(this.#file, this.#block, BigInt(blocks * BLOCK_BYTES), place);
  }
}

/**
 * Collects the writes that arrive while a group is being stored, and then stores them as the next
 * group.
 */
class Groups {
  readonly #write: (group: Uint8Array) => Promise<unknown>;
  #gathered: Uint8Array[] = [];
  #next: Promise<void> | null = null;
  #last: Promise<unknown> = Promise.resolve();

  constructor(write: (group: Uint8Array) => Promise<unknown>) {
    this.#write = write;
  }

  add(bytes: Uint8Array): Promise<void> {
    this.#gathered.push(bytes);
    return this.#next ??= this.#last.then(async () => {
      const group = concat(...this.#gathered);
      [this.#gathered, this.#next] = [[], null];
      await (this.#last = this.#write(group));
    });
  }
}

/** What a node does with the bytes that it sends, receives and stores. */
interface Duties {
  seal(plain: Uint8Array): Uint8Array;
  open(sealed: Uint8Array): Uint8Array;
  keep(group: Uint8Array): void;
}

const NO_DUTIES: Duties = { seal: (plain) => plain, open: (sealed) => sealed, keep: () => {} };

const threads: Worker[] = [];

function thread(role: Role): Worker {
  // The name that the file has in the bundle.
  const worker = new Worker(new URL("./baseline_threads.js", import.meta.url), { type: "module" });
  worker.postMessage(role);
  threads.push(worker);
  return worker;
}

function releaseMemoryWhenIdle(): void {
  const release = memoryReleaser();
  const memory = new MemoryWatch();
  const pauseTurbofan = turbofanPauser();
  setInterval(() => {
    const spare = memory.look(anonymousBytes(), effortMs());
    pauseTurbofan(memory.isIdle);
    if (spare === null) return;
    for (const each of spare === "free" ? [] : threads) each.postMessage(null);
    release(spare);
  }, MEMORY_CHECK_MS);
}

function skeletonDuties(folder: string): Duties {
  const cipher = hostCipher() ?? RUNTIME_CIPHER;
  // Nothing here is secret, so one key and one nonce serve for all packets.
  const [key, nonce] = [new Uint8Array(KEY_BYTES), new Uint8Array(NONCE_BYTES)];
  const input = { key, nonce, clear: new Uint8Array(0) };
  const database = thread({ role: "database", path: `${folder}/database-${Deno.pid}` });
  const kept: Uint8Array[] = [];
  const unsaved: Uint8Array[] = [];
  const save = () =>
    database.postMessage({ bytes: concat(...unsaved.splice(0)), rowBytes: VALUE_BYTES });
  return {
    seal: (plain) => cipher.seal(input, plain, 0),
    open: (sealed) => cipher.open(input, sealed) ?? sealed,
    keep(group) {
      kept.push(group);
      if (unsaved.push(group) === 1) setTimeout(save, LAZY_BESIDE_MS);
    },
  };
}

const ANSWER = new Uint8Array(32);
const HEARTBEAT = new Uint8Array(128);

function portOf({ addr }: { readonly addr: Deno.Addr }): number {
  return (addr as Deno.NetAddr).port;
}

/** Prints its ports, answers each heartbeat, and stores each group that is not empty. */
async function follow(folder: string, { seal, open, keep }: Duties): Promise<void> {
  const disk = new Disk(`${folder}/follower-${Deno.pid}`);
  const listener = Deno.listen({ hostname: LOOPBACK, port: 0 });
  const socket = Deno.listenDatagram({ transport: "udp", hostname: LOOPBACK, port: 0 });
  console.log(`${portOf(listener)},${portOf(socket)}`);
  (async () => {
    for await (const [packet, from] of socket) await socket.send(seal(open(packet)), from);
  })();
  const leader = await listener.accept();
  leader.setNoDelay(true);
  const buffer = new Uint8Array(65_536);
  for (;;) {
    let [got, wanted] = [0, HEAD_BYTES];
    while (got < wanted) {
      // The connection is reset when the leader is killed at the end of a measurement.
      const more = await leader.read(buffer.subarray(got)).catch(() => null);
      if (more === null) return;
      got += more;
      if (got >= HEAD_BYTES) wanted = HEAD_BYTES + new DataView(buffer.buffer).getUint32(0);
    }
    const group = open(buffer.slice(HEAD_BYTES, wanted));
    if (group.length > 0) await disk.write(group);
    await leader.write(seal(ANSWER));
    if (group.length > 0) keep(group);
  }
}

/**
 * Connects to a follower, and sends heartbeats. Returns a function that makes the follower store
 * bytes.
 */
async function connect(
  ports: string,
  { beatMs, raftBeatMs }: Timing,
  { seal, open }: Duties,
): Promise<(group: Uint8Array) => Promise<void>> {
  const [port = 0, beatPort = 0] = ports.split(",").map(Number);
  const follower = await Deno.connect({ hostname: LOOPBACK, port });
  follower.setNoDelay(true);
  const buffer = new Uint8Array(1500);
  const groups = new Groups(async (plain) => {
    const group = seal(plain);
    const head = new Uint8Array(HEAD_BYTES);
    new DataView(head.buffer).setUint32(0, group.length);
    await follower.write(concat(head, group));
    open(buffer.subarray(0, await follower.read(buffer) ?? 0));
  });
  setInterval(() => groups.add(new Uint8Array(0)), raftBeatMs);
  const socket = Deno.listenDatagram({ transport: "udp", hostname: LOOPBACK, port: 0 });
  setInterval(async () => {
    await socket.send(seal(HEARTBEAT), { transport: "udp", hostname: LOOPBACK, port: beatPort });
    open((await socket.receive(buffer))[0]);
  }, beatMs);
  return (group) => groups.add(group);
}

/** Connects to the followers; returns the groups in which a majority stores the writes. */
async function lead(
  folder: string,
  { timing, ports, duties }: { timing: Timing; ports: readonly string[]; duties: Duties },
): Promise<Groups> {
  const disk = new Disk(`${folder}/leader`);
  const followers = await Promise.all(ports.map((each) => connect(each, timing, duties)));
  // In a cluster of two or three, the leader and any follower are a majority.
  return new Groups(async (group) => {
    await Promise.all([disk.write(group), Promise.race(followers.map((store) => store(group)))]);
    duties.keep(group);
  });
}

function serveHere(path: string, groups: Groups): void {
  Deno.serve({ path, onListen: () => console.log("ready") }, async (request) => {
    await groups.add(new Uint8Array(await request.arrayBuffer()));
    return new Response(null, { status: 201 });
  });
}

function serveInThread(path: string, groups: Groups): void {
  const api = thread({ role: "api", path });
  api.onmessage = async ({ data: bodies }: MessageEvent<Uint8Array[]>) => {
    await groups.add(concat(...bodies));
    api.postMessage(bodies.length);
  };
}

if (import.meta.main) {
  const [folder = "", form, profile, ...ports] = Deno.args;
  const timing = timingOf(profileNamed(profile));
  const duties = form === "empty" ? NO_DUTIES : skeletonDuties(folder);
  releaseMemoryWhenIdle();
  const serve = form === "empty" ? serveHere : serveInThread;
  if (ports.length === 0) await follow(folder, duties);
  else serve(`${folder}/http`, await lead(folder, { timing, ports, duties }));
}
