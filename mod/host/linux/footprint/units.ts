/** A service's units, and their processes. @module */
import { parseProperties, type Shown } from "../../../base/requirements/unit_properties.ts";
import { resultOf } from "../system/command.ts";
import { attempt, readLink, statFile } from "./files.ts";

const BOUNDS = { limitMs: 60_000, bytesMax: 4 * 1024 ** 2, env: { LC_ALL: "C" } } as const;
const HIERARCHIES = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified", "/sys/fs/cgroup/systemd"];

/** Returns the lines that a program prints, whatever its exit status is. */
export async function runForLines(...command: readonly string[]): Promise<string[]> {
  return (await resultOf(command, BOUNDS)).out.split("\n").filter((line) => line !== "");
}

/** Returns the lines that a program prints. Throws if it fails, because no lines would be an answer too. */
export async function requireLines(...command: readonly string[]): Promise<string[]> {
  const { code, out, err } = await resultOf(command, BOUNDS);
  if (code !== 0) throw new Error(`${command[0]} has exited with ${code}: ${err.trim()}`);
  return out.split("\n").filter((line) => line !== "");
}

/** Returns the units in the order of their names. */
export async function showUnits(names: readonly string[]): Promise<readonly Shown[]> {
  if (names.length === 0) return [];
  const { code, out, err } = await resultOf(["systemctl", "show", "--", ...names], BOUNDS);
  if (code !== 0) throw new Error(`systemctl show: ${err.trim()}`);
  return out.split("\n\n").map((block) => parseProperties(block.split("\n")));
}

export function nameUnit(unit: Shown): string {
  return unit("Id")[0] ?? "";
}

/** systemd names the control group only while the unit runs, so this follows systemd.slice(5). */
export function locateControlGroup(unit: Shown): string {
  const top = HIERARCHIES.find((each) => statFile(`${each}/init.scope`) !== null);
  const parts = (unit("Slice")[0] ?? "").replace(/\.slice$/, "").split("-").filter(Boolean);
  const slices = parts.map((_, at) => `${parts.slice(0, at + 1).join("-")}.slice`);
  return [top, ...slices, nameUnit(unit)].join("/");
}

/** Returns the processes of a control group, and of those inside it. */
export function listPids(group: string): readonly number[] {
  const text = attempt(() => Deno.readTextFileSync(`${group}/cgroup.procs`)) ?? "";
  const inner = attempt(() => [...Deno.readDirSync(group)].filter((each) => each.isDirectory)) ??
    [];
  return [
    ...text.split("\n").map(Number).filter((pid) => pid > 0),
    ...inner.flatMap(({ name }) => listPids(`${group}/${name}`)),
  ];
}

/** True if a process has this host's own mounts, where its accesses cannot be told from others. */
export function sharesHostMounts(pid: number): boolean {
  return readLink(`/proc/${pid}/ns/mnt`) === readLink("/proc/self/ns/mnt");
}

/** How long a unit has been active. */
export function measureAgeMs(unit: Shown): number {
  return 1000 * Deno.osUptime() - Number(unit("ActiveEnterTimestampMonotonic")[0]) / 1000;
}
