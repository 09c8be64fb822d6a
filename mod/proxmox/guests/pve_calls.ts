/**
 * Builds the commands that start, stop and migrate a guest through Proxmox VE's own API code, and
 * reads their results. `qm` and `pct` cannot do that: for a guest in `ha/resources.cfg` they only
 * file a request. The API acts if its caller has the type `ha`.
 *
 * @module
 */
import type { GuestAction } from "../../ha/agents/action.ts";
import type { OperationResult } from "../../host/ports.ts";
import { renderRefusal } from "../internals/refusal.ts";

/** Identifies a virtual machine or a container. */
export type Guest = Pick<GuestAction, "kind" | "vmid">;

/** What Proxmox VE is asked to do with a guest. */
export type PveCall =
  | { readonly verb: "start" }
  /** Asks the guest to shut down, and stops it if it is still running after `seconds`. */
  | { readonly verb: "shutdown"; readonly seconds: number }
  /** Stops the guest at once, even if it is locked. */
  | { readonly verb: "stop" }
  /** Moves the guest with its local disks. Only a virtual machine can move `online`. */
  | { readonly verb: "migrate"; readonly target: string; readonly online: boolean };

/** The result of a call. */
export interface PveOutcome {
  /** The ID (UPID) of the task in Proxmox VE's task list; null if no task was created. */
  readonly task: string | null;
  /** Why the call or its task failed; null if the task succeeded, even with warnings. */
  readonly error: string | null;
}

/** The search path that Proxmox VE's own daemons give its code and its hook scripts. */
export const PVE_PATH = "/sbin:/bin:/usr/sbin:/usr/bin";
const ERROR_MAX = 400;
/** Number of lines from the end of a failed task's log that are searched for the cause. */
const LOG_LINES = 8;

/**
 * Takes a module, a method, and pairs of parameter names and values. Calls the method, waits for
 * the task that it forks, and prints the lines `pve-task:`, `pve-log:` and `pve-status:`.
 *
 * The guest must not inherit pentad's marks, or it could never be left running without pentad. The
 * task still counts as the resource's, by its control group and its parent.
 */
function renderCall(refusal: string): string {
  return String.raw`use strict;
$| = 1;
$ENV{PATH} = '${PVE_PATH}';
my ($module, $method, %parameters) = @ARGV;
delete @ENV{grep { /^PENTAD_/ } keys %ENV};
my $status = eval {
  for ('PVE::INotify', 'PVE::ProcFSTools', 'PVE::RPCEnvironment', 'PVE::Tools', $module) {
    require(s{::}{/}gr . '.pm');
  }
  ${refusal}
  my $environment = PVE::RPCEnvironment->init('ha');
  $environment->init_request();
  $environment->set_user('root@pam');
  my $upid = $module->$method({ %parameters, node => PVE::INotify::nodename() });
  print "\npve-task: $upid\n";
  my ($task, $path) = PVE::Tools::upid_decode($upid);
  while (PVE::ProcFSTools::check_process_running($task->{pid}, $task->{pstart})) {
    select(undef, undef, undef, 0.1);
  }
  if (open(my $log, '<', $path)) {
    my @last;
    while (my $line = <$log>) { push(@last, $line); shift(@last) if @last > ${LOG_LINES}; }
    print 'pve-log: ', s/\s+$//r, "\n" for @last;
  }
  PVE::Tools::upid_read_status($upid);
} // "$@";
print "\npve-status: ", $status =~ s/\s+/ /gr, "\n";
exit($status =~ /^(OK|WARNINGS: \d+)$/ ? 0 : 1);`;
}

/** Lines of a task's log that report progress, or that only repeat the task's status. */
const ROUTINE = /^(TASK |task started by |$)/;
/** Matches the errors that say only that a program failed; its own message is in the log. */
const UNEXPLAINED =
  /exited with code|exit code|^startup for container|^migration (aborted|problems)/;

/** Returns the command that makes the call on this host, and exits when its task has ended. */
export function pveCommand(guest: Guest, call: PveCall): readonly string[] {
  const parameters = Object.entries({ vmid: guest.vmid, ...parametersOf(guest, call) });
  const method = call.verb === "migrate" ? "migrate_vm" : `vm_${call.verb}`;
  const program = renderCall(chooseRefusal(guest, call));
  return ["perl", "-e", program, moduleOf(guest, call), method, ...parameters.flat().map(String)];
}

/** Returns the environment for {@link pveCommand}; `path` is where Perl is searched for. */
export function pveEnvironment(path: string): Readonly<Record<string, string>> {
  return { PATH: path, LC_ALL: "C" };
}

/** Reads the result of a command from {@link pveCommand}. */
export function readOutcome({ status, failure, output }: OperationResult): PveOutcome {
  const task = linesOf(output, "task").at(-1) ?? null;
  if (status === 0) return { task, error: null };
  const error = linesOf(output, "status").at(-1);
  if (error === undefined) {
    const how = failure?.why ?? `Perl exited with ${status}`;
    const last = task === null ? output.trim().split("\n").at(-1) ?? "" : "";
    return { task, error: (last === "" ? how : `${how}: ${last}`).slice(0, ERROR_MAX) };
  }
  const log = linesOf(output, "log").filter((line) => !ROUTINE.test(line));
  const cause = log.find((line) => line.includes("ERROR")) ?? log.at(-1);
  const text = cause !== undefined && UNEXPLAINED.test(error) ? `${error}: ${cause}` : error;
  return { task, error: text.slice(0, ERROR_MAX) };
}

function linesOf(output: string, label: string): string[] {
  const prefix = `pve-${label}: `;
  const lines = output.split("\n").filter((line) => line.startsWith(prefix));
  return lines.map((line) => line.slice(prefix.length).trim());
}

/** A guest must not start if nothing could kill it, nor migrate live without supervision. */
function chooseRefusal({ kind }: Guest, call: PveCall): string {
  if (call.verb === "start") {
    return kind === "vm"
      ? renderRefusal("start a machine", "machinePid", "machineGroup")
      : renderRefusal("start a container", "containerSocket", "containerGroup");
  }
  const isLive = kind === "vm" && call.verb === "migrate" && call.online;
  return isLive ? renderRefusal("migrate a running machine", "liveMigration") : "";
}

function moduleOf({ kind }: Guest, { verb }: PveCall): string {
  if (kind === "vm") return "PVE::API2::Qemu";
  return verb === "migrate" ? "PVE::API2::LXC" : "PVE::API2::LXC::Status";
}

function parametersOf({ kind }: Guest, call: PveCall): Record<string, string | number> {
  switch (call.verb) {
    case "start":
      return {};
    case "shutdown":
      return { timeout: call.seconds, forceStop: 1 };
    case "stop":
      return { skiplock: 1 };
    case "migrate":
      if (kind === "ct") return { target: call.target, online: 0 };
      // `force` permits devices of this host, which the target may have as well.
      return { target: call.target, online: Number(call.online), "with-local-disks": 1, force: 1 };
  }
}
