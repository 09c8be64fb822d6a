/** What the client's probes share. @module */
import type { Answer } from "../answers.ts";

/** Shorter than the first retransmission of a SYN, so that no attempt succeeds at its second try. */
const CONNECT_LIMIT_MS = 900;

export interface Target {
  readonly name: string;
  readonly address: string;
  /** Replaces the usual port of the service. */
  readonly port?: number;
}

export type Report = (answer: Answer) => void;

export function connect(target: Target, usualPort: number): Promise<Deno.TcpConn> {
  const { address, port = usualPort } = target;
  return Deno.connect({ hostname: address, port, signal: AbortSignal.timeout(CONNECT_LIMIT_MS) });
}
