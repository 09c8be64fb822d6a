/**
 * The heartbeat core: members, views, votes, and the proof that a majority hears this node.
 *
 * @module
 */
export type { PlainPacket } from "./packet_gate.ts";
export { HeartbeatCore } from "./core.ts";
export type { HeartbeatEffect, HeartbeatEvent } from "./events.ts";
