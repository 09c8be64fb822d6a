/**
 * Creates and closes the drivers of one node, and stops the resources of a node that no longer
 * takes part in the cluster.
 *
 * @module
 */
import { peersOf, peerWays } from "../base/cluster/cluster.ts";
import type { KeyRing } from "../base/cluster/key_ring.ts";
import type { NodeId } from "../base/id.ts";
import { deriveKey } from "../base/codec/seal.ts";
import { after, type Millis } from "../base/time.ts";
import type { Timing } from "../base/timing.ts";
import { PersistDriver } from "../config/persist/persist_driver.ts";
import { PeerDriver, type PeerEvents } from "../config/transport/peer_driver.ts";
import { ActionDriver } from "../ha/node/action_driver.ts";
import type { HaEvent } from "../ha/mod.ts";
import { CheckDriver } from "../ha/checks/check_driver.ts";
import { FenceDriver } from "../ha/fencing/fence_driver.ts";
import { WatchdogDriver } from "../ha/node/watchdog_driver.ts";
import { UdpDriver } from "../heartbeat/udp_driver.ts";
import type { ClockPort, Database, Ports } from "../host/ports.ts";
import type { NodeEvent } from "../node/mod.ts";
import { DiskDriver } from "../storage/block_driver.ts";
import type { RuntimeOptions } from "./runtime_options.ts";

/** Numbers that identify which core a frame on the peer channel belongs to. */
export const PEER_STREAM = { config: 2, ha: 3 } as const;

/** The drivers, which perform the I/O that a node's state machine requests. */
export interface Drivers {
  readonly udp: UdpDriver;
  readonly persist: PersistDriver;
  readonly peer: PeerDriver;
  readonly action: ActionDriver;
  readonly watchdog: WatchdogDriver;
  readonly fence: FenceDriver;
  readonly check: CheckDriver;
  readonly disk: DiskDriver;
  /** Replaces the cluster's keys. */
  setKeys(keys: KeyRing): void;
}

/** What the drivers need: the node's environment, and the callbacks for what they receive. */
export interface DriverParts {
  readonly ports: Ports;
  readonly options: RuntimeOptions;
  readonly database: Database;
  readonly timing: () => Timing;
  readonly feed: (event: NodeEvent) => void;
  readonly onFrame: (from: NodeId, stream: number, bytes: Uint8Array) => void;
  readonly onSend: Required<PeerEvents>["onSend"];
  readonly onPeer: Required<PeerEvents>["onPeer"];
  /** Returns a join ticket's session key; null if the ticket is unknown or no longer valid. */
  readonly ticketKey: (ticket: string) => Uint8Array | null;
  readonly onFatal: (why: string) => void;
}

/**
 * Creates the drivers. Throws if an address is unavailable, and leaves nothing open in that case.
 */
export function makeDrivers(parts: DriverParts): Drivers {
  const { ports, options, database, timing, feed, onFrame, onSend, onPeer, ticketKey, onFatal } =
    parts;
  const { self, boot, clusterKey, otherKey = null, spec, bind, canWaitToBind: canWait } = options;
  const { clock, random, udp, tcp } = ports;
  const onMissing = (why: string) => logMissingAddress(options, why);
  const made: { close(): void }[] = [];
  const keep = <T extends { close(): void }>(driver: T): T => {
    made.push(driver);
    return driver;
  };
  try {
    const persist: PersistDriver = keep(
      new PersistDriver({
        ...{ database, clock, onFatal },
        send: (to, bytes) => peer.send(to, PEER_STREAM.config, bytes),
        feed: (event) => feed({ stream: "config", event }),
      }),
    );
    const heartbeat = keep(
      new UdpDriver(
        { udp, clock, bind: bind.links, onMissing, canWait },
        (event) => feed({ stream: "heartbeat", event }),
      ),
    );
    const peer: PeerDriver = keep(
      new PeerDriver({
        ...{ tcp, clock, random, clusterKey, otherKey, ticketKey },
        self: { node: self, boot },
        cluster: spec.id,
        listen: peerWays(bind),
        onMissing,
        canWait,
        members: peersOf(spec, self),
      }, {
        ...{ onFrame, onSend, onPeer },
        onJoinFrame: (session, ticket, bytes) =>
          feed({ stream: "join", event: { kind: "session-frame", session, ticket, bytes } }),
        onJoinClose: (session) =>
          feed({ stream: "join", event: { kind: "session-closed", session } }),
      }),
    );
    const disk = keep(
      new DiskDriver({
        ...{ port: ports.disk, clock, callMs: () => timing().diskCallMs },
        feed: (event) => feed({ stream: "storage", event }),
      }),
    );
    const feedHa = (event: HaEvent) => feed({ stream: "ha", event });
    // Keep track of key renewals: both ends of a live migration derive its encryption key from the
    // current cluster key.
    let current = clusterKey;
    const migrationKey = (name: string) => deriveKey(current, `pentad migration ${name}`);
    const setKeys = (keys: KeyRing) => {
      current = keys.clusterKey;
      peer.setKeys(keys);
    };
    const actionPorts = { ...ports, migrationKey, inspector: options.hostInspector?.() };
    const action = new ActionDriver(actionPorts, feedHa, options.hostDrivers);
    const watchdog = new WatchdogDriver(ports.watchdog, feedHa);
    const fence = new FenceDriver(ports.fence, feedHa);
    const check = new CheckDriver(ports, feedHa);
    return { persist, udp: heartbeat, peer, disk, action, watchdog, fence, check, setKeys };
  } catch (error) {
    for (const driver of made) driver.close();
    throw error;
  }
}

function logMissingAddress(options: DriverParts["options"], why: string): void {
  const text = `${why}; pentad will keep trying`;
  options.onSaying?.({ stream: "heartbeat", text, routine: false, because: null });
}

/**
 * Ends all communication with other nodes and with the disks. Resources keep running for as long as
 * this node holds its lease. If `speaks` is true, the peer channel stays open so that the node can
 * still send frames to the other members; the caller closes it later.
 */
export function closeDrivers({ udp, peer, persist, disk, check }: Drivers, speaks: boolean): void {
  for (const driver of [udp, persist, disk, check]) driver.close();
  if (speaks) peer.deafen();
  else peer.close();
}

/**
 * Stops all resources of a node that no longer takes part in the cluster, and only then disarms the
 * watchdog. Nothing feeds the watchdog in the meantime: if the resources do not stop in time, it
 * resets the host, which the other nodes rely on. Calls `done` once nothing is left running.
 */
export function standDown(
  { action, watchdog }: Drivers,
  { clock, againMs }: { readonly clock: ClockPort; readonly againMs: Millis },
  done: () => void,
): void {
  action.perform({ kind: "guard-until", until: clock.now() });
  const again = clock.timer(kill);
  function kill(): void {
    action.killAll((failure) => {
      // Retry if killing the resources failed. That happens, for instance, if the keeper process
      // was lost; a new keeper will have started by the next attempt.
      if (failure !== null) return again.set(after(clock.now(), againMs));
      watchdog.perform({ kind: "watchdog-disarm" });
      done();
    });
  }
  kill();
}
