/**
 * The registry of reasons for everything that the cluster does on its own, each with a sentence
 * that explains it. The cores attach a `Reason` to their decisions, and `status`, `events` and `ha
 * log` print it.
 *
 * @module
 */

/** All codes with their sentences. `{name}` is replaced by the reason's argument of that name. */
export const REASONS = {
  "heartbeat.started": "{node} has started sending heartbeats",
  "heartbeat.heard": "{node} is reachable on {links} of {all} links",
  "heartbeat.silent": "no heartbeat from {node} for {ms} ms; more than {max} missed in a row",
  "heartbeat.isolated":
    "no heartbeat from {node} for {ms} ms, but it is still writing to the witness or shared disk",
  "heartbeat.heard-elsewhere":
    "no heartbeat from {node} for {ms} ms, but another member is still receiving its heartbeats",
  "heartbeat.unheard":
    "{node} is alive, but a majority has not heard from it for {ms} ms, so it must not run " +
    "anything",
  "heartbeat.rebooted": "{node} has restarted",
  "heartbeat.waiting":
    "{node} has booted again, or was cloned: it is accepted once its previous incarnation has " +
    "been silent for {ms} ms",
  "heartbeat.clone":
    "{node} still hears another host with this node's identity, so this host starts nothing",
  "heartbeat.rewound":
    "{node} received heartbeat {theirs} from this node, which has only sent up to {ours}: this " +
    "host's memory was reverted to an earlier state",
  "heartbeat.twin":
    "two hosts are running as {node} at the same time (incarnations {boot} and {other})",
  "heartbeat.twin-gone": "only one host is running as {node} now",
  "heartbeat.link-up": "link {link} to {node} works in both directions",
  "heartbeat.link-down": "nothing was received from {node} on link {link} for {ms} ms",
  "heartbeat.link-one-way":
    "link {link} works in one direction only: {node} receives nothing from this node",
  "heartbeat.lossy":
    "{percent} % of the last {beats} heartbeats from {from} to {to} were lost; check the " +
    "cable, the switch and the MTU",
  "heartbeat.loss-ended": "heartbeats from {from} to {to} are arriving reliably again",
  "heartbeat.view": "view {epoch}: {members}; {present} of {expected} votes, {needed} needed",
  "config.elected": "{node} won the election for term {term} with votes from {votes}",
  "config.deposed": "{node} is no longer the leader: the election for term {term} has begun",
  "config.no-majority": "{node} is no longer the leader: no majority has responded for {ms} ms",
  "config.follows": "{node} is the leader in term {term}",
  "config.no-leader": "no contact with a leader for {ms} ms",
  "config.cascade":
    "{node} may have transactions that are missing here: according to the witness, only " +
    "{set} may commit changes",
  "config.diverged": "{node} has checksum {theirs} at index {index}, but this node has {mine}",
  "config.odd":
    "{node} has a checksum that differs from the majority's, so it is no longer the leader",
  "config.told-odd": "{node} differs from the majority at index {index}",
  "config.undecided":
    "{node} and {other} differ at index {index}; both pass verification, and there is no " +
    "majority to decide which is wrong",
  "config.damaged": "{what}; {count} of {rows} rows are damaged on the disk",
  "config.mended":
    "{rows} rows of the configuration and the log entries after index {index} were rewritten " +
    "from memory",
  "config.own-damage": "this node's own verification failed: {what}",
  "config.snapshot-needed":
    "the log of {node} ends before index {base}, where this node's log begins",
  "config.snapshot-installed":
    "{node} sent its state as of index {index}; the log continues from there",
  "config.rebuilds":
    "{node} differs from the other nodes and is being rebuilt from this node's state",
  "config.rebuilt-by": "{node} detected the mismatch and is sending its state as of index {base}",
  "config.bad-snapshot": "{node} sent an invalid snapshot: {why}",
  "config.recovering":
    "this node will not vote until it has recovered its data from the other nodes: {why}",
  "config.recovered": "{node} has resent everything up to index {index}",
  "config.unproven": "the database may have been restored from an older copy: {why}",
  "config.peer-recovers": "{node} lost its data and is receiving it again",
  "config.lost":
    "{node} had acknowledged index {match}, but its log ends at {index}: it may be using " +
    "an older copy of its database",
  "config.narrow": "{node} is the leader but cannot reach a member that {to} can reach",
  "config.hands-over": "this node is asking {node} to take over as leader",
  "config.unheard": "no majority has received a heartbeat from {node}, the leader, for {ms} ms",
  "config.kept-lead": "{node} did not take over in time",
  "config.asked-to-lead": "{node}, the leader, asked this node to take over",
  "config.learner-slow":
    "{node} is too slow to vote: each of {rounds} catch-up rounds took more than {ms} ms",
  "config.removed": "{node} was removed from the cluster at index {index}",
  "config.said-removed": "{node} says that this node was removed from the cluster at index {index}",
  "config.forced": "{author} accepted the possible loss of data: {node} is continuing alone",
  "config.shared": "{node} has caught up, so commits need both nodes again",
  "config.write-lost": "the write to {path} was not committed: {why}",
  "config.merge-refused": "the change to {path} was refused: {why}",
  "config.wal-refused":
    "SQLite cannot share a write-ahead log on the mounted tree; use journal_mode=DELETE for " +
    "{path}",
  "config.filling": "the tree is using {used} of {max} {what}",
  "config.lock-expired":
    "the lock {path} has not been renewed for {ms} ms, and another node is waiting for it",
  "ha.elected-dc": "{node} took the manager lock with epoch {epoch}",
  "ha.lost-dc": "no node holds the manager lock",
  "ha.guard-held": "a majority received this node's heartbeat {ms} ms ago",
  "ha.guard-half":
    "nodes with half of the votes received this node's heartbeat {ms} ms ago, so no majority " +
    "can take over its resources",
  "ha.guard-sole-owner": "this node is sole owner of its resources, so it renews its own lease",
  "ha.sole-owner":
    "no other node could take over, so {node} keeps its resources even without a quorum",
  "ha.sole-owner-ended": "{node} needs a quorum again to keep its resources",
  "ha.fence-sole-owner":
    "{node} went silent as sole owner, and may still be serving, so only an administrator can confirm " +
    "its death",
  "ha.guard-lapsed":
    "no majority has received this node's heartbeats for {ms} ms; nothing may run on it now",
  "ha.guard-storage-lost":
    "this node is no longer registered on the witness or shared disk; nothing may run on it now",
  "ha.paused": "{ids} will resume when this node is back in contact, unless another has taken over",
  "ha.resumed": "no other node has taken over {ids}",
  "ha.resume-failed": "the paused resources could not resume yet: {why}",
  "ha.pause-ended": "the paused resources cannot resume: {why}",
  "ha.guard-stuck":
    "some killed resources have not exited yet; until they have, this node must not run anything",
  "ha.placed": "{id} → {node}, which has the highest score: {candidates}",
  "ha.squeezed":
    "{id} → {node}, although it needs {needed} of memory and only {free} is free there; no " +
    "other node has more",
  "ha.power-low":
    "{id} is stopping: no node has mains power, and the battery on {node} is low; it will " +
    "restart when power returns",
  "ha.rebalanced": "{id} is moving from {from} to {node} to balance the load: {gain}",
  "ha.sent": "{id} → {node}, as requested; scores: {candidates}",
  "ha.returned": "{id} → {node}, where it ran before; scores: {candidates}",
  "ha.barred":
    "{id} is staying on {node}: it failed on {others}, where it belongs; once that is fixed, " +
    "move it back with pentad ha relocate",
  "ha.owned": "{id} → {node}, where it is defined",
  "ha.owner-asked": "{id} will move to {to} as soon as {node} reports that it is not running there",
  "ha.given": "the definition of {id} has moved from {from} to {node}; the resource stays stopped",
  "ha.recovered-stopped": "{id} was given to {node} because {from} is down; it stays stopped",
  "ha.no-node": "no node can run {id}: {why}",
  "ha.requested": "the wanted state of {id} is {state}",
  "ha.file-fault": "{file} line {line}: {why}",
  "ha.misnamed-file": "{file} is ignored; it should probably be named {meant}",
  "ha.files-sound": "all lines are valid and in effect",
  "ha.started": "{id} started on {node}",
  "ha.stopped": "{id} stopped on {node}",
  "ha.start-failed": "{id} failed to start on {node}: {why}",
  "ha.stop-failed": "{id} failed to stop on {node}: {why}",
  "ha.stop-forced": "the stop of {id} on {node} was forced: {why}",
  "ha.stop-fenced":
    "{id} failed to stop on {node}, so all resources there are being killed; if anything " +
    "survives, the watchdog will reset the host",
  "ha.monitor-failed": "{id} failed on {node}: {why}",
  "ha.check-failed": "{id} failed check {misses} of {max} on {node}: {why}",
  "ha.check-needs-dependents":
    "{id} has passed no check yet, and a check may need what starts after it",
  "ha.restarted": "{id} is restarting on {node}, attempt {tries} of {max}",
  "ha.restarted-alone":
    "{id} is restarting on {node}, attempt {tries}: without a quorum, no other node can take " +
    "it over",
  "ha.restarted-early":
    "{id} is restarting on {node}, attempt {tries}: the silent node may still hold its disk",
  "ha.shut-down": "{id} has shut down or rebooted on {node}, and is started there again",
  "ha.restart-requested": "an administrator asked for a restart of {id} on {node}",
  "ha.reloaded": "an administrator has reloaded {id} on {node}",
  "ha.not-reloaded": "the reload of {id} has failed on {node}",
  "ha.crash-loop": "{id} has failed {count} times within ten minutes on {node}",
  "ha.hook": "{node} runs the {hook} command of {id}, with the reason {why}",
  "ha.hook-failed": "the {hook} command of {id} failed on {node}: {why}",
  "ha.outdated":
    "{id} is still running on {node} with its old definition; to apply the new one, run pentad " +
    "ha restart {id}",
  "ha.look-failed": "{node} cannot tell whether {id} is already running there: {why}",
  "ha.adopted": "{id} was already running on {node}, and is now managed by pentad",
  "ha.node-fail": "{node} is down; {id} is waiting for proof that the node is dead",
  "ha.fence-wait":
    "{node} is considered dead: it has been unreachable for {ms} ms, so its lease has expired " +
    "and its watchdog has had time to fire",
  "ha.fence-unarmed":
    "{node} had no watchdog, so only an administrator or the shared disk can prove its death",
  "ha.fence-shot":
    "the resources on {node} are waiting for proof that the node is dead; fence devices: {devices}",
  "ha.fence-failed": "fence device {device} has not confirmed that {node} is off: {why}",
  "ha.fence-off": "{node} is considered dead: its fence device reports that the power is off",
  "ha.fence-on": "the node had been powered off by fencing",
  "ha.fence-found-off": "its fence device reported that the power was off",
  "ha.fence-device": "fence device {device} cannot control power to {node}: {why}",
  "ha.fence-device-well": "fence device {device} can control power to {node} again",
  "ha.clean-stop": "{node} reported that it is no longer running anything",
  "ha.self-fenced": "{node} reported that it fenced itself",
  "ha.node-failed": "{node} reported a failure: {why}",
  "ha.storage-proof": "{node} can no longer write: its key was removed from every disk",
  "ha.address-expired": "{node} has been silent for {ms} ms, so its kernel has removed the address",
  "ha.gate-closed":
    "{node} has been silent for {ms} ms, so its kernel drops the packets, and it confirms no write",
  "ha.replication-proof":
    "{node} has been silent for {ms} ms, and confirms no write once the other copy has left it",
  "ha.confirmed-dead": "an administrator confirmed that {node} is dead",
  "ha.takeover": "takeover: {id} from {from} to {node}, reason={why}",
  "ha.migrated": "{id} is moving from {from} to {node}: {why}",
  "ha.handed-over": "{id} was live-migrated from {from} to {node}",
  "ha.migration-failed": "{id} is still running on {node} because it could not be migrated: {why}",
  "ha.migration-refused": "{node} refused the migration of {id}: {why}",
  "ha.transferring": "{from} is moving {id} to {node}, with its definition and its local disks",
  "ha.uncovered":
    "{id} may run on {node} without pentad, so it waits until {node} is back or known to be off",
  "ha.transfer-error": "the migration of {id} from {node} ended with an error: {why}",
  "ha.transfer-failed": "{id} stays on {node} because it could not be moved to {to}: {why}",
  "ha.rule-moved": '{id} is moving from {from} to {node}: rule "{rule}": {why}',
  "ha.rule-stopped":
    '{id} is stopping on {node}, and no other node can run it: rule "{rule}": {why}',
  "ha.instance-unknown": "{node} is down, so it is unknown whether {id} is running there",
  "ha.instances-run": "{id} is running on {nodes}",
  "ha.instance-stopped": "{id} is stopping on {node}: {why}",
  "ha.failback": '{id} is moving back from {from} to {node}, which rule "{rule}" prefers',
  "ha.check-failing": 'check "{check}" has begun to fail on {node}: {why}',
  "ha.check-passing": 'check "{check}" passes again on {node}',
  "ha.check-flapping":
    'check "{check}" passes again on {node}, but keeps failing, so it must pass for {seconds} s ' +
    "before it attracts resources",
  "ha.evicted": "{id} is leaving {from} for {node}: {why}",
  "ha.outweighed": '{id} is moving from {from} to {node}, which check "{check}" gives more weight',
  "ha.drained": "{id} is moving from {from} to {node}: {from} is in maintenance",
  "ha.kept": "{id} is staying on {node}, which is in maintenance: {why}",
  "ha.parting": "{node} is shutting down; its resources: {parting}",
  "ha.reboot": "a reboot was requested, and {node} is no longer running anything",
  "ha.parted": "{id} is moving from {from} to {node}: {from} is shutting down",
  "ha.home": "{id} is moving back from {from} to {node}, where it ran before",
  "ha.frozen": "{id} is waiting for {node}, which was shut down, to return",
  "ha.thawed": "{node} is back, so {id} will stay there",
  "ha.waits-for": '{id} will start after {other}, as required by rule "{rule}"',
  "ha.perhaps-renamed":
    "{id} may be a duplicate of {other}, which was removed, so it will not start until " +
    "{other} has stopped",
  "ha.renamed":
    "{id} is a duplicate of {other}, which was removed, so it will not start until {other} " +
    "has stopped",
  "ha.needs": '{id} may run only while {other} is running, as required by rule "{rule}"',
  "ha.too-few": '{id} needs at least {needed} to be running, as required by rule "{rule}"',
  "ha.stops-after": '{id} will stop after {other}, as required by rule "{rule}"',
  "ha.order-refused": "{id} is not moved to {node}: {why}",
  "ha.order-dropped": 'the command "{order}" was ignored: {why}',
  "ha.disarmed":
    "HA was disarmed: nothing will be started, stopped, moved or fenced until it is armed again",
  "ha.disarmed-refused": 'the command "{order}" was ignored: HA is disarmed',
  "ha.disarm-refused": "HA cannot be disarmed now: {why}",
  "ha.arming": "HA will be armed again once every node reports that it holds its lease",
  "ha.armed": "every live node reported that it holds its lease",
  "ha.unconfirmed-restart":
    "no other member has confirmed that this node is not running on another host too, so it " +
    "starts nothing until it has held its lease for {ms} ms",
  "ha.guard-suspended": "HA is disarmed: resources on {node} keep running without a lease",
  "ha.restart-announced":
    "the daemon of {node} is restarting, and its resources may run without it for {ms} ms",
  "ha.restart-unannounced": "the next daemon must be ready before the usual lease expires: {why}",
  "ha.restart-overdue": "{node} has not come back from the restart of its daemon",
  "ha.fence-disarmed":
    "{node} went silent while HA was disarmed, so only an administrator or the shared disk can " +
    "prove its death",
  "ha.node-back": "{node} is reachable again",
  "ha.gave-up": "{id} failed on {node} and will not be moved again ({others}): {why}",
  "ha.retried": "retrying {id}, because the cause of its failure may have been fixed",
  "ha.recovered": "{id} is running on {node} after {retries} retries",
  "ha.invalid": "{id} cannot run on any node as currently defined: {why}",
  "storage.ready": "disk {disk} has the cluster's label, and this node is registered on it",
  "storage.disk-lost": "disk {disk} is not responding: {why}",
  "storage.pulse-seen": "{node} is writing its disk heartbeat",
  "storage.pulse-silent": "{node} has not written a disk heartbeat for {ms} ms",
  "storage.sole-copy":
    "{node} has the only current copy of a database or disk, so it may claim the vote first",
  "storage.head-start":
    "{node} holds {theirs} disk locks and this node holds {ours}, so {node} may claim the " +
    "witness vote {ms} ms earlier",
  "storage.claimed": "this node has the witness vote: it removed {node} with PREEMPT AND ABORT",
  "storage.claimed-plain":
    "this node has the witness vote: it removed {node}, and then waited for writes that were " +
    "still pending",
  "storage.claim-alone": "this node has the witness vote: no other node is registered",
  "storage.early-vote": "writes wait for the copy on {node}, which has missed two heartbeats",
  "storage.claim-lost": "the claim failed: {why}",
  "storage.registration-lost":
    "another host removed this node's registration from disk {disk}, as happens when a node " +
    "loses a tie-break",
  "storage.forgotten":
    "disk {disk} lost all its registrations: it was reset, or the registrations were cleared",
  "storage.unfence-waits":
    "this node is not registered on disk {disk}; it will register once no resources are " +
    "running here, or once the other nodes hear from it",
  "storage.witness-out":
    "a node has been unable to reach the witness {disk} for {seconds} s, so no node can " +
    "take over, and each node will keep its own resources running if the other fails",
  "storage.witness-in": "both nodes can reach the witness {disk}, so its vote counts",
  "storage.witness-released":
    "both nodes are taking part in commits again, so the witness vote was released",
  "storage.tested": "disk {disk} passed its self-test",
  "storage.tested-short": "the self-test of disk {disk} could not confirm that {what}",
  "storage.no-abort":
    "disk {disk} has not confirmed that it aborts the writes of a removed node, so such " +
    "writes may still reach it",
  "storage.fenced": "{node} can no longer write to disk {disk}",
  "storage.pill-left":
    "in case {node} is still alive, this node left a command on the disk telling it to stop " +
    "its resources",
  "storage.pill-read":
    "{node} left a command on the disk telling this node to stop its resources; all of them " +
    "are being killed",
  "join.invited": "a single-use join ticket was created; it is valid for {ms} ms",
  "join.revoked": "an administrator revoked the ticket",
  "join.key": "the cluster key was renewed: this node now uses key {id}",
  "join.key-strange": "this node does not have the cluster key {id}: it missed a renewal",
  "join.denied": 'the host "{node}" may not join: {why}',
  "join.learner": "{node} is joining as a learner",
  "join.promoted": "{node} has caught up and is now a voter",
} as const satisfies Readonly<Record<string, string>>;

/** A stable code from {@link REASONS}. */
export type ReasonCode = keyof typeof REASONS;

/** True for a code from {@link REASONS}. */
export function isReasonCode(text: string): text is ReasonCode {
  return Object.hasOwn(REASONS, text);
}

/** The reason for a decision: a code and the values for its sentence. */
export interface Reason {
  readonly code: ReasonCode;
  readonly args: Readonly<Record<string, string | number>>;
}

/** Builds a reason. */
export function reason(code: ReasonCode, args: Reason["args"] = {}): Reason {
  return { code, args };
}

/** Returns the text of an event followed by its reason, if it has one. */
export function withReason(text: string, because: Reason | null): string {
  return because === null ? text : `${text}  (${formatReason(because)})`;
}

/**
 * Formats a reason by filling its arguments into its message template; a missing argument prints as
 * `?`.
 */
export function formatReason({ code, args }: Reason): string {
  return REASONS[code].replace(/\{(\w+)\}/g, (_whole, name: string) => String(args[name] ?? "?"));
}
