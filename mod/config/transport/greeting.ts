/** Checks whether a member of a cluster is responding, without joining that cluster. @module */
import { KEY_BYTES } from "../../base/codec/seal.ts";
import type { BootId, NodeId } from "../../base/id.ts";
import { after, NEVER } from "../../base/time.ts";
import type { TcpEvents } from "../../host/ports.ts";
import { peerKey } from "./channel.ts";
import { PeerSession, type SessionPorts } from "./session.ts";

const NO_BOOT = "0".repeat(16) as BootId;

/**
 * How long to wait on a new connection without sending anything, to see whether it stays open. A
 * relay, such as a forwarded port, also accepts connections for a host that is down, but soon
 * closes them. A real member keeps the connection open and waits for the first message.
 */
const SILENT_MS = 1000;

/**
 * What is listening at an address: a `member` has proven that it has the cluster's key; an
 * `unknown` peer keeps the connection open but has not authenticated.
 */
export type Answerer = "member" | "unknown" | "nobody";

/**
 * Connects to a member's address, and calls `done` with what is listening there. The probe poses as
 * that same member, because using another node's id would make the member drop its real session
 * with that node. The member rejects its own id, but only after it has proven that it has the
 * cluster's key.
 */
export function greet(
  { tcp, clock, random }: SessionPorts,
  { node, address, cluster, clusterKey }: {
    readonly node: NodeId;
    readonly address: string;
    readonly cluster: string;
    readonly clusterKey: Uint8Array;
  },
  done: (answerer: Answerer) => void,
): void {
  let isAwaited = false;
  const secret = random.bytes(KEY_BYTES);
  const psk = peerKey(clusterKey);
  const session = new PeerSession(
    { role: "initiator", mode: "member", id: cluster, psk, self: { node, boot: NO_BOOT }, secret },
    clock,
    {
      onOpen: () => session.close("ended"),
      onFrame: () => {},
      onClose: (_why, openedAt) => {
        silence.set(NEVER);
        done(openedAt !== null ? "member" : isAwaited ? "unknown" : "nobody");
      },
    },
  );
  const silence = clock.timer(() => {
    isAwaited = true;
    session.onOpen();
  });
  const events: TcpEvents = {
    onOpen: () => silence.set(after(clock.now(), SILENT_MS)),
    onData: (bytes) => session.onData(bytes),
    onClose: () => session.onClose(),
  };
  session.attach(tcp.connect(address, events));
}
