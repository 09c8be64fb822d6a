/** Reads what a source asks of its kernel: settings, modules, confinement and fixed ports. @module */
import { encodeText } from "../../../../base/codec/bytes.ts";
import { KERNEL_PROPERTIES, type KernelFacts } from "../../../../base/server/source/kernel_use.ts";
import { isEphemeral } from "../../../../base/server/source/workload.ts";
import { isThere } from "../../fs/files.ts";
import type { Machine } from "./machine.ts";

/** The numbers come from the input, or the search would find its own command line. */
const FIND_NUMBERS = `numbers=$(cat)
echo "$numbers" | grep -rIshowF -f - --exclude=services /etc
echo "$numbers" | grep -ashowF -f - /proc/[0-9]*/cmdline`;

/** `units` are those of the server. */
export async function readKernelFacts(
  machine: Machine,
  units: readonly string[],
): Promise<KernelFacts> {
  const show = ["systemctl", "show", `--property=${KERNEL_PROPERTIES}`, "--", ...units];
  return {
    settings: await readBootFiles(machine, "sysctl.d"),
    modules: await readBootFiles(machine, "modules-load.d"),
    labels: (await machine.attempt(["sh", "-c", "grep -ash . /proc/[0-9]*/attr/current"])).out,
    mounts: await machine.run(["cat", "/proc/mounts"]),
    units: await machine.run(show),
  };
}

/** Returns the ephemeral ports that a file in /etc or a command line names, and so are no accident. */
export async function findConfiguredPorts(
  machine: Machine,
  ports: readonly string[],
): Promise<string[]> {
  const readNumber = (port: string) => port.replace(/.*\//, "");
  const candidates = ports.filter(isEphemeral);
  if (candidates.length === 0) return [];

  const numbers = encodeText(candidates.map(readNumber).join("\n"));
  const { out } = await machine.attempt(["sh", "-c", FIND_NUMBERS], numbers);
  const named = new Set(out.split("\n"));
  return candidates.filter((port) => named.has(readNumber(port)));
}

/** Returns the lines of a directory such as sysctl.d, less the packaged files that this host has too. */
async function readBootFiles(machine: Machine, directory: string): Promise<string> {
  const places = [`/etc/${directory}`, `/usr/lib/${directory}`];
  const { out } = await machine.attempt(["grep", "-Rs", "--include=*.conf", "^[^#;]", ...places]);
  return [...out.matchAll(/^(\/[\w./+@-]{1,255}):(.*)$/gm)]
    .filter(([, path = ""]) => !(path.startsWith("/usr/") && isThere(path)))
    .map(([, , line]) => line).join("\n");
}
