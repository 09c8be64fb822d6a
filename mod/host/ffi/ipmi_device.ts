/**
 * Talks to this host's management board (BMC) through the kernel's driver (linux/ipmi.h). Each
 * request blocks the thread until it is answered or times out.
 *
 * @module
 */
import type { IpmiRequest } from "../ipmi/event_log.ts";
import { HERE } from "./abi.ts";
import { addressOf, cString, openLibc } from "./libc.ts";
import { CStruct } from "./struct.ts";

/** struct ipmi_system_interface_addr from linux/ipmi.h; `channel` is a short. */
export const IPMI_SYSTEM_INTERFACE_ADDR = new CStruct(
  { addr_type: "i32", channel: "u16", lun: "u8" } as const,
);
/** struct ipmi_req, with the fields of its struct ipmi_msg */
export const IPMI_REQ = new CStruct(
  {
    ...{ addr: "pointer", addr_len: "u32", msgid: "u64" },
    ...{ netfn: "u8", cmd: "u8", data_len: "u16", data: "pointer" },
  } as const,
);
/** struct ipmi_recv, with the fields of its struct ipmi_msg */
export const IPMI_RECV = new CStruct(
  {
    ...{ recv_type: "i32", addr: "pointer", addr_len: "u32", msgid: "u64" },
    ...{ netfn: "u8", cmd: "u8", data_len: "u16", data: "pointer" },
  } as const,
);
const ANSWER_BYTES_MAX = 272;
const ADDRESS_BYTES_MAX = 40;
/** struct pollfd: int fd, short events, short revents */
const POLLFD_BYTES = 8;

const SYMBOLS = {
  // int open(const char *pathname, int flags, ...);
  open: { parameters: ["buffer", "i32", "u32"], result: "i32" },
  // int close(int fd);
  close: { parameters: ["i32"], result: "i32" },
  // int ioctl(int fd, unsigned long request, ...);
  ioctl: { parameters: ["i32", "u64", "buffer"], result: "i32" },
  // int poll(struct pollfd *fds, nfds_t nfds, int timeout);
  poll: { parameters: ["buffer", "u64", "i32"], result: "i32" },
} as const satisfies Deno.ForeignLibraryInterface;

type Library = Deno.DynamicLibrary<typeof SYMBOLS>["symbols"];

/** An open IPMI device, which gives access to the management board (BMC). */
export class IpmiDevice {
  readonly #libc: Library;
  readonly #fd: number;
  #count = 0n;

  private constructor(libc: Library, fd: number) {
    this.#libc = libc;
    this.#fd = fd;
  }

  /** Opens the device; null if there is none. */
  static open(path = "/dev/ipmi0"): IpmiDevice | null {
    const libc = openLibc(SYMBOLS);
    const flags = HERE.O_RDWR | HERE.O_CLOEXEC | HERE.O_NONBLOCK;
    const fd = libc.open(cString(path), flags, 0);
    return fd < 0 ? null : new IpmiDevice(libc, fd);
  }

  /** Sends a request; returns the response, or null if none arrives in time. */
  ask({ netfn, command, data }: IpmiRequest, timeoutMs: number): Uint8Array | null {
    const address = IPMI_SYSTEM_INTERFACE_ADDR.encode({
      ...{ addr_type: HERE.IPMI_SYSTEM_INTERFACE_ADDR_TYPE, channel: HERE.IPMI_BMC_CHANNEL },
    });
    const msgid = ++this.#count;
    const request = IPMI_REQ.encode({
      ...{ addr: addressOf(address), addr_len: address.length, msgid },
      ...{ netfn, cmd: command, data_len: data.length, data: addressOf(data) },
    });
    if (this.#libc.ioctl(this.#fd, BigInt(HERE.IPMICTL_SEND_COMMAND), request) < 0) return null;
    const end = performance.now() + timeoutMs;
    for (let left = timeoutMs; left > 0; left = end - performance.now()) {
      const poll = new Uint8Array(POLLFD_BYTES);
      const view = new DataView(poll.buffer);
      view.setInt32(0, this.#fd, true);
      view.setInt16(4, HERE.POLLIN, true);
      if (this.#libc.poll(poll, 1n, Math.ceil(left)) <= 0) return null;
      const answer = this.#receive(msgid);
      if (answer !== null) return answer;
    }
    return null;
  }

  /** Receives one message; null if it is a late reply to a request that timed out. */
  #receive(msgid: bigint): Uint8Array | null {
    const [from, data] = [new Uint8Array(ADDRESS_BYTES_MAX), new Uint8Array(ANSWER_BYTES_MAX)];
    const message = IPMI_RECV.encode({
      ...{ addr: addressOf(from), addr_len: from.length },
      ...{ data: addressOf(data), data_len: data.length },
    });
    const call = BigInt(HERE.IPMICTL_RECEIVE_MSG_TRUNC);
    if (this.#libc.ioctl(this.#fd, call, message) < 0) return null;
    if (IPMI_RECV.get(message, "msgid") !== msgid) return null;
    return data.subarray(0, IPMI_RECV.get(message, "data_len"));
  }

  close(): void {
    this.#libc.close(this.#fd);
  }
}
