/**
 * An empty cluster, as a baseline: everything that a commit passes through, without any decisions.
 * There is HTTP, a connection to each follower, and on every node one durable write to a preallocated
 * file, but no log, no tree, no keys and no checks. The nodes also exchange as many packets as those of
 * an idle cluster do. On this host, this is the lower bound for any program that uses this runtime
 * and waits for two disks.
 *
 * @module
 */
import { LeanHttp } from "./http_client.ts";
import { concat, encodeText } from "../../mod/base/codec/bytes.ts";
import { type ProfileName, profileNamed, type Timing, timingOf } from "../../mod/base/timing.ts";
import { fileLibrary, O_CLOEXEC, O_DSYNC, O_RDWR } from "../../mod/host/ffi/file.ts";
import { V8_FLAGS } from "../../mod/host/linux/system/runtime_flags.ts";
import type { Measured, Writer } from "./commits.ts";

const SELF = new URL(import.meta.url).pathname;
const LOOPBACK = "127.0.0.1";
/**
 * Length in bytes of the field before each group of writes, which contains the length of the group.
 */
const HEAD_BYTES = 4;
const BLOCK_BYTES = 4096;
/** Size of the file to which a node writes, in blocks. */
const BLOCKS = 1024;

/** Starts an empty cluster whose clients write `value`. */
export async function startEmpty(
  count: number,
  { profile, value }: { readonly profile: ProfileName; readonly value: Uint8Array },
): Promise<Measured> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-empty-" });
  const nodes: Deno.ChildProcess[] = [];
  const start = async (...words: readonly string[]) => {
    const args = ["run", "-A", "--no-check", `--v8-flags=${V8_FLAGS}`, SELF, folder, ...words];
    const node = new Deno.Command(Deno.execPath(), { args, stdout: "piped" }).spawn();
    nodes.push(node);
    const reader = node.stdout.getReader();
    const { value: ports } = await reader.read();
    await reader.cancel();
    return new TextDecoder().decode(ports).trim();
  };
  const followers = await Promise.all(Array.from({ length: count - 1 }, () => start(profile)));
  await start(profile, ...followers);
  return {
    pid: nodes.at(-1)?.pid ?? 0,
    connect(): Writer {
      const http = new LeanHttp({ transport: "unix", path: `${folder}/http` });
      const put = async () => await http.send("PUT /", { body: value }) === 201;
      return { put, close: () => http.close() };
    },
    async close() {
      for (const node of nodes.toReversed()) {
        node.kill("SIGKILL");
        await node.status;
      }
      Deno.removeSync(folder, { recursive: true });
    },
  };
}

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

const HEARTBEAT = new Uint8Array(128);

function portOf({ addr }: { readonly addr: Deno.Addr }): number {
  return (addr as Deno.NetAddr).port;
}

/** Prints its ports, answers each heartbeat, and stores each group that is not empty. */
async function follow(folder: string): Promise<void> {
  const disk = new Disk(`${folder}/follower-${Deno.pid}`);
  const listener = Deno.listen({ hostname: LOOPBACK, port: 0 });
  const socket = Deno.listenDatagram({ transport: "udp", hostname: LOOPBACK, port: 0 });
  console.log(`${portOf(listener)},${portOf(socket)}`);
  (async () => {
    for await (const [, from] of socket) await socket.send(HEARTBEAT, from);
  })();
  const leader = await listener.accept();
  leader.setNoDelay(true);
  const buffer = new Uint8Array(65_536);
  for (;;) {
    let [got, wanted] = [0, HEAD_BYTES];
    while (got < wanted) {
      const more = await leader.read(buffer.subarray(got));
      if (more === null) return;
      got += more;
      if (got >= HEAD_BYTES) wanted = HEAD_BYTES + new DataView(buffer.buffer).getUint32(0);
    }
    if (wanted > HEAD_BYTES) await disk.write(buffer.slice(HEAD_BYTES, wanted));
    await leader.write(new Uint8Array(32));
  }
}

/**
 * Connects to a follower, and sends heartbeats. Returns a function that makes the follower store
 * bytes.
 */
async function connect(
  ports: string,
  { beatMs, raftBeatMs }: Timing,
): Promise<(group: Uint8Array) => Promise<void>> {
  const [port = 0, beatPort = 0] = ports.split(",").map(Number);
  const follower = await Deno.connect({ hostname: LOOPBACK, port });
  follower.setNoDelay(true);
  const buffer = new Uint8Array(1500);
  const groups = new Groups(async (group) => {
    const head = new Uint8Array(HEAD_BYTES);
    new DataView(head.buffer).setUint32(0, group.length);
    await follower.write(concat(head, group));
    await follower.read(buffer);
  });
  setInterval(() => groups.add(new Uint8Array(0)), raftBeatMs);
  const socket = Deno.listenDatagram({ transport: "udp", hostname: LOOPBACK, port: 0 });
  setInterval(async () => {
    await socket.send(HEARTBEAT, { transport: "udp", hostname: LOOPBACK, port: beatPort });
    await socket.receive(buffer);
  }, beatMs);
  return (group) => groups.add(group);
}

async function lead(folder: string, timing: Timing, ports: readonly string[]): Promise<void> {
  const disk = new Disk(`${folder}/leader`);
  const followers = await Promise.all(ports.map((each) => connect(each, timing)));
  // In a cluster of two or three, the leader and any follower are a majority.
  const groups = new Groups((group) =>
    Promise.all([disk.write(group), Promise.race(followers.map((store) => store(group)))])
  );
  const onListen = () => console.log("ready");
  Deno.serve({ path: `${folder}/http`, onListen }, async (request) => {
    await groups.add(new Uint8Array(await request.arrayBuffer()));
    return new Response(null, { status: 201 });
  });
}

if (import.meta.main) {
  const [folder = "", profile, ...followers] = Deno.args;
  const timing = timingOf(profileNamed(profile));
  await (followers.length === 0 ? follow(folder) : lead(folder, timing, followers));
}
