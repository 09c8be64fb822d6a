/** Three hosts on a switch, and a client. @module */
import type { Host } from "./host.ts";

/** A build of pentad on this machine, and the folder into which it unpacks itself. */
export interface Executable {
  readonly file: string;
  readonly cache: string;
}

/** The caller must close it. */
export abstract class Site<Of extends Host = Host> {
  /** The words that run a program of this machine in the client's network. */
  abstract readonly client: readonly string[];
  /** The hosts that can run the service. */
  abstract readonly nodes: readonly [Of, Of, ...Of[]];
  /** The third host of a pair, which only votes. */
  abstract readonly witness: Of | null;
  /** The address that moves with the service. */
  abstract readonly floating: string;

  /** Boots all hosts. */
  abstract open(): Promise<void>;
  /** Boots a host and plugs it in. None of its daemons runs yet. */
  abstract powerOn(host: Of): Promise<void>;
  /** No FIN and no RST gets out. */
  abstract powerCut(host: Of): Promise<void>;
  /** The first half of `reboot`; resolves when the host is off. */
  abstract shutDown(host: Of): Promise<void>;
  /** Returns the words that start pentad on a host. */
  abstract providePentad(executable: Executable): Promise<readonly string[]>;
  abstract close(): Promise<void>;

  get hosts(): readonly Of[] {
    return this.witness === null ? this.nodes : [...this.nodes, this.witness];
  }

  node(name: string | null | undefined): Of | null {
    return this.nodes.find((each) => each.name === name) ?? null;
  }

  /** The node that follows `host`, in a circle. */
  after(host: Of): Of {
    return this.nodes[this.nodes.indexOf(host) + 1] ?? this.nodes[0];
  }
}
