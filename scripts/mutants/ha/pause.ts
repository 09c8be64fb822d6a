/** Mutants of the pause, and of the emergency stop. @module */
import type { Mutant } from "../mutant.ts";

const CONDITIONS = [
  {
    name: "a service that was away and back resumes",
    file: "ha/pause/assignments.ts",
    find: "(this.#since.get(id) ?? Infinity) <= version",
    put: "this.#since.has(id)",
  },
  {
    name: "a snapshot hides a takeover",
    file: "ha/pause/assignments.ts",
    find: "isSnapshot && statusVersion !== this.#version",
    put: "false",
  },
  {
    name: "a node that counted as dead resumes",
    file: "ha/pause/assignments.ts",
    find: '?.state === "dead"',
    put: "=== null",
  },
  {
    name: "a service that was free resumes",
    file: "ha/pause/assignments.ts",
    find: "KEPT_STATES.includes(state) && ",
    put: "",
  },
  {
    name: "a service resumes after HA was disarmed",
    file: "ha/pause/assignments.ts",
    find: 'mode === "disarmed" || ',
    put: "",
  },
  {
    name: "a service resumes after a forced removal",
    file: "ha/pause/assignments.ts",
    find: " || out.size > 0",
    put: "",
  },
  {
    name: "a service resumes without a barrier",
    file: "ha/pause/pause.ts",
    find: "return isCurrent() && ",
    put: "return ",
  },
  {
    name: "a node in fence resumes",
    file: "ha/pause/pause.ts",
    find: '?.state === "online"',
    put: " !== null",
  },
  {
    name: "a service resumes without a lease",
    file: "ha/pause/pause.ts",
    find: "!this.isResumable || !lease.held",
    put: "!this.isResumable",
  },
  {
    name: "a new sole owner skips the barrier",
    file: "ha/pause/pause.ts",
    find: "this.#paused?.isSoleOwner === true && ",
    put: "",
  },
  {
    name: "a former sole owner skips the barrier",
    file: "ha/pause/pause.ts",
    find: "=== true && isSoleOwner()",
    put: "=== true",
  },
  {
    name: "a service resumes on an old copy",
    file: "ha/pause/services.ts",
    find: "?.current.includes(node)",
    put: "",
  },
  {
    name: "a service resumes before the watchdog runs",
    file: "ha/pause/emergency_stop.ts",
    find: "isCleared && isGuarded",
    put: "isCleared",
  },
  {
    name: "a failed pause counts as confirmed",
    file: "ha/pause/emergency_stop.ts",
    find: "if (event.failure !== null) return this.#onFailure(event.failure);",
    put: "",
  },
  {
    name: "services pause beside shared disks",
    file: "ha/pause/pause.ts",
    find: " && !this.#parts.hasSharedDisks",
    put: "",
  },
  {
    name: "a service with an early takeover pauses",
    file: "ha/pause/services.ts",
    find: 'resource.recoverOn === "storage"',
    put: "false",
  },
  {
    name: "a disk is abandoned under an unknown agent",
    file: "ha/pause/pause_driver.ts",
    find: "if (target === null) return done(",
    put: "if (target === null) void (",
  },
  {
    name: "a replaced database writer resumes",
    file: "ha/pause/services.ts",
    find: "writer === node",
    put: "writer !== null",
  },
  {
    name: "the watchdog is released before the confirmation",
    file: "ha/pause/emergency_stop.ts",
    find: "this.#parts.standing.onKill();",
    put: "this.#parts.standing.onKill();\nthis.#parts.arming.release();",
  },
  {
    name: "a paused writer blocks its heir",
    file: "ha/pause/pause.ts",
    find: "this.blocksPeer && !this.#parts.lease.held",
    put: "false",
  },
  {
    name: "a kill waits for its suspended disk",
    file: "ha/pause/pause.ts",
    find: "!this.#isPair || arming.isMissing",
    put: "true",
  },
  {
    name: "a guest with a foreign drive pauses",
    file: "ha/pause/services.ts",
    find: "hasForeignDevices(action)",
    put: "false",
  },
].map((mutant) => ({ ...mutant, shape: "tests/ha/pause/pause_test.ts" }));

