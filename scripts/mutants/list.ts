/**
 * The list of all mutants, which are deliberate mistakes that a test must catch (`mutants.ts`).
 *
 * @module
 */
import { CLIENT_MUTANTS } from "./footprint/clients.ts";
import { type Mutant, PAIR, THREE } from "./mutant.ts";
import { DISK_MUTANTS } from "./reservations.ts";
import { ADOPTION_MUTANTS } from "./ha/adoption.ts";
import { ADDRESS_MUTANTS } from "./ha/addresses.ts";
import { GATE_MUTANTS } from "./ha/gate.ts";
import { CHECK_MUTANTS } from "./ha/checks.ts";
import { SOLE_NODE_MUTANTS } from "./ha/sole_owner.ts";
import { CLONE_MUTANTS } from "./clones.ts";
import { CLUSTER_OPERATION_MUTANTS } from "./operations/cluster.ts";
import { RETENTION_MUTANTS } from "./operations/snapshots.ts";
import { UPDATE_MUTANTS } from "./operations/update.ts";
import { CLUSTER_FILE_MUTANTS } from "./operations/cluster_file.ts";
import { CONSOLE_MUTANTS } from "./console/server.ts";
import { COMPARISON_MUTANTS } from "./footprint/comparison.ts";
import { REMEDY_MUTANTS } from "./footprint/remedies.ts";
import { PATH_MUTANTS } from "./footprint/paths.ts";
import { GAP_MUTANTS } from "./footprint/records.ts";
import { STATUS_MUTANTS } from "./footprint/status.ts";
import { SOLE_DATA_MUTANTS } from "./ha/sole_data.ts";
import { POOL_MUTANTS } from "./operations/pool.ts";
import { COPIES_MUTANTS } from "./copies.ts";
import { DATABASE_MUTANTS } from "./databases.ts";
import { DRILL_MUTANTS } from "./drill.ts";
import { FENCING_MUTANTS } from "./fencing.ts";
import { GUEST_MUTANTS } from "./proxmox/guests.ts";
import { HA_FILE_MUTANTS } from "./proxmox/ha_files.ts";
import { INTEGRITY_MUTANTS } from "./integrity.ts";
import { LOCK_MUTANTS } from "./locks.ts";
import { MODE_MUTANTS } from "./disarm.ts";
import { AGENT_MUTANTS } from "./agents.ts";
import { COVERAGE_MUTANTS } from "./ha/coverage.ts";
import { TRANSFER_MUTANTS } from "./ha/transfers.ts";
import { MIGRATION_MUTANTS } from "./migration.ts";
import { MEMBER_MUTANTS } from "./members.ts";
import { DISK_OPERATION_MUTANTS } from "./operations/disks.ts";
import { DRILL_OPERATION_MUTANTS } from "./operations/drills.ts";
import { BACKUP_RECOVERY_MUTANTS } from "./operations/recovery.ts";
import { RESTORE_MUTANTS } from "./operations/restore.ts";
import { RUNNER_MUTANTS } from "./operations/runner.ts";
import { PACEMAKER_MUTANTS } from "./operations/pacemaker.ts";
import { IN_PLACE_MUTANTS } from "./operations/in_place.ts";
import { BACKUP_MUTANTS } from "./operations/backups.ts";
import { JOB_MUTANTS } from "./operations/jobs.ts";
import { PROTECT_MUTANTS } from "./operations/protect.ts";
import { SERVER_COMPARISON_MUTANTS } from "./operations/server_comparison.ts";
import { STORAGE_COMPARISON_MUTANTS } from "./operations/storage.ts";
import { PLACE_MUTANTS } from "./places.ts";
import { PROTECTION_MUTANTS } from "./ha/protection.ts";
import { INSTANCE_MUTANTS } from "./ha/instances.ts";
import { NEEDS_MUTANTS } from "./ha/needs.ts";
import { FIRST_LEASE_MUTANTS } from "./ha/first_lease.ts";
import { PAUSE_MUTANTS } from "./ha/pause.ts";
import { SERVER_START_MUTANTS } from "./ha/server.ts";
import { SERVER_NETWORK_MUTANTS } from "./ha/server_network.ts";
import { PADDING_MUTANTS } from "./ha/padding.ts";
import { WATCHDOG_MUTANTS } from "./ha/watchdog.ts";
import { POLICY_MUTANTS } from "./ha/policy.ts";
import { PREPARATION_MUTANTS } from "./ha/preparation.ts";
import { IPC_MUTANTS } from "./proxmox/ipc.ts";
import { REQUEST_MUTANTS } from "./ha/requests.ts";
import { RESTART_MUTANTS } from "./ha/restart.ts";
import { READINESS_MUTANTS } from "./ha/readiness.ts";
import { RECORD_MUTANTS } from "./records.ts";
import { RECOVERY_MUTANTS } from "./recovery.ts";
import { TAIL_MUTANTS } from "./tail.ts";
import { JOIN_MUTANTS } from "./join.ts";
import { LOAD_MUTANTS } from "./load.ts";
import { RULES_MUTANTS } from "./rules.ts";
import { SCHEDULED_MUTANTS } from "./scheduled_copies.ts";
import { SNAPSHOT_MUTANTS } from "./snapshot.ts";
import { EARLY_VOTE_MUTANTS } from "./ha/early_vote.ts";
import { STORAGE_MUTANTS } from "./storage.ts";
import { VM_DISK_MUTANTS } from "./vm_disks.ts";
import { VOLUME_MUTANTS } from "./proxmox/volumes.ts";

