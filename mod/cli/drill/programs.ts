/**
 * Checks whether this host has what a resource needs to start. A missing program is the most common
 * cause of an unexpected takeover failure.
 *
 * @module
 */
import { splitWords } from "../../base/text/words.ts";
import { startFault } from "../../host/linux/process/session.ts";
import { systemctl } from "../../host/linux/system/systemd.ts";

const OCF_AGENTS = "/usr/lib/ocf/resource.d";
/** Virtual machines are run by Proxmox VE's `qm` if it is installed, otherwise by QEMU directly. */
const VM_PROGRAMS = [["qm"], ["qemu-system-x86_64"]];

type Properties = Readonly<Record<string, string>>;

/**
 * Returns why this host could not start a resource; null if nothing appears to be missing. The
 * resource is not actually started.
 */
export async function missingHere(id: string, properties: Properties): Promise<string | null> {
  const [kind, name = ""] = id.split(/:(.*)/s);
  if (kind === "systemd") return await unitFault(properties.unit ?? name);
  const commands = commandsOf(kind ?? "", properties);
  const faults = await Promise.all(commands.map((command) => {
    return startFault({ command, environment: {}, directory: null }).catch(String);
  }));
  return faults.includes(null) ? null : faults[0] ?? null;
}

/**
 * Returns the commands that can run a resource of the given kind. At least one of them must be
 * installed; an empty list means that no program is needed.
 */
function commandsOf(kind: string, properties: Properties): readonly (readonly string[])[] {
  switch (kind) {
    case "exec":
      return [splitWords(properties.command ?? "") ?? []];
    case "ocf": {
      const agent = (properties.agent ?? "").replace(/^ocf:/, "").replace(":", "/");
      return [[`${OCF_AGENTS}/${agent}`]];
    }
    case "ct":
      return [["pct"]];
    case "vm":
      return VM_PROGRAMS;
    default:
      return [];
  }
}

async function unitFault(unit: string): Promise<string | null> {
  const { success, said } = await systemctl("show", "--value", "--property=LoadState", "--", unit);
  return success && said === "loaded" ? null : `its systemd unit is ${said || "unknown"}`;
}
