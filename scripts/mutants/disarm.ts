/**
 * Mutants: deliberate mistakes in disarming the HA of a whole cluster and arming it again,
 * and in operations that are allowed only while it is disarmed.
 *
 * @module
 */
import { type Mutant } from "./mutant.ts";

const DISARM = "tests/ha/files/disarm_test.ts";
const PROFILE = "tests/sim/profile_test.ts";

export const MODE_MUTANTS: readonly Mutant[] = [
  {
    name: "the timing profile changes while HA is armed",
    file: "config/client/requests.ts",
    find: "if (isDisarmed(rows())) return null;",
    put: "if (isDisarmed(rows()) || raft.isVoter) return null;",
    shape: PROFILE,
    seeds: 1,
  },
  {
    name: "a lease outlasts the change to a faster profile",
    file: "ha/core.ts",
    find: "this.#lease.limit(this.#context.timing.leaseMs);",
    put: "",
    shape: PROFILE,
    only: "its lease",
    seeds: 1,
  },
  {
    name: "a watchdog keeps the timeout of the former profile",
    file: "ha/core.ts",
    find: "this.#arming.reopen();",
    put: "",
    shape: "tests/ha/core_test.ts",
    only: "when the profile changes",
    seeds: 1,
  },
  {
    name: "a restore drill starts the resources",
    file: "daemon/backup/restore.ts",
    find: "...(disarmed ? disarming(tree, former) : [])",
    put: "...(alone ? disarming(tree, former) : [])",
    shape: "tests/host/database/backup_test.ts",
    seeds: 1,
  },
  {
    name: "a restored cluster has no record of the original cluster",
    file: "daemon/backup/restore.ts",
    find: "concat(known, formerLine(former))",
    put: "known",
    shape: "tests/host/database/backup_test.ts",
    seeds: 1,
  },
  {
    name: "a new member arms a restored cluster without checking for the original one",
    file: "daemon/backup/former_members.ts",
    find: "await member.barrier();",
    put: "",
    shape: "tests/daemon/members/former_test.ts",
    seeds: 1,
  },
  {
    name: "silence proves the death of a node that was disarmed",
    file: "ha/manager/death.ts",
    find: "if (unguarded) return null;",
    put: "if (unguarded && !armed) return null;",
    shape: DISARM,
    seeds: 1,
  },
  {
    name: "arming clears the unguarded flag of every node",
    file: "ha/manager/disarmed_plan.ts",
    find: "nodes.set(id, { ...entry, unguarded: true });",
    put: 'nodes.set(id, { ...entry, unguarded: modeOrder(situation) !== "arm" });',
    shape: DISARM,
    seeds: 1,
  },
  {
    name: "lease suspended without the unguarded flag",
    file: "ha/node/lease_suspension.ts",
    find: "files.status.nodes.get(self)?.unguarded === true",
    put: "files.status.nodes.has(self)",
    shape: DISARM,
    seeds: 1,
  },
  {
    name: "a daemon that restarts while disarmed takes a lease immediately",
    file: "ha/core.ts",
    find: "if (this.#duty.waits) return;",
    put: "",
    shape: DISARM,
    seeds: 1,
  },
  {
    name: "a disarmed agent restarts failed resources",
    file: "ha/core.ts",
    find: 'const hold = mode === "disarmed";',
    put: "const hold = false;",
    shape: DISARM,
    seeds: 1,
  },
  {
    name: "decisions that were lost while a resource is ignored are not made again",
    file: "ha/manager/discovery.ts",
    find: 'if (there?.state === "started") draft.set(id, there);',
    put: 'if (there?.state === "started" && definitions.resources.get(id)?.wanted !== "ignored") ' +
      "draft.set(id, there);",
    shape: "tests/sim/scenario_test.ts",
    only: "204-",
    seeds: 1,
  },
  {
    name: "a silent node's state counts as known after decisions were lost while disarmed",
    file: "ha/manager/discovery.ts",
    find: 'if (unguarded && state !== "dead") return situation.present(node) !== null;',
    put: "if (unguarded && state === null) return false;",
    shape: DISARM,
    seeds: 1,
  },
  {
    name: "HA is disarmed while a node is silent",
    file: "ha/manager/disarmed_plan.ts",
    find: 'if (entry?.state !== "online" || heard !== "online") {',
    put: 'if (entry?.state !== "online") {',
    shape: DISARM,
    seeds: 1,
  },
];