const STORIES = [
  {
    name: "the standby claims a witness that has just returned",
    file: "storage/tie_break/witness.ts",
    find: "if (lapse === null && !standing.isSoleOwner) return EPOCH;",
    put: "return EPOCH;",
    only: "a little earlier",
  },
].map((mutant) => ({ ...mutant, shape: "tests/ha/pause/stories_test.ts" }));

const HOST = [
  {
    name: "the keeper thaws without a lease",
    file: "host/linux/keeper/keeper_main.ts",
    find: "!this.#duty.held(boottime()) || this.#sweeping",
    put: "false",
    only: "only under a lease",
  },
  {
    name: "a new plan replaces that of a pause",
    file: "host/linux/pause/keeper_pause.ts",
    find: '(this.phase ?? "planned") === "planned"',
    put: "true",
    only: "only under a lease",
  },
  {
    name: "a thaw by another program goes unnoticed",
    file: "host/linux/pause/keeper_pause.ts",
    find: "thawed !== undefined",
    put: "false",
    only: "another program",
  },
  {
    name: "what is frozen outlives its record",
    file: "host/linux/pause/keeper_pause.ts",
    find: "readPause(this.#parts.paths.pause) === null",
    put: "false",
    only: "record is lost",
  },
  {
    name: "a pause lasts without a daemon",
    file: "host/linux/pause/keeper_pause.ts",
    find: "silenceMs > this.#state.plan.patienceMs",
    put: "false",
    only: "no daemon",
  },
  {
    name: "an older daemon inherits a pause",
    file: "host/linux/keeper/keeper_main.ts",
    find: "this.#endPause();\n    return greeting;",
    put: "return greeting;",
    only: "older daemon",
  },
  {
    name: "half a service pauses",
    file: "host/linux/pause/keeper_pause.ts",
    find: "kept.includes(false)",
    put: "false",
    only: "cannot be frozen",
  },
  {
    name: "a unit with systemd's watchdog pauses",
    file: "host/linux/pause/units.ts",
    find: '["WatchdogUSec", ',
    put: "[",
    only: "pauses only",
  },
  {
    name: "a unit whose work is elsewhere pauses",
    file: "host/linux/pause/units.ts",
    find: "DELEGATES.test(line)",
    put: "false",
    only: "pauses only",
  },
  {
    name: "a container that answers ARP pauses",
    file: "host/linux/pause/containers.ts",
    find: "PRIVATE_BRIDGE.test(link)",
    put: "true",
    only: "pauses only",
  },
  {
    name: "an emergency stop demotes before it unmounts",
    file: "host/linux/process/cleanup_steps.ts",
    find: "isDemotion ? 2 * DEPTH_MAX : 0",
    put: "0",
    only: "emergency stop",
  },
  {
    name: "a disk is abandoned under a server in the kernel",
    file: "host/linux/pause/units.ts",
    find: 'valueOf(properties, "RemainAfterExit") !== "yes"',
    put: "true",
    only: "only under units",
  },
  {
    name: "a disk is abandoned under a living process",
    file: "host/linux/pause/blocked_kill.ts",
    find: "this.#hunt.killAll({ id }, 0)",
    put: "id",
    only: "only after a kill",
  },
  {
    name: "a disk is abandoned after the kill has finished",
    file: "host/linux/pause/blocked_kill.ts",
    find: "kill !== this.#kill",
    put: "false",
    only: "only after a kill",
  },
  {
    name: "a pause freezes nothing",
    file: "host/linux/pause/freezer.ts",
    find: 'writeControl(group, "freeze", "1")',
    put: "true",
    only: "only under a lease",
  },
  {
    name: "a paused service keeps its address",
    file: "host/linux/keeper/keeper_main.ts",
    find: "this.#held.removeAddresses(this.#pause.members)",
    put: "null",
    only: "removes the address",
  },
  {
    name: "the keeper abandons a disk after its confirmation",
    file: "host/linux/keeper/keeper_main.ts",
    find: "if (why === null) await this.#blockedKill.finish();",
    put: "",
    only: "abandons no disk",
  },
].map((mutant) => ({ ...mutant, shape: "tests/host/keeper/pause_test.ts" }));

