/**
 * The long tests do not all fit into the first tier, or into CI's time. These lists divide them once and
 * for all commits, so that an author can run exactly what CI will run.
 *
 * @module
 */

/** The long tests of every run. Each is a step of its own. */
export const LONG_TESTS: readonly string[] = nameTests("daemon", "upgrade");

/** The steps that only `deno task test --series` runs. */
export const SERIES_ONLY: readonly string[] = [
  "tests/lab: two machines and a witness",
  "20 seeds: crowds, on 3 nodes and on 2 and witness",
  "10 seeds: crowds on 5 nodes",
  "tests/cli/simulate",
  "tests/host/restic",
  ...nameTests("lab", "machines", "san", "thin_copies", "judgement"),
  ...nameTests("lab", "upgrade/upgrade", "replace/replace", "volumes/plugin", "booted/single_unit"),
  ...nameTests("lab", "booted/servers/shared_kernel", "booted/snapshots/released"),
  ...nameTests("lab", "booted/gates/gates", "booted/upgrade/upgrade"),
  ...nameTests(
    "lab",
    "volumes/alone",
    "volumes/direct_io",
    "drbd/queue",
    "booted/in_place/in_place",
  ),
  ...nameTests("lab", "watchdog/reset", "booted/stacked/stacks"),
  ...nameTests("lab", "addresses/bond"),
  ...nameTests("lab/pool", "troubles", "full", "cuts", "pause"),
  ...nameTests("lab/protect", "services", "thin_pool", "wireguard", "compose", "reboot"),
  ...nameTests("lab/protect", "storage"),
  ...nameTests("twin", "routed/provider", "routed/balancer", "abilities", "jobs/jobs"),
  ...nameTests("twin", "remedies", "links/links"),
  ...nameTests("twin", "everyday/commands", "everyday/restore"),
  ...nameTests("twin/servers", "life", "node", "rollback"),
  ...nameTests(
    "twin/servers/attempts",
    "repeat",
    "unsaved",
    "sparse",
    "source_cuts",
    "host_cuts",
    "released",
  ),
  ...nameTests("twin/stories", "programs", "life", "backups", "hands_on", "older_release"),
  ...nameTests("twin/stories", "restic"),
  ...nameTests(
    "twin/servers",
    "run/life",
    "run/patience",
    "network/managers",
    "services/services",
    "services/actions",
    "services/drawn",
  ),
  ...nameTests("twin/stories", "updates", "update_troubles"),
  ...nameTests("twin/stories/update_cuts", "services", "standby", "active", "peer"),
  ...nameTests("twin/stories", "differences", "clients", "past"),
  ...nameTests("twin/verdicts", "twelve", "drawn", "redrawn"),
  ...nameTests("twin/servers/comparison", "trial"),
  ...nameTests("twin/servers/container", "machine_units"),
  ...nameTests("twin/servers/source", "bridge", "variants", "attempts"),
  ...nameTests("twin/servers/create", "manual"),
  ...nameTests("twin/servers/recovery", "manual", "unit"),
  ...nameTests("twin/servers/emulated", "uefi", "chroot"),
  ...nameTests("twin/servers/ordinary", "sources"),
  ...nameTests("twin/servers/troubles", "troubles"),
  ...nameTests("daemon", "systemd", "files/mount", "operations/killed"),
  ...nameTests(
    "daemon/databases",
    "accidents",
    "cluster",
    "pair/sole_owner",
    "protect",
    "postgresql/month",
  ),
  ...nameTests("daemon", "demo", "readiness/truth", "failures/full_disk"),
  ...nameTests("daemon", "monitoring/console", "monitoring/causes", "network/database_link"),
  ...nameTests("daemon/members", "members", "deploy", "ssh_cut", "ssh_rounds", "renewal_rounds"),
  ...nameTests("daemon", "members/forced"),
  ...nameTests("daemon", "stalls/upgrade"),
  ...nameTests("daemon", "build", "releases/build_check", "protect/observer", "console/browser"),
  ...nameTests("daemon", "lint", "npm", "url"),
  ...nameTests("daemon/jobs", "sole_owner", "no_witness", "lost_holder"),
  ...nameTests("daemon/shadow", "adopt", "adopt_units", "proxmox_host"),
  ...nameTests("daemon/proxmox", "moves", "hand_over", "adoption", "interrupted_deploy", "alerts"),
  ...nameTests("daemon/states", "walk", "witness_alert"),
  ...nameTests("twin/states", "walk"),
  ...nameTests("cli", "install_cut"),
  ...nameTests("host", "compose/compose", "compose/engines", "copy/power_cut"),
  ...nameTests("host", "process/container"),
];

/**
 * The beginnings of the paths of the unit tests that the slow tier runs. Most of them try many cases,
 * and together they take about three times as long as all other unit tests.
 */
export const LONG_UNIT_TESTS: readonly string[] = [
  "tests/operations/",
  ...nameTests("ha", "rest", "swarm", "load/balancer", "pause/stories", "files/large"),
  ...nameTests("ha", "manager/strays", "policy/retries"),
  ...nameTests("heartbeat", "unheard", "vouch", "hostile"),
  ...nameTests("config", "resync_random", "transport/session", "transport/channel"),
  ...nameTests("config/fuse", "atomic", "broken", "protocol/lock_write", "protocol/lock_end"),
  ...nameTests("storage", "register_again", "copies/scheduled", "copies/judge"),
  ...nameTests("linear", "recorded"),
  ...nameTests("replay", "replay"),
];

/** Tells whether a test file is too long to share a step with others. */
export function isLongTest(file: string): boolean {
  return LONG_TESTS.includes(file) || SERIES_ONLY.includes(file);
}

function nameTests(folder: string, ...names: readonly string[]): string[] {
  return names.map((name) => `tests/${folder}/${name}_test.ts`);
}
