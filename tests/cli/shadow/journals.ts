/** Journals of hosts with keepalived, written as what each host sees at which second. */
import { withIncludes } from "../../../mod/cli/import/keepalived/files.ts";
import type { Entry } from "../../../mod/cli/shadow/journal.ts";
import type { NodeState } from "../../../mod/cli/shadow/observe/observer.ts";

/** The address of both hosts. */
export const ADDRESS = "192.0.2.100";

/**
 * What a host sees from a given second on: its state, and `+` if it has the address. `end`: the
 * user stopped the shadow; `cut`: the journal breaks off; `boot`: the host has rebooted; `copied`:
 * the same, but without a reboot.
 */
export type Looks = readonly (readonly [second: number, what: string])[];

export async function journalOf(node: string, looks: Looks): Promise<readonly Entry[]> {
  const priority = node === "lb1" ? 150 : 100;
  const text = `vrrp_instance VI_1 {\n interface eth0\n priority ${priority}\n` +
    ` virtual_ipaddress {\n  ${ADDRESS}/24\n }\n}\n`;
  const lines = await withIncludes("keepalived.conf", text, null);
  let boot = 1;
  const start = (at: number): Entry => {
    const config = { origin: "keepalived", lines } as const;
    return { at, start: { form: 1, node, boot: String(boot), config } };
  };
  return looks.flatMap(([second, what], place): Entry[] => {
    const at = 1000 * second;
    if (what === "end") return [{ at, ended: true }];
    if (what === "cut") return [{ at, alive: true }];
    if (what === "boot") boot++;
    if (what === "boot" || what === "restart") return [start(at)];
    const state = what.replace("+", "") as NodeState;
    const services = { [ADDRESS]: what.endsWith("+") ? [node] : [] };
    const sight = { nodes: { [node]: state }, services, isQuorate: true };
    return [...(place === 0 ? [start(at)] : []), { at, sight }];
  });
}