/** All mutants, in the order in which they run. */
export const MUTANTS: readonly Mutant[] = [
  {
    name: "vote not persisted",
    file: "config/raft/election.ts",
    find: "  raft.persist({ hardState: raft.hardState() });\n  reply(granted);",
    put: "  raft.effects.push();\n  reply(granted);",
    shape: THREE,
    seeds: 400,
  },
  {
    name: "ack before persist",
    file: "config/persist/persist_driver.ts",
    find: "if (eager || this.#barrier <= this.#durable)",
    put: "if (eager || this.#barrier <= Infinity)",
    shape: THREE,
    seeds: 400,
    from: 30,
  },
  {
    name: "vote for a shorter log",
    file: "config/raft/election.ts",
    find: "const upToDate = mayVote(raft, from, raft.log.isUpToDate(lastTerm, lastIndex));",
    put: "const upToDate = mayVote(raft, from, lastTerm + lastIndex >= 0);",
    shape: THREE,
    seeds: 400,
  },
  {
    name: "log not matched before it is extended",
    file: "config/raft/replication.ts",
    find: "if (raft.log.termAt(prevIndex) !== prevTerm) {",
    put: "if (raft.log.termAt(prevIndex) === undefined) {",
    shape: THREE,
    seeds: 400,
    from: 40,
  },
  {
    name: "retried transaction applied twice",
    file: "config/state/state_machine.ts",
    find: "if (before !== undefined && before.index + REQUEST_WINDOW >= index)",
    put: "if (before !== undefined && before.index + REQUEST_WINDOW < index)",
    shape: THREE,
    seeds: 100,
  },
  {
    name: "lease counted from receive instead of send time",
    file: "ha/core.ts",
    find: "const turn = this.#lease.prove(provenAt, timing.leaseMs, now);",
    put: "const turn = this.#lease.prove(now, timing.leaseMs, now);",
    shape: THREE,
    seeds: 400,
  },
  {
    name: "fence wait without watchdog time",
    file: "ha/manager/death.ts",
    find: "silence >= waitMsOf(timing, isUnpadded)",
    put: "silence >= timing.leaseMs",
    shape: THREE,
    seeds: 400,
    from: 80,
  },
  {
    name: "no fence wait at all",
    file: "ha/manager/death.ts",
    find: "silence >= waitMsOf(timing, isUnpadded)",
    put: "silence >= timing.deadMs",
    shape: THREE,
    seeds: 400,
    from: 80,
  },
  {
    name: "command of a replaced manager obeyed",
    file: "ha/manager/transactions.ts",
    find: `    { path: LOCK, version: epoch },
    { path: STATUS_FILE, version: files.statusVersion },`,
    put: "",
    // The mistake has an effect only if the command is in transit until its sender has been
    // replaced, declared dead, and come back. Random seeds hardly ever do that, so a scripted test
    // does.
    shape: "tests/ha/epoch_test.ts",
    seeds: 1,
  },
  {
    name: "silence that ended before the fence decision proves a node's death",
    file: "ha/manager/death.ts",
    find: "if (health.silentUntil < fencedSince) return null;",
    put: "",
    shape: "tests/ha/late_fence_test.ts",
    seeds: 1,
  },
  {
    name: "a death confirmation is accepted although the node is alive",
    file: "ha/manager/death.ts",
    find: "if (confirmed && !lives) return",
    put: "if (confirmed) return",
    shape: "tests/ha/manager/death_test.ts",
    seeds: 1,
  },
  {
    name: "this node's last sign of life from a peer counts as the last in the cluster",
    file: "heartbeat/roster.ts",
    find: "const boot = isLost && !this.#isLast(peer) ? null : peer.boot;",
    put: "const boot = peer.boot;",
    shape: "tests/heartbeat/death_test.ts",
    seeds: 1,
  },
  {
    name: "a minority is enough to prove a node's silence",
    file: "heartbeat/roster.ts",
    find: "return silenceOf(counted, neededVotes(spec));",
    put: "return silenceOf(counted, neededVotes(spec) - 1);",
    shape: "tests/heartbeat/unheard_test.ts",
    seeds: 1,
  },
  {
    name: "a shutdown marker is trusted during the lease of a newer incarnation",
    file: "ha/manager/death.ts",
    find: "if (silence < timing.leaseMs + timing.slackMs) return null;",
    put: "if (silence < 0) return null;",
    shape: "tests/ha/manager/death_test.ts",
    seeds: 1,
  },
  {
    name: "failed resource moved after a report that is not final",
    file: "ha/manager/failure_policy.ts",
    find: 'return { next: { ...old, state: "relocate", target: choice.node, tried }, because };',
    put: "return { next: { ...old, node: choice.node, tried }, because };",
    shape: "tests/ha/manager/final_word_test.ts",
    seeds: 1,
  },
  {
    name: "start without a read barrier",
    file: "ha/core.ts",
    find: "this.#barrierTenure === this.#lease.tenure;\n  }",
    put: "this.#barrierTenure >= 0;\n  }",
    shape: THREE,
    seeds: 400,
  },
  {
    name: "watchdog reset after the lease expired",
    file: "ha/node/watchdog.ts",
    find: "if (!held || !this.isRunning",
    put: "if (!this.isRunning",
    shape: THREE,
    seeds: 100,
    from: 30,
  },
  {
    name: "watchdog loaded where another program holds or wants one",
    file: "host/linux/watchdog/softdog.ts",
    find: "if (claim !== null) return claim;",
    put: "",
    shape: "tests/host/watchdog/watchdog_test.ts",
    seeds: 1,
  },
  {
    name: "quorum needs one vote too few",
    file: "heartbeat/quorum.ts",
    find: "return Math.floor(expectedVotes(spec) / 2) + 1;",
    put: "return Math.floor(expectedVotes(spec) / 2);",
    shape: THREE,
    seeds: 400,
  },
  {
    name: "old-term entry committed by count",
    file: "config/raft/replication.ts",
    find: "if (index > raft.commit && raft.log.termAt(index) === raft.term)",
    put: "if (index > raft.commit)",
    // The mistake has an effect only after five unlikely steps in a certain order (Raft
    // dissertation, figure 3.7), so a scripted test runs them instead of random seeds.
    shape: "tests/config/raft/commit_test.ts",
    seeds: 1,
  },
  {
    name: "leader counts its own entry before it is durable",
    file: "config/raft/replication.ts",
    find: "if (id === raft.self) return raft.durable;",
    put: "if (id === raft.self) return raft.log.last;",
    shape: "tests/config/raft/commit_test.ts",
    seeds: 1,
  },
  {
    name: "client receives the result of another entry at the same index",
    file: "config/client/requests.ts",
    find: "if (asked.term !== term) return;",
    put: "if (asked.term < 0) return;",
    // A node that lost the leadership normally forgets its clients before this check, which hides
    // the mistake. So this change removes that step.
    aids: [{
      file: "config/core.ts",
      find: "    this.#noteLead();\n    this.#settle();",
      put: "    this.#settle();",
    }, {
      // A follower normally answers before it applies the entries that it has received, and by then
      // it has forgotten its clients. So this change makes it apply them immediately.
      file: "config/core.ts",
      find: "    if (raft.applyAt !== NEVER) return;\n",
      put: "",
    }],
    shape: "tests/config/client/promise_test.ts",
    seeds: 1,
  },
  {
    name: "witness register of a newer term extended",
    file: "config/raft/membership.ts",
    find: "witness.register.term > raft.term) return deposed(raft);",
    put: "witness.register.term < 0) return deposed(raft);",
    shape: "tests/config/client/promise_test.ts",
    seeds: 1,
  },
  {
    name: "witness and data node change by one majority",
    file: "config/raft/quorum.ts",
    find: "(old.witness === young.witness ? 0 : 1);",
    put: "(old.witness === young.witness ? 0 : 0);",
    shape: "tests/config/client/promise_test.ts",
    seeds: 1,
  },
  ...SNAPSHOT_MUTANTS,
  ...STORAGE_MUTANTS,
  ...EARLY_VOTE_MUTANTS,
  ...PACEMAKER_MUTANTS,
  ...JOB_MUTANTS,
  ...BACKUP_MUTANTS,
  ...CLIENT_MUTANTS,
  ...PROTECT_MUTANTS,
  ...IN_PLACE_MUTANTS,
  ...PLACE_MUTANTS,
  ...SERVER_COMPARISON_MUTANTS,
  ...STORAGE_COMPARISON_MUTANTS,
  ...PROTECTION_MUTANTS,
  ...DISK_MUTANTS,
  ...RECOVERY_MUTANTS,
  ...TAIL_MUTANTS,
  ...IPC_MUTANTS,
  ...RULES_MUTANTS,
  ...ADOPTION_MUTANTS,
  ...CHECK_MUTANTS,
  ...ADDRESS_MUTANTS,
  ...GATE_MUTANTS,
  ...HA_FILE_MUTANTS,
  ...GUEST_MUTANTS,
  ...INTEGRITY_MUTANTS,
  ...AGENT_MUTANTS,
  ...PADDING_MUTANTS,
  ...WATCHDOG_MUTANTS,
  ...PAUSE_MUTANTS,
  ...FIRST_LEASE_MUTANTS,
  ...SERVER_START_MUTANTS,
  ...SERVER_NETWORK_MUTANTS,
  ...POLICY_MUTANTS,
  ...PREPARATION_MUTANTS,
  ...READINESS_MUTANTS,
  ...INSTANCE_MUTANTS,
  ...NEEDS_MUTANTS,
  ...MIGRATION_MUTANTS,
  ...TRANSFER_MUTANTS,
  ...COVERAGE_MUTANTS,
  ...MEMBER_MUTANTS,
  ...LOCK_MUTANTS,
  ...MODE_MUTANTS,
  ...COPIES_MUTANTS,
  ...POOL_MUTANTS,
  ...SOLE_DATA_MUTANTS,
  ...CONSOLE_MUTANTS,
  ...COMPARISON_MUTANTS,
  ...REMEDY_MUTANTS,
  ...PATH_MUTANTS,
  ...GAP_MUTANTS,
  ...STATUS_MUTANTS,
  ...SCHEDULED_MUTANTS,
  ...RECORD_MUTANTS,
  ...RUNNER_MUTANTS,
  ...RESTORE_MUTANTS,
  ...BACKUP_RECOVERY_MUTANTS,
  ...DISK_OPERATION_MUTANTS,
  ...VM_DISK_MUTANTS,
  ...VOLUME_MUTANTS,
  ...DATABASE_MUTANTS,
  ...DRILL_MUTANTS,
  ...DRILL_OPERATION_MUTANTS,
  ...FENCING_MUTANTS,
  ...CLONE_MUTANTS,
  ...SOLE_NODE_MUTANTS,
  ...CLUSTER_FILE_MUTANTS,
  ...CLUSTER_OPERATION_MUTANTS,
  ...UPDATE_MUTANTS,
  ...RETENTION_MUTANTS,
  ...LOAD_MUTANTS,
  ...REQUEST_MUTANTS,
  ...RESTART_MUTANTS,
  ...JOIN_MUTANTS,
  {
    name: "witness register's set ignored by both the claim and the vote",
    file: "config/raft/witness.ts",
    find: "if (!register.set.includes(node)) return",
    put: "if (register.set.length > 2) return",
    aids: [{
      file: "storage/tie_break/race.ts",
      find: "if (first !== null && !first.register.set.includes(context.self)) {",
      put: "if (first !== null && first.register.set.length > 2) {",
    }],
    shape: PAIR,
    seeds: 400,
  },
  {
    name: "echo counted from its arrival",
    file: "heartbeat/core.ts",
    find: "this.#proof.recordAck(peer.member.id, sentAt);",
    put: "this.#proof.recordAck(peer.member.id, now);",
    shape: THREE,
    seeds: 50,
  },
  {
    name: "echo for an unaccepted incarnation counts as proof",
    file: "heartbeat/core.ts",
    find: "if (echo?.accepted === true && sentAt !== null) {",
    put: "if (echo !== undefined && sentAt !== null) {",
    shape: "tests/heartbeat/death_test.ts",
    seeds: 1,
  },
  {
    name: "the witness's evidence counts for the time before it had a vote",
    file: "heartbeat/roster.ts",
    find: "lastPulse === EPOCH ? latest(missedSince, this.witnessSince) : missedSince",
    put: "missedSince",
    shape: "tests/sim/scenario_test.ts",
    only: "vote-that-came-late",
    seeds: 1,
  },
  {
    name: "a node that cannot hear this node gets echoes that renew its lease",
    file: "heartbeat/core.ts",
    find: "!(peer.deaf && now - (peer.incarnations.current?.at ?? now) < leaseMs) &&",
    put: "",
    shape: "tests/heartbeat/unheard_test.ts",
    seeds: 1,
  },
  {
    name: "report counts as valid up to the time of its arrival",
    file: "heartbeat/core.ts",
    find: "after(sentAt, Math.max(0, echo.heldMs - 1))",
    put: "now",
    shape: "tests/heartbeat/death_test.ts",
    seeds: 1,
  },
  {
    name: "member reports on the time before it started",
    file: "heartbeat/peer.ts",
    find: "return latest(this.#firstHand, this.since);",
    put: "return this.#firstHand;",
    shape: "tests/heartbeat/death_test.ts",
    seeds: 1,
  },
  {
    name: "the writer's copy of a disk is moved away",
    file: "operations/disks/move.ts",
    find: "if (writer !== from) return;",
    put: "if (writer !== null) return;",
    shape: "tests/operations/disks/operations_test.ts",
    seeds: 1,
  },
  {
    name: "command line: a node goes back to a version that lacks a feature in use",
    file: "cli/install/going_back.ts",
    find: "if (uses.length === 0) return;",
    put: "if (uses.length <= 1) return;",
    shape: "tests/cli/install/features_test.ts",
    only: "going back is refused",
    seeds: 1,
  },
  {
    name: "command line: a node with another build of the same version is not upgraded",
    file: "cli/join/upgrade_all.ts",
    find: 'there.build === next.build ? "yes" : "no"',
    put: '"yes"',
    shape: "tests/cli/install/features_test.ts",
    only: "skips only a node",
    seeds: 1,
  },
  {
    name: "pulse read by another member not counted",
    file: "heartbeat/peer.ts",
    find: "    this.sign(at);\n    this.lastPulse",
    put: "    this.alive(at);\n    this.lastPulse",
    shape: "tests/heartbeat/death_test.ts",
    seeds: 1,
  },
  {
    name: "replayed heartbeat of an earlier incarnation accepted",
    file: "heartbeat/core.ts",
    find: "if (!fresh || sentAt <= peer.incarnations.adoptedAt) {",
    put: "if (!fresh && sentAt !== null) {",
    shape: "tests/heartbeat/death_test.ts",
    seeds: 1,
  },
  {
    name: "stop reported before the processes are gone",
    file: "ha/node/local_resource.ts",
    find: 'stopping: "stopping",',
    put: 'stopping: "stopped",',
    shape: THREE,
    seeds: 400,
  },
  {
    name: "answer to an earlier incarnation's request accepted",
    file: "config/client/requests.ts",
    find: "new PendingRequests(parts.raft.prng.u32() * INCARNATION_REQUESTS)",
    put: "new PendingRequests(parts.raft.prng.u32() && 1)",
    shape: "tests/config/life_test.ts",
    seeds: 1,
  },
  {
    name: "expectations of a transaction ignored",
    file: "config/state/tree.ts",
    find: "if (found !== version) {",
    put: "if (found < 0) {",
    shape: THREE,
    seeds: 40,
  },
];
