/**
 * Provides what virtual machines need from a Linux host: KVM, sockets, keys and network bridges.
 *
 * @module
 */
import type { ResourceId } from "../../../base/id.ts";
import type { GuestPort } from "../../guest_port.ts";
import type { TcpConnection, TcpEvents } from "../../ports.ts";
import { joinRequest } from "../net/netlink.ts";
import { connectUnix } from "../net/tcp.ts";
import { askKernel, linkOf } from "../net/virtual_address.ts";
import { errnoText } from "./errno_text.ts";
import { inMemory } from "../fs/lease_thread.ts";

const KVM = "/dev/kvm";
/** At the value 2, this setting refuses io_uring to root too. */
const IO_URING_SETTING = "/proc/sys/kernel/io_uring_disabled";

/**
 * Gives virtual machines access to this host. Their sockets are in the run directory, private to
 * root.
 */
export class LinuxGuestPort implements GuestPort {
  readonly #folder: string;

  constructor(runDirectory: string) {
    this.#folder = runDirectory;
  }

  kvm(): boolean {
    try {
      inMemory(KVM, () => Deno.openSync(KVM, { read: true, write: true })).close();
      return true;
    } catch {
      return false;
    }
  }

  allowsIoUring(): boolean {
    try {
      return inMemory(IO_URING_SETTING, Deno.readTextFileSync).trim() !== "2";
    } catch {
      // Kernels before 6.6 have no such setting.
      return true;
    }
  }

  processor(): string {
    const [first = ""] = inMemory("/proc/cpuinfo", Deno.readTextFileSync).split("\n\n");
    const kinds = /^(vendor_id|cpu family|model|model name|flags)\s*:/;
    return first.split("\n").filter((line) => kinds.test(line)).join("\n");
  }

  socketsOf(id: ResourceId): string {
    return `${this.#folder}/${id.replace(":", "-")}`;
  }

  connect(path: string, events: TcpEvents): TcpConnection {
    return connectUnix(path, events);
  }

  keepKey(id: ResourceId, text: string): string {
    const folder = `${this.socketsOf(id)}.keys`;
    try {
      this.forgetKey(id);
      return inMemory(folder, () => {
        Deno.mkdirSync(folder, { mode: 0o700 });
        const file = `${folder}/keys.psk`;
        Deno.writeTextFileSync(file, text, { mode: 0o600, createNew: true });
        return Deno.realPathSync(folder);
      });
    } catch (error) {
      this.forgetKey(id);
      return `cannot store the migration key: ${String(error)}`;
    }
  }

  forgetKey(id: ResourceId): void {
    try {
      inMemory(`${this.socketsOf(id)}.keys`, (keys) => Deno.removeSync(keys, { recursive: true }));
    } catch {
      // Ignore the error: the directory with the migration key does not exist.
    }
  }

  bridgeFault(bridge: string): string | null {
    const link = linkOf(bridge);
    if (typeof link === "string") return `this host has no bridge "${bridge}"`;
    if (link.kind === "bridge") return null;
    return `"${bridge}" is not a Linux bridge${
      link.kind === "" ? "" : `; its type is ${link.kind}`
    }`;
  }

  attach(tap: string, bridge: string): string | null {
    const fault = this.bridgeFault(bridge);
    if (fault !== null) return fault;
    const [port, master] = [linkOf(tap), linkOf(bridge)];
    if (typeof port === "string") return port;
    if (typeof master === "string") return master;
    const code = askKernel((seq) => joinRequest({ index: port.index, master: master.index }, seq));
    return code === 0 ? null : `cannot add "${tap}" to "${bridge}": ${errnoText(code)}`;
  }
}
