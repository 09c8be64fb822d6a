/**
 * The commands that kill a guest. The keeper runs them when the lease ends, possibly while the
 * daemon hangs, so they use neither `/etc/pve` nor Proxmox VE's programs. They exit with 0 only
 * once the guest is gone and no task of Proxmox VE is about to start it.
 *
 * @module
 */
import type { ResourceId } from "../../base/id.ts";
import { vmidOf } from "../../ha/files/vm_definitions.ts";
import { LIMIT_VARIABLE, PAUSED_VARIABLE } from "../../host/linux/process/cleanup_records.ts";
import type { Undo } from "../../host/ports.ts";
import { VOLUME_FUNCTIONS } from "../storage/release_commands.ts";
import { type Guest, pveEnvironment } from "./pve_calls.ts";

const KILL_MS = 10_000;
/** More than the keeper allows a step, so that the step can tell who runs it. */
const STANDING_MS = 60_000;

/**
 * Shell functions. `busy GROUP…` and `empty GROUP…` test and kill control groups. `end_tasks PATTERN`
 * kills this host's tasks whose `TYPE:VMID` matches, which it recognizes by their process title.
 */
const COMMON = String.raw`roots="/sys/fs/cgroup /sys/fs/cgroup/unified"
busy() {
  for root in $roots; do for group; do
    if grep -qs '^populated 1' "$root/$group/cgroup.events"; then return 0; fi
  done; done
  return 1
}
empty() {
  for root in $roots; do for group; do
    if [ -e "$root/$group/cgroup.kill" ]; then echo 1 >"$root/$group/cgroup.kill"; fi
  done; done 2>/dev/null
}
end_tasks() {
  while
    found=
    for file in $(grep -lsazE "^task UPID(:[^:]*){4}:($1):" /proc/[0-9]*/cmdline); do
      pid=$(basename "$(dirname "$file")")
      [ "/proc/$pid/ns/net" -ef /proc/self/ns/net ] || continue
      [ "$(head -c 5 "$file")" = "task " ] || continue
      kill -s KILL -- "-$pid" "$pid" 2>/dev/null
      found=1
    done
    [ "$found" ]
  do sleep 0.05; done
}${VOLUME_FUNCTIONS}`;

/**
 * QEMU is identified as Proxmox VE does it: its command line names the PID file that names it. The
 * scope also contains its helpers, and a QEMU that has not written that file yet.
 */
const KILL_VM = String.raw`id=$1
unblock_volumes
end_qemu() {
  pid=$(cat "/run/qemu-server/$id.pid" 2>/dev/null)
  case $pid in ""|*[!0-9]*) return ;; esac
  grep -qsaxzE "(/var)?/run/qemu-server/$id\.pid" "/proc/$pid/cmdline" || return
  kill -s KILL "$pid" 2>/dev/null
  while grep -qs '^State:.[^ZX]' "/proc/$pid"/task/*/status; do sleep 0.05; done
}
end_qemu
end_tasks "(qmstart|qmrollback):$id"
while busy "qemu.slice/$id.scope"; do empty "qemu.slice/$id.scope"; sleep 0.05; done
end_qemu
release_volumes`;

/**
 * The container's processes are killed at once. LXC's monitor gets two seconds to run its hooks,
 * which need `/etc/pve`; it must end too, because it keeps the container's volumes mounted. Stopping
 * the unit cancels a start that systemd has queued.
 */
const KILL_CT = String.raw`id=$1
unblock_volumes
units="pve-container@$id.service pve-container-debug@$id.service"
listens() { grep -q " @/var/lib/lxc/$id/command$" /proc/net/unix; }
centiseconds() { read -r uptime rest </proc/uptime; echo "$uptime" | tr -d .; }
has_unit() { systemctl is-active $units 2>/dev/null | grep -qxE 'active|(de)?activating'; }
empty "lxc/$id"
end_tasks "(vzstart|vzreboot):$id"
rm -f "/var/lib/lxc/$id/reboot"
systemctl stop --no-block $units 2>/dev/null
hooks_end=$(($(centiseconds) + 200))
while listens || busy "lxc/$id" "lxc.monitor/$id" || has_unit; do
  empty "lxc/$id"
  if [ "$(centiseconds)" -ge "$hooks_end" ]; then
    empty "lxc.monitor/$id"
    systemctl kill --signal=KILL $units 2>/dev/null
  fi
  if listens && ! busy "lxc/$id" "lxc.monitor/$id"; then
    timeout -s KILL 1 lxc-stop --name "$id" --kill
  fi
  sleep 0.1
done
release_volumes`;

/**
 * Kills all tasks that change the guests, and the backup jobs, whose titles name no guest. Then it
 * kills those guests of which there is a trace: the watchdog leaves no time for hundreds of others.
 * A paused machine is left to its own record.
 *
 * A daemon of an older version takes the record for a removed resource, and stops it. That must not
 * kill the guests that it has just adopted; it is the only caller that allows the full time.
 */
const KILL_LISTED = String.raw`[ "$${LIMIT_VARIABLE}" != ${STANDING_MS} ] || exit 0
${COMMON}
kill_vm() (${KILL_VM})
kill_ct() (${KILL_CT})
has_group() {
  for root in $roots; do for group; do [ ! -e "$root/$group" ] || return 0; done; done
  return 1
}
end_tasks "((qm|vz)[^:]*|move_volume|resize):($(echo $1 $2 | tr ' ' '|'))|vzdump:"
end_tasks() { :; }
doomed=
for id in $1; do
  case " $${PAUSED_VARIABLE} " in *" vm:$id "*) ;; *) doomed="$doomed $id" ;; esac
done
set -- "$doomed" "$2"
kills=
for id in $1; do
  [ -e "/run/qemu-server/$id.pid" ] || has_group "qemu.slice/$id.scope" || continue
  kill_vm "$id" & kills="$kills $!"
done
[ -z "$2" ] || traces=$(
  systemctl list-units --full --plain --no-legend 'pve-container*@*' 2>/dev/null
  grep -F ' @/var/lib/lxc/' /proc/net/unix
)
for id in $2; do
  case $traces in
    *"@$id.service"*|*"/lxc/$id/command"*) ;;
    *) has_group "lxc/$id" "lxc.monitor/$id" || continue ;;
  esac
  kill_ct "$id" & kills="$kills $!"
done
for pid in $kills; do wait "$pid" || exit; done
for id in $1 $2; do release_volumes; done`;

/** Returns the cleanup step of the standing record, which kills all these guests. */
export function standingStep(
  guests: readonly ResourceId[],
  path: string,
): Undo & { undo: "command" } {
  const listVmids = (kind: Guest["kind"]) =>
    guests.filter((id) => id.startsWith(`${kind}:`)).flatMap((id) => vmidOf(id) ?? []).join(" ");
  return {
    undo: "command",
    command: ["/bin/sh", "-c", KILL_LISTED, "sh", listVmids("vm"), listVmids("ct")],
    environment: { ...pveEnvironment(path), [LIMIT_VARIABLE]: "" },
    timeoutMs: STANDING_MS,
  };
}

/** Returns the cleanup step that kills a guest; `path` is where programs are searched for. */
export function killStep({ kind, vmid }: Guest, path: string): Undo & { undo: "command" } {
  return {
    undo: "command",
    command: ["/bin/sh", "-c", COMMON + (kind === "vm" ? KILL_VM : KILL_CT), "sh", String(vmid)],
    environment: pveEnvironment(path),
    timeoutMs: KILL_MS,
  };
}
