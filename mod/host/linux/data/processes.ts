/** The processes of this host: which belong to a service, and which to its administrator. @module */
import type { ServiceScope } from "../../../base/shell/data_worker.ts";
import { identifyFile } from "../../ffi/statx.ts";
import { resultOf } from "../system/command.ts";

export interface HostProcess {
  readonly pid: number;
  readonly parent: number;
  readonly name: string;
  readonly args: readonly string[];
  readonly hasTerminal: boolean;
  /** The components of the paths of its control groups. */
  readonly groups: readonly string[];
  /** Identifies its mount namespace and its root directory, and so what its paths mean. */
  readonly view: string;
  /** True if its root directory is not this host's. */
  readonly isContainer: boolean;
}

export type ProcessTable = ReadonlyMap<number, HostProcess>;

const PF_KTHREAD = 0x200000;
const SHELL = /^((a|ba|da|fi|k|mk|z|c|tc)?sh|nu)$/;
/** They stay in the directory in which somebody started them, and never use it. */
const LINGERING = /^(conmon|aardvark-dns|tmux: \w+|screen|sudo|su)$/i;
const INSPECT_BOUNDS = { limitMs: 10_000, bytesMax: 256 };

/** Returns an empty text if the process has exited meanwhile. */
export function readProcessFile(pid: number, name: string): string {
  try {
    return Deno.readTextFileSync(`/proc/${pid}/${name}`);
  } catch {
    return "";
  }
}

export function listProcesses(): ProcessTable {
  const hostRoot = identifyFile("/")?.id;
  const table = new Map<number, HostProcess>();
  for (const entry of Deno.readDirSync("/proc")) {
    const pid = Number(entry.name);
    if (!Number.isInteger(pid)) continue;
    const [, name = "", rest = ""] = /\((.*)\) (.*)/s.exec(readProcessFile(pid, "stat")) ?? [];
    const [, parent = 0, , , terminal, , flags = 0] = rest.split(" ").map(Number);
    const root = identifyFile(`/proc/${pid}/root`)?.id;
    if (root === undefined || (flags & PF_KTHREAD) !== 0) continue;
    table.set(pid, {
      pid,
      parent,
      name: name.replace(/\p{Cc}/gu, "?"),
      args: readProcessFile(pid, "cmdline").split("\0").slice(1, -1),
      hasTerminal: terminal !== 0,
      groups: readProcessFile(pid, "cgroup").split(/[/\n]/),
      view: `${identifyFile(`/proc/${pid}/ns/mnt`)?.id} ${root}`,
      isContainer: root !== hostRoot,
    });
  }
  return table;
}

/** Returns a process and its ancestors. */
function traceLineage(table: ProcessTable, process: HostProcess): readonly HostProcess[] {
  const lineage = new Set([process]);
  for (const each of lineage) lineage.add(table.get(each.parent) ?? each);
  return [...lineage];
}

/** A descendant counts even if it has left the unit, as su(1) makes it. */
export function isInScope(table: ProcessTable, process: HostProcess, scope: ServiceScope): boolean {
  const firsts = (scope.containers ?? []).flatMap((pid) => table.get(pid) ?? []);
  return firsts.some(({ parent }) => parent === process.pid) ||
    traceLineage(table, process).some(({ groups, view }) =>
      scope.units?.some((unit) => groups.includes(unit)) ||
      firsts.some((first) => first.view === view)
    );
}

/**
 * Returns the processes whose working directory means nothing: interactive shells, and pentad's own
 * command with its pipeline and whatever started it. People run that command in a project's directory.
 */
export function findVisitors(table: ProcessTable): ReadonlySet<HostProcess> {
  const all = [...table.values()];
  const pipeline = new Set(
    all.filter(({ args }) => args.some((arg) => /^(un)?protect$/.test(arg))),
  );
  for (const member of pipeline) {
    all.filter((each) =>
      pipesInto(member, each) || (each.parent === member.parent && pipesInto(each, member))
    )
      .forEach((each) => pipeline.add(each));
  }
  return new Set([
    ...[...pipeline].flatMap((each) => traceLineage(table, each)),
    ...all.filter((each) => isInteractiveShell(each) || LINGERING.test(each.name)),
    // It has a directory open only while it lists it.
    ...all.filter(({ args, groups }) =>
      args.at(-1) === "inspector" && groups.some((each) => each.startsWith("pentad"))
    ),
  ]);
}

export function isInteractiveShell({ name, hasTerminal, args }: HostProcess): boolean {
  // An editor's terminal names a start-up file. Any other argument is a script.
  return hasTerminal && SHELL.test(name) &&
    args.every((arg, at) => arg.startsWith("-") || /^--(rc|init-)file$/.test(args[at - 1] ?? ""));
}

function pipesInto(writer: HostProcess, reader: HostProcess): boolean {
  try {
    const output = Deno.readLinkSync(`/proc/${writer.pid}/fd/1`);
    return output.startsWith("pipe:") && output === Deno.readLinkSync(`/proc/${reader.pid}/fd/0`);
  } catch {
    // One of them has exited, or has closed that descriptor.
    return false;
  }
}

/** Names a process in the way that helps to stop it. */
export async function nameProcess(process: HostProcess): Promise<string> {
  const { pid, name, groups, isContainer } = process;
  const group = isContainer ? groups.findLast((each) => /[0-9a-f]{64}/.test(each)) : undefined;
  if (group === undefined) {
    const unit = groups.findLast((each) => each.endsWith(".service"));
    return `${name} (process ${pid}${unit === undefined ? "" : `, ${unit}`})`;
  }
  const [id = ""] = /[0-9a-f]{64}/.exec(group) ?? [];
  // podman may be installed under the name docker.
  for (const engine of group.startsWith("libpod") ? ["podman", "docker"] : ["docker"]) {
    const command = [engine, "container", "inspect", "--format", "{{.Name}}", id];
    const answer = await resultOf(command, INSPECT_BOUNDS).catch(() => null);
    const [, known] = /^\/?([\w.-]+)\n$/.exec(answer?.out ?? "") ?? [];
    if (known !== undefined) return `container "${known}"`;
  }
  return `container ${id.slice(0, 12)}`;
}
