/** Passes datagrams between the UDP sockets and the heartbeat core. @module */
import { type OpeningOptions, Openings } from "../base/listeners.ts";
import type { UdpPort, UdpSocket } from "../host/ports.ts";
import type { HeartbeatEffect, HeartbeatEvent } from "./events.ts";

type Send = Extract<HeartbeatEffect, { readonly kind: "datagram" }>;

/** Options for the driver. */
export interface UdpDriverOptions extends Omit<OpeningOptions<UdpSocket>, "open"> {
  readonly udp: UdpPort;
  /** One local address per link. */
  readonly bind: readonly string[];
}

/** Holds one socket for each link of this node. */
export class UdpDriver {
  readonly #sockets: Openings<UdpSocket>;
  #moved: ReadonlyMap<string, string> = new Map();

  /** Throws if no link can be opened. */
  constructor({ udp, bind, ...rest }: UdpDriverOptions, feed: (event: HeartbeatEvent) => void) {
    this.#sockets = new Openings(bind, {
      ...rest,
      open: (local, link) =>
        udp.open(local, (_from, bytes) => feed({ kind: "datagram", link, bytes })),
    });
  }

  /** Sends one datagram; does nothing if this node has no socket for that link. */
  perform({ link, to, bytes }: Send): void {
    this.#sockets.at(link)?.send(this.#moved.get(to) ?? to, bytes);
  }

  /** From now on, sends the datagrams for each key of `moved` to its value. */
  redirect(moved: ReadonlyMap<string, string>): void {
    this.#moved = moved;
  }

  /** Closes all sockets. */
  close(): void {
    this.#sockets.close();
  }
}
