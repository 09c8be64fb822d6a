/**
 * One direction of a connection: bytes arrive in order and after a delay, but not in the chunks in
 * which they were written. They are held back while the network path is cut.
 *
 * @module
 */
import { concat } from "../../base/codec/bytes.ts";
import { draw } from "../options.ts";
import type { Path, SimNetwork } from "./network.ts";
import { Happening } from "../world.ts";

/** Maximum number of bytes that a receiver reads at once. */
const PIECE_BYTES_MAX = 64 * 1024;

/**
 * What travels over a stream: data or a marker. `open`: the other side has accepted the connection.
 * `end`: the sender has closed it.
 */
export type Piece = Uint8Array | "open" | "end";

interface InFlight {
  at: number;
  piece: Piece;
}

export class TcpStream {
  readonly path: Path;
  readonly #network: SimNetwork;
  readonly #receive: (piece: Piece) => void;
  readonly #pump = new Happening(() => this.#arrive());
  #flight: InFlight[] = [];
  #pending = 0;
  #last = 0;

  constructor(network: SimNetwork, path: Path, receive: (piece: Piece) => void) {
    this.#network = network;
    this.path = path;
    this.#receive = receive;
  }

  /** Number of bytes that the receiver has not read yet. */
  get pending(): number {
    return this.#pending;
  }

  /** Sends data, or an `open` or `end` marker, to the other side. Does not copy the data. */
  send(piece: Piece): void {
    if (typeof piece === "string") return this.#push(piece);
    const { tcpSplit, tcpJoin } = this.#network.world.options;
    const { prng } = this.path;
    this.#pending += piece.length;
    let rest = piece;
    while (rest.length > PIECE_BYTES_MAX) {
      this.#push(rest.subarray(0, PIECE_BYTES_MAX));
      rest = rest.subarray(PIECE_BYTES_MAX);
    }
    if (rest.length > 1 && prng.chance(tcpSplit)) {
      const at = prng.between(1, rest.length - 1);
      this.#push(rest.subarray(0, at));
      this.#push(rest.subarray(at));
    } else if (rest.length > 0 && !(prng.chance(tcpJoin) && this.#join(rest))) {
      this.#push(rest);
    }
  }

  /** Called when the receiver has read this many bytes. */
  read(bytes: number): void {
    this.#pending -= bytes;
  }

  /** Discards all data that has not arrived yet. */
  drop(): void {
    this.#flight = [];
    this.#network.world.cancel(this.#pump);
  }

  /** Sends the waiting data again, because the path was repaired. */
  resume(): void {
    const [first] = this.#flight;
    const { world } = this.#network;
    if (first === undefined || this.path.cut || this.#pump.scheduled) return;
    const at = world.now + this.#network.delay(this.path);
    for (const each of this.#flight) each.at = Math.max(each.at, at);
    this.#last = Math.max(this.#last, at);
    world.move(this.#pump, first.at);
  }

  #push(piece: Piece): void {
    const { world } = this.#network;
    const { prng, loss } = this.path;
    const resend = prng.chance(loss) ? draw(prng, world.options.tcpResendMs) : 0;
    this.#last = Math.max(this.#last, world.now + this.#network.delay(this.path) + resend);
    this.#flight.push({ at: this.#last, piece });
    if (this.#flight.length === 1) world.move(this.#pump, this.#last);
  }

  /**
   * Coalesces `bytes` with the last chunk in flight, as the sender's TCP stack might. Returns false
   * if they were not merged.
   */
  #join(bytes: Uint8Array): boolean {
    const last = this.#flight.at(-1);
    if (last === undefined || typeof last.piece === "string") return false;
    if (last.piece.length + bytes.length > PIECE_BYTES_MAX) return false;
    last.piece = concat(last.piece, bytes);
    return true;
  }

  #arrive(): void {
    const { world } = this.#network;
    if (this.path.cut) return;
    for (let first = this.#flight[0]; first !== undefined; first = this.#flight[0]) {
      if (first.at > world.now) return world.move(this.#pump, first.at);
      this.#flight.shift();
      this.#receive(first.piece);
    }
  }
}
