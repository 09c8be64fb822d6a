/**
 * The witness server: many volumes on one port. Until a client has proved that it knows a volume's
 * secret, its connections are limited in number, time and memory.
 *
 * @module
 */
import type { Address } from "../../../base/address.ts";
import { toHex } from "../../../base/codec/bytes.ts";
import { decode, encode } from "../../../base/codec/schema.ts";
import { DISK_ASK } from "../../linux/disk/worker_messages.ts";
import { formatAddress, listenAddress } from "../../linux/net/address.ts";
import { randomBytes } from "../../linux/system/random.ts";
import { machineMark } from "../machine_mark.ts";
import { type Introduction, meetHello, type Met } from "../sealed_stream.ts";
import {
  GREETING,
  type Greeting,
  SERVER_ANSWER,
  WELCOME,
  type Welcome,
  witnessKey,
} from "../server_wire.ts";
import { claimVolume } from "./claim.ts";
import { ServedVolume, type Session } from "./served_volume.ts";
import type { VolumeFiles, VolumeRecord } from "./volume_files.ts";
import { WaitingRoom } from "./waiting_room.ts";

/**
 * Maximum number of connections whose client has not yet sent its greeting (the first message after
 * the handshake).
 */
const WAITING_MAX = 128;
/** How long a client may take to send its greeting after it connects. */
const GREETING_MS = 5000;
const GREETING_BYTES_MAX = 4096;
/**
 * A node polls its witness at least every 10 s. If a connection is silent for this long, the node
 * is assumed to have vanished without closing it.
 */
const IDLE_MS = 90_000;
const LOOK_MS = 1000;
/** Pause after a failed accept (for example because no file descriptor is free). */
const FAULT_PAUSE_MS = 20;

/** Options for a {@link WitnessServer}. */
export interface WitnessServerOptions {
  readonly files: VolumeFiles;
  /** The address to listen on, as `HOST:PORT`; port 0 selects a free one. */
  readonly listen: string;
  /** Called with each log message. */
  readonly log: (line: string) => void;
  /** Replaces the result of `machineMark()` in tests, whose nodes all run on one host. */
  readonly machine?: string;
}

/** A connection, and the time at which it is closed unless data arrives. */
interface Guest {
  readonly socket: Deno.TcpConn;
  readonly address: string;
  until: number;
}

/** Serves the volumes of a state directory. */
export class WitnessServer {
  readonly address: string;
  readonly #files: VolumeFiles;
  readonly #log: (line: string) => void;
  readonly #self: Introduction;
  readonly #listener: Deno.TcpListener;
  readonly #waiting = new WaitingRoom<Guest>(WAITING_MAX);
  readonly #guests = new Set<Guest>();
  readonly #volumes = new Map<string, ServedVolume>();
  readonly #timer: ReturnType<typeof setInterval>;
  readonly #accepting: Promise<void>;
  #closed = false;

  /** Throws a ProblemError if the address is invalid, and Deno's error if it is in use. */
  constructor({ files, listen, log, machine }: WitnessServerOptions) {
    this.#files = files;
    let last = "";
    // Log repeated lines once, because nodes keep retrying.
    this.#log = (line) => {
      if (line !== last) log(line);
      last = line;
    };
    this.#self = { machine: machine ?? machineMark(), start: toHex(randomBytes(8)) };
    this.#listener = listenAt(listenAddress(listen));
    this.address = formatAddress(this.#listener.addr as Deno.NetAddr);
    this.#timer = setInterval(() => this.#look(), LOOK_MS);
    this.#accepting = this.#accept();
  }

