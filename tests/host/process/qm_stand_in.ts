/**
 * A stand-in for Proxmox VE's `qm` that runs a process for each machine. Like the real one, it knows
 * only the machines whose definition is in its own node's directory, and starts none without a
 * quorum.
 *
 * @module
 */

export const PIDS = "/run/qemu-server";

/**
 * `$0.mode` selects further behaviour: empty, `hands` (forwards commands to pve-ha-manager), `deaf`
 * (cannot stop a machine), `broken`.
 *
 * A start waits until the machine names its own process, because pentad recognizes it by its command
 * line. It then creates the directory of the PID files, so that no test has to.
 */
const SCRIPT = `
mode=$(cat "$0.mode" 2>/dev/null); file=${PIDS}/$2.pid; conf=nodes/$node/qemu-server/$2.conf
runs() { [ -f "$file" ] && kill -0 "$(cat "$file")" 2>/dev/null; }
[ "$mode" = broken ] && { echo "ipcc_send_rec failed: Connection refused" >&2; exit 111; }
[ -f "$pve/$conf" ] || { echo "Configuration file '$conf' does not exist" >&2; exit 2; }
case $1 in
status) if runs; then echo "status: running"; echo "qmpstatus: $(cat "$0.qmp" 2>/dev/null || echo running)"
  else echo "status: stopped"; echo "qmpstatus: stopped"; fi ;;
start) [ -e "$pve/no-quorum" ] && { echo "cluster not ready - no quorum?" >&2; exit 255; }
  [ "$mode" = hands ] && { echo "Requesting HA start for VM $2"; exit 0; }
  pid=$(setsid sh -c 'echo $$; exec >/dev/null; while :; do sleep 1; done' \\
    kvm -id "$2" -name x 2>/dev/null </dev/null &)
  mkdir -p ${PIDS}; echo "$pid" >"$file" ;;
shutdown) [ "$mode" = deaf ] && { echo "VM quit/powerdown failed" >&2; exit 255; }
  kill -KILL "$(cat "$file")"; while runs; do sleep 0.02; done; rm -f "$file" ;;
esac
`;

/** Puts a node's `qm` into `folder`, and returns its path. `pve` stands for `/etc/pve`. */
export function installQm(
  folder: string,
  { pve, node }: { readonly pve: string; readonly node: string },
): string {
  Deno.mkdirSync(folder, { recursive: true });
  const path = `${folder}/qm`;
  Deno.writeTextFileSync(path, `#!/bin/sh\npve='${pve}'; node='${node}'${SCRIPT}`, { mode: 0o755 });
  return path;
}

export function defineGuest(
  pve: string,
  { vmid, node }: { readonly vmid: number; readonly node: string },
): void {
  const folder = `${pve}/nodes/${node}/qemu-server`;
  Deno.mkdirSync(folder, { recursive: true });
  Deno.writeTextFileSync(`${folder}/${vmid}.conf`, `memory: 32\nscsi0: nas:vm-${vmid}-disk-0\n`);
}

export function loseQuorum(pve: string): void {
  Deno.writeTextFileSync(`${pve}/no-quorum`, "");
}
