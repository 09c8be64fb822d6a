/**
 * Messages about resources that keep running despite a problem with their definition. `pentad
 * status` warns about the problem, which would otherwise go unnoticed until the resource has to
 * restart.
 *
 * @module
 */

/** Prefix of a report that the next start of a resource would fail; the error follows. */
export const UNSTARTABLE = "it runs, but would not start again";
/**
 * Reports that the definition has changed since the resource started, and that the change requires
 * a restart.
 */
export const OUTDATED = "it still runs with its old definition";
/**
 * Prefix of the message that reports a resource's health as unknown; the rest of the message says
 * what is wrong with its health check.
 */
export const UNCHECKED = "it runs, but its check";
/** Prefix of a report that containers use the engine's volumes; the mount points follow. */
export const LOCAL_DATA = "it keeps data in volumes that exist only on this node";
/** Follows a path that a container mounts, and that the reporting node lacks. */
export const MISSING_PATH = "does not exist here";
/** Follows the paths that another node lacks, if no disk would bring them there in a move. */
export const NO_DISK_FOLLOWS = "no disk moves with it";
/** Reports that a virtual machine's QEMU needs io_uring to flush every write, and does not have it. */
export const SKIPS_FLUSHES =
  "QEMU runs without io_uring, so a power cut can lose a confirmed write";
/** Prefix of a report that a started resource is not ready yet; the check's result follows. */
export const UNREADY = "it has not passed its first check";
/** Replaces {@link UNREADY} once the start is unusually slow. */
export const UNREADY_LONG = `${UNREADY} for over a minute`;
/** Reports a start that lasted until its time limit, because the check needs a later resource. */
export const LATE_CHECK = "its check passed only once its dependents ran, which delays every start";
/** Prefix of a report that a protected unit is down because its administrator has asked for that. */
export const HELD = "it has been down since a systemctl stop or restart";
/** Reports that a whole server is held like such a unit. */
export const POWERED_OFF = "it has been powered off";
/** Prefix of a report that a resource has failed while HA is disarmed; the failure follows. */
export const LEFT_DOWN = "it has failed, and stays down while HA is disarmed";
/** Prefix of a report that something is wrong inside a whole server. */
export const DEGRADED = "the server is degraded";
/**
 * Follows the ID of a server or a unit that stops slowly; what it waits for comes next. Released versions know by
 * the first words that the stop has not failed.
 */
export const AWAITS_SHUTDOWN = "will stop after its shutdown, which waits for";
/** Follows {@link UNREADY} while a server boots; what it still lacks comes next. */
export const AWAITS_BOOT = "the server's boot waits for";
/** Prefix of a report that clients are waiting in vain; the port follows. */
export const UNANSWERING = "it has stopped accepting connections on port";
/** Reports that a unit is active only because of `Restart=`. */
export const CRASHING = "it keeps crashing, and systemd keeps starting it again";
/** Prefix of a report that one of the units behind a wrapper is down. */
export const PARTIAL = "only a part of it runs";
/** Prefix of a report that an address is on its interface, but clients may be sent elsewhere. */
export const UNROUTED = "its provider has failed to route it here";
/** Prefix of a report that nothing is known against the route, but the provider gives no answer. */
export const ROUTE_UNKNOWN = "it runs, but asking its provider has failed";
/** Reports that the kernel has counted errors in the mounted file system of a service. */
export const FS_ERRORS = "its file system has errors, and may refuse writes";
/** Prefix of a report that a start waits for a check; the device follows. */
export const FS_CHECKING = "e2fsck is checking";
/** Prefix of a report that a check has given up; the device follows. */
export const FS_UNREPAIRED = "e2fsck needs your consent to repair";
/** Reports that a resource is frozen, because its node's lease has ended. */
export const PAUSED = "it is paused until its node knows that nobody has taken over";

/** True for a report that the next successful check makes outdated. */
export function endsWithPassedCheck(report: string): boolean {
  return report.startsWith(UNCHECKED) || report.startsWith(LEFT_DOWN);
}

/** True while a resource's own time limits keep a stop going, which prolongs every wait for it. */
export function awaitsShutdown(resources: readonly { readonly detail: string }[]): boolean {
  return resources.some(({ detail }) => detail.includes(AWAITS_SHUTDOWN));
}

/** Returns the report in a resource's detail that says that it is down, and is left so. */
export function findHold(detail: string): string | undefined {
  return [HELD, POWERED_OFF, LEFT_DOWN].find((report) => detail.includes(report));
}
