/**
 * The only tables that connect the five cores: which cores receive each fact (a state change that a
 * core announces), and which cores serve each request. The cores take their turns in the order in
 * which they are listed.
 *
 * @module
 */
import type { Fact, Request, StreamName } from "../streams.ts";

/**
 * The cores that receive each kind of fact (a state change that a core announces). A fact without
 * receivers is only for observers, such as the status document.
 */
export const HEARD_BY: Readonly<Record<Fact["fact"], readonly StreamName[]>> = {
  "heartbeat.view": ["config", "ha", "storage"],
  "heartbeat.member": ["config", "ha", "storage", "join"],
  "heartbeat.link": [],
  "heartbeat.proof": ["config", "storage"],
  "heartbeat.lease": ["ha"],
  "heartbeat.agreed": ["ha"],
  "heartbeat.twin": ["config"],
  "heartbeat.rewound": [],
  "config.spec": ["heartbeat", "ha", "storage", "join"],
  "config.open": ["heartbeat"],
  "config.description": ["heartbeat"],
  "config.position": ["heartbeat", "ha"],
  "config.applied": ["ha", "join"],
  "config.outcome": ["ha", "join"],
  "config.barrier": ["ha"],
  "config.shared": ["storage"],
  "config.diverged": [],
  "config.verified": [],
  "config.yielded": [],
  "config.forced": [],
  "ha.guard": ["storage"],
  "ha.empty": ["storage", "config"],
  "ha.clear": ["storage"],
  "ha.writable": ["config"],
  "ha.restartable": [],
  "ha.restarted": ["storage"],
  "ha.sole-owner": ["storage"],
  "ha.departed": ["heartbeat"],
  "ha.reboot": [],
  "ha.answer": [],
  "ha.vitals": ["heartbeat", "storage", "config"],
  "ha.resource": [],
  "ha.dc": [],
  "ha.takeover": [],
  "storage.pulse": ["heartbeat", "ha"],
  "storage.echo": ["heartbeat"],
  "storage.witness": ["heartbeat", "config", "ha"],
  "storage.early-vote": ["config"],
  "storage.witness-heard": ["heartbeat"],
  "storage.witness-reach": ["ha"],
  "storage.lost": ["ha"],
  "storage.swapped": ["config"],
  "storage.fenced": ["ha"],
  "storage.disk": [],
  "storage.tested": [],
  "storage.distress": [],
  "join.member": [],
  "join.ticket": [],
  "join.revoked": [],
  "join.keys": ["heartbeat"],
};

/** The cores that handle each kind of request. */
export const SERVED_BY: Readonly<Record<Request["request"], readonly StreamName[]>> = {
  "heartbeat.await-silence": ["heartbeat"],
  "config.propose": ["config"],
  "config.propose-all": ["config"],
  "config.change-spec": ["config"],
  "config.barrier": ["config"],
  "config.transfer": ["config"],
  "config.force-single": ["config"],
  "config.verify": ["config"],
  "config.log": ["config"],
  "config.show-status": ["config"],
  "storage.swap": ["storage"],
  "storage.fence": ["storage"],
  "storage.distress": ["storage"],
  "storage.await-record": ["storage"],
  "storage.pulse-now": ["storage"],
  // Once the HA core reports that nothing runs here, the storage core writes the shutdown marker,
  // and the config core hands over leadership and stops standing for election.
  "ha.shutdown": ["storage", "config", "ha"],
  "ha.restart": ["ha"],
  "ha.hold-starts": ["ha"],
  "ha.restart-resources": ["ha"],
  "ha.reload": ["ha"],
  "ha.confirm-dead": ["ha"],
  "join.invite": ["join"],
  "join.revoke": ["join"],
};