const FREEZER = [
  {
    name: "a freeze is not awaited",
    file: "host/linux/pause/keeper_pause.ts",
    find: "!await awaitFreeze(group, FREEZE_MS)",
    put: "false",
  },
  {
    name: "a running thread counts as frozen",
    file: "host/linux/pause/freezer.ts",
    find: "running[at]",
    put: "false",
  },
  {
    name: "a group is thawed before its kill",
    file: "host/linux/pause/freezer.ts",
    find: 'if (writeControl(group, "kill", "1")) thawGroup(group);',
    put: 'thawGroup(group);\nwriteControl(group, "kill", "1");',
  },
  {
    name: "a new keeper continues a pause",
    file: "host/linux/pause/keeper_pause.ts",
    find: "this.end();",
    put: "",
  },
].map((mutant) => ({ ...mutant, shape: "tests/host/keeper/freezer_test.ts" }));

const ABANDON = [
  {
    name: "abandoning detaches before it kills",
    file: "host/linux/pause/abandon.ts",
    find: "await signal(process, SIGKILL);",
    put: "setTimeout(() => signal(process, SIGKILL), 10_000);",
  },
  {
    name: "abandoning resumes I/O before it detaches",
    file: "host/linux/pause/abandon.ts",
    find: 'await detachByForce(minor);\n  await runDrbdsetup("resume-io", String(minor));',
    put: 'await runDrbdsetup("resume-io", String(minor));\nawait detachByForce(minor);',
  },
  {
    name: "abandoning resumes I/O while the copy is still being detached",
    file: "host/linux/pause/abandon.ts",
    find: "disk:Diskless",
    put: "disk:",
  },
  {
    name: "abandoning resumes I/O although the copy has not been detached in time",
    file: "host/linux/pause/abandon.ts",
    find: 'throw new Error("DRBD has not detached the copy yet");',
    put: "return;",
  },
  {
    name: "abandoning goes on after a failed detach",
    file: "host/linux/pause/abandon.ts",
    find: "code !== 0",
    put: "false",
  },
  {
    name: "abandoning misses the users of a pool's volume",
    file: "host/linux/pause/abandon.ts",
    find: "for (const device of devices) {",
    put: "for (const device of [...devices]) {",
  },
  {
    name: "abandoning misses a process that has a device open",
    file: "host/linux/pause/abandon.ts",
    find: "file.blockDevice ?? -1",
    put: "-1",
  },
  {
    name: "abandoning misses a process that has only mapped a file",
    file: "host/linux/pause/abandon.ts",
    find: "parseDevice(device, 16)",
    put: "-1",
  },
  {
    name: "abandoning ignores the NFS server",
    file: "host/linux/pause/abandon.ts",
    find: "?? 0) > 0",
    put: "?? 0) < 0",
  },
].map((mutant) => ({ ...mutant, shape: "tests/host/keeper/abandon_test.ts" }));

/** Each breaks one condition of `mod/ha/pause/DESIGN.md`. */
export const PAUSE_MUTANTS: readonly Mutant[] = [
  ...CONDITIONS,
  ...STORIES,
  ...HOST,
  ...FREEZER,
  ...ABANDON,
]
  .map((mutant) => ({ ...mutant, name: `pause: ${mutant.name}`, seeds: 1 }));