  /** Closes all connections, and saves changes that are only in memory. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    clearInterval(this.#timer);
    this.#listener.close();
    // The port is free only after the pending accept has returned.
    await this.#accepting;
    for (const guest of [...this.#guests]) this.#end(guest);
    for (const volume of this.#volumes.values()) {
      const failure = await volume.flush();
      if (failure !== null) this.#log(`volume ${volume.id}: ${failure}`);
    }
  }

  async #accept(): Promise<void> {
    while (!this.#closed) {
      try {
        const socket = await this.#listener.accept();
        // A dual-stack socket shows IPv4 addresses as `::ffff:192.0.2.1` (RFC 4291 section
        // 2.5.5.2).
        const address = (socket.remoteAddr as Deno.NetAddr).hostname.replace(/^::ffff:/i, "");
        const guest: Guest = { socket, address, until: performance.now() + GREETING_MS };
        this.#guests.add(guest);
        const gone = this.#waiting.enter(address, guest);
        if (gone !== null) this.#end(gone);
        void this.#receive(guest);
      } catch {
        if (!this.#closed) await new Promise((resolve) => setTimeout(resolve, FAULT_PAUSE_MS));
      }
    }
  }

  async #receive(guest: Guest): Promise<void> {
    try {
      guest.socket.setNoDelay(true);
      const met = await meetHello(guest.socket, {
        ...{ self: this.#self, random: randomBytes, keysOf: (id) => keysOf(this.#record(id)) },
      });
      const first = await met?.stream.receive(GREETING_BYTES_MAX);
      // If its first message can be decrypted, the client is authenticated: it knows the volume's
      // secret and is not replaying an old handshake.
      const greeting = first ? decode(GREETING, first) : null;
      if (met && greeting !== null) {
        this.#waiting.leave(guest.address, guest);
        await this.#greet(guest, met, greeting);
      }
    } catch (error) {
      // A broken connection is normal; any other error must be logged.
      if (!isBroken(error)) this.#log(`a connection failed: ${String(error)}`);
    }
    this.#end(guest);
  }

  async #greet(guest: Guest, met: Met, greeting: Greeting): Promise<void> {
    const say = (welcome: Welcome) => met.stream.send(encode(WELCOME, welcome));
    if (greeting.kind === "claim") {
      const ask = { ...greeting, address: guest.address, at: new Date() };
      const welcome = claimVolume(this.#files, met.id, ask);
      if (welcome.kind === "claimed") {
        this.#log(`cluster ${greeting.cluster} has claimed volume ${met.id}`);
      }
      return await say(welcome);
    }
    const record = this.#record(met.id);
    // If the volume has just been removed, the client will find out at its next handshake.
    if (record === null) return;
    if (record.claim === null) return await say(refused("unclaimed"));
    if (met.key > 0) return await say(refused("used"));
    let volume: ServedVolume;
    try {
      volume = this.#volume(met.id);
    } catch (error) {
      this.#log(String(error));
      return await say(refused("damaged", "its file is damaged"));
    }
    const { welcome, session } = await volume.open(greeting, () => this.#end(guest));
    if (welcome.kind === "refused" && welcome.why === "copy") {
      this.#log(`volume ${met.id} is an older copy and will not be used until a node accepts it`);
    }
    if (session === null) return await say(welcome);
    try {
      await say(welcome);
      await this.#serve(guest, met, { volume, session });
    } finally {
      volume.leave(session);
    }
  }

  /**
   * Serves a client's calls one at a time, so that the client cannot make the server buffer more
   * than one.
   */
  async #serve(
    guest: Guest,
    { stream }: Met,
    { volume, session }: { readonly volume: ServedVolume; readonly session: Session },
  ): Promise<void> {
    while (!this.#closed) {
      guest.until = performance.now() + IDLE_MS;
      const bytes = await stream.receive();
      const ask = bytes && decode(DISK_ASK, bytes);
      if (ask === null || ask.call.kind === "open") return;
      const answered = await volume.perform(session, ask.call);
      if (answered === null) return;
      const { revision, result } = answered;
      guest.until = performance.now() + IDLE_MS;
      await stream.send(encode(SERVER_ANSWER, { revision, answer: { tag: ask.tag, result } }));
    }
  }

  #volume(id: string): ServedVolume {
    const there = this.#volumes.get(id) ?? new ServedVolume(this.#files, id);
    this.#volumes.set(id, there);
    return there;
  }

  #record(id: string): VolumeRecord | null {
    try {
      return this.#files.record(id);
    } catch (error) {
      this.#log(String(error));
      return null;
    }
  }

  /** Closes connections that have timed out, and connections to volumes that have been removed. */
  #look(): void {
    const now = performance.now();
    for (const guest of [...this.#guests]) if (guest.until < now) this.#end(guest);
    try {
      for (const [id, volume] of this.#volumes) {
        if (this.#files.has(id)) {
          void volume.tend(now).then((failure) => failure && this.#log(`volume ${id}: ${failure}`));
          continue;
        }
        volume.end();
        this.#volumes.delete(id);
        this.#files.remove(id);
        this.#log(`volume ${id} was removed`);
      }
    } catch (error) {
      // If the disk fails, continue to serve from memory, so that no node loses its vote.
      this.#log(String(error));
    }
  }

  #end(guest: Guest): void {
    if (!this.#guests.delete(guest)) return;
    this.#waiting.leave(guest.address, guest);
    try {
      guest.socket.close();
    } catch {
      // The socket is already closed.
    }
  }
}

/**
 * Listens on an address. Without IPv6 in the kernel, the wildcard `::` is replaced by `0.0.0.0`.
 */
function listenAt(address: Address): Deno.TcpListener {
  try {
    return Deno.listen({ transport: "tcp", ...address });
  } catch (error) {
    if (address.hostname !== "::" || error instanceof Deno.errors.AddrInUse) throw error;
    return Deno.listen({ transport: "tcp", hostname: "0.0.0.0", port: address.port });
  }
}

/**
 * Returns the keys of a volume: the cluster's key, then the key of the used ticket. The second key
 * is needed to tell a client that its ticket has already been used.
 */
function keysOf(record: VolumeRecord | null): Uint8Array[] {
  return [record?.secret, record?.spent].flatMap((each) => each ? [witnessKey(each)] : []);
}

function refused(why: Extract<Welcome, { kind: "refused" }>["why"], detail = ""): Welcome {
  return { kind: "refused", why, detail };
}

function isBroken(error: unknown): boolean {
  return [
    ...[Deno.errors.BadResource, Deno.errors.BrokenPipe, Deno.errors.ConnectionReset],
    ...[Deno.errors.ConnectionAborted, Deno.errors.Interrupted, Deno.errors.TimedOut],
    Deno.errors.NotConnected,
  ].some((kind) => error instanceof kind);
}
