/** Finds out whether a firewall lets a TCP port through, whether or not anything listens. @module */
import { parseIp } from "../../../base/ip.ts";
import type { PortState } from "../../../base/platform/trial.ts";
import { HERE } from "../../ffi/abi.ts";
import { socketAddress } from "../../ffi/runtime_socket.ts";
import { RawSocket } from "../../ffi/socket.ts";
import { addressOf } from "../checks/resolve.ts";
import { familyOf } from "./path_size.ts";

/** Together, long enough for the kernel to send the first packet at least three times. */
const [LOOK_MS, LOOKS_MAX] = [20, 175];

export async function probePort(host: string, port: number): Promise<PortState> {
  const address = parseIp(await addressOf(host) ?? "");
  if (address === null) return "unknown";
  const { domain, level } = familyOf(address);
  const socket = RawSocket.open(domain, HERE.IPPROTO_TCP, HERE.SOCK_STREAM);
  if (typeof socket === "number") return "unknown";
  const pack = (...values: number[]) => new Uint8Array(Int32Array.from(values).buffer);
  try {
    // A rule that rejects gives the same errno as an unused port, but leaves its ICMP message here.
    socket.set(level, address.length === 4 ? HERE.IP_RECVERR : HERE.IPV6_RECVERR, pack(1));
    // A reset takes the place of the handshake's last packet, so the server sees no connection.
    // MariaDB would lock this host out after a hundred that end without a login.
    socket.set(HERE.IPPROTO_TCP, HERE.TCP_DEFER_ACCEPT, pack(1));
    socket.set(HERE.SOL_SOCKET, HERE.SO_LINGER, pack(1, 0));
    const to = socketAddress(address, port);
    socket.connect(to);
    for (let looks = 0; looks < LOOKS_MAX; looks++) {
      const errno = socket.connect(to);
      if (errno === 0) return "open";
      if (errno === HERE.ECONNREFUSED && !socket.takeQueuedError()) return "unused";
      if (errno !== HERE.EALREADY) break;
      await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    }
    return "blocked";
  } finally {
    socket.close();
  }
}
