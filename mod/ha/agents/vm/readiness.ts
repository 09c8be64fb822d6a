/** What a host needs for a virtual machine that pentad runs with QEMU. @module */
import { hasProgram, needFile, needProgram } from "../../readiness/files.ts";
import type { Inspection } from "../../readiness/inspection.ts";
import type { VmAction } from "../action.ts";
import { readVmConfig, type VmConfig } from "./config.ts";
import { replicatedDisks } from "./devices.ts";
import { linkedDisks, listVolumeDisks } from "./disk_links.ts";
import { firmwareCode, QEMU } from "./qemu_command.ts";
import { definitionFailure } from "./vm.ts";

export function disksOfMachine(action: VmAction): readonly string[] {
  const text = action.file?.text ?? "";
  const named = text.includes("disk:") ? replicatedDisks(readVmConfig(text).config) : [];
  return [...named, ...linkedDisks(action), ...listVolumeDisks(action)];
}

export function inspectMachine({ vmid, file }: VmAction, host: Inspection): void {
  const { path } = host.ports.process.places;
  // `qm` has its own storages and networks, which pentad does not read.
  if (file === null || hasProgram(host, "qm", path) !== false) return;
  const reading = readVmConfig(file.text);
  const failure = definitionFailure(reading);
  if (failure !== null) {
    const what = `the definition of VM ${vmid} cannot be used`;
    return host.lacks({ cause: "definition", what, remedy: `correct ${failure.why}` });
  }
  const { config } = reading;
  needProgram(host, QEMU, { path, remedy: "install qemu-system-x86" });
  for (const { bridge } of config.nets) if (bridge !== null) needBridge(host, bridge);
  const code = firmwareCode(config);
  if (code !== null) {
    const what = `the firmware ${code} is missing`;
    needFile(host, code, { cause: "firmware-missing", what, remedy: "install ovmf" });
  }
  for (const volume of volumesOf(config)) {
    const remedy = "attach its storage, or put the machine on a replicated disk";
    needFile(host, volume, { cause: "volume-missing", what: `${volume} is missing`, remedy });
  }
}

/** The files and devices that QEMU opens, apart from replicated disks. */
function volumesOf({ bios, firmware, disks, serials }: VmConfig): readonly string[] {
  const variables = bios === "ovmf" ? firmware?.path : null;
  return [variables, ...disks.map(({ path }) => path), ...serials.values()]
    .filter((path): path is string => path?.startsWith("/") === true);
}

/** Returns why a link is no Linux bridge; null if it is one, undefined until that is known. */
export function bridgeFault(host: Inspection, bridge: string): string | null | undefined {
  return host.ask<string | null>({
    key: `bridge ${bridge}`,
    repeat: "regularly",
    run: (done) => done(host.ports.guest.bridgeFault(bridge)),
  });
}

function needBridge(host: Inspection, bridge: string): void {
  if (!bridgeFault(host, bridge)) return;
  const what = `the bridge ${bridge} is missing`;
  host.lacks({ cause: "bridge-missing", what, remedy: "create it as a Linux bridge" });
}
