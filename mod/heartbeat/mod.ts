/**
 * The heartbeat core: members, views, votes, and the proof that a majority hears this node.
 *
 * @module
 */
export type { PlainPacket } from "./packet_gate.ts";
export { HeartbeatCore } from "./core.ts";
export type { HeartbeatEffect, HeartbeatEvent, HeartbeatOptions, HeartbeatView } from "./events.ts";
export { expectedVotes, neededVotes } from "./quorum.ts";
export { PACKET_BYTES_MAX } from "./wire.ts";
