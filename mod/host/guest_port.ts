/** The virtual machines on this host: their monitor sockets and their network bridges. @module */
import type { ResourceId } from "../base/id.ts";
import type { TcpConnection, TcpEvents } from "./tcp_port.ts";

/**
 * What the virtual machine drivers need from the host. All calls except `connect` return
 * immediately.
 */
export interface GuestPort {
  /**
   * True if hardware virtualisation is available: `/dev/kvm` can be opened for reading and writing.
   */
  kvm(): boolean;
  /** False if the kernel refuses io_uring to root. */
  allowsIoUring(): boolean;
  /**
   * Describes the processor that a virtual machine sees with host passthrough: its model and
   * features. Two hosts return the same text only if their processors are identical.
   */
  processor(): string;
  /** The path prefix of a virtual machine's sockets, which only root can access. */
  socketsOf(id: ResourceId): string;
  /** Connects to a Unix socket. If nothing listens there, only `onClose` is called. */
  connect(path: string, events: TcpEvents): TcpConnection;
  /**
   * Stores the encryption key for a live migration where only root and QEMU can read it. Returns
   * the absolute path of the directory that contains it as `keys.psk`, or an error message if it
   * could not be stored.
   */
  keepKey(id: ResourceId, text: string): string;
  /** Deletes a migration key after QEMU has read it, or when it is no longer needed. */
  forgetKey(id: ResourceId): void;
  /** Returns why interfaces cannot be attached to this bridge; null if they can. */
  bridgeFault(bridge: string): string | null;
  /**
   * Attaches an interface to a bridge and brings it up. Returns null, or the reason for a failure.
   */
  attach(tap: string, bridge: string): string | null;
}
