/**
 * Finds who uses a directory. It compares devices and inodes, because a path means something else
 * in each mount namespace.
 *
 * @module
 */
import {
  type DataUser,
  isInTheWay,
  type ServiceScope,
  USAGES,
} from "../../../base/shell/data_worker.ts";
import { isThere } from "../fs/files.ts";
import { commandOf } from "../system/command.ts";
import {
  findVisitors,
  isInScope,
  isInteractiveShell,
  listProcesses,
  nameProcess,
} from "./processes.ts";
import { listMounts, listOpenFiles, readAccessMode, type Reference } from "./references.ts";
import { suspectInside } from "./whereabouts.ts";

/** A request that is being served, or a process that is exiting, is gone after this. */
const PATIENCE_MS = 2000;
const POLL_MS = 200;
const USERS_MAX = 20;

export interface UserSearch {
  /** Whose use does not count. */
  readonly scope?: ServiceScope;
  /** The search is repeated for a moment while it finds such a user, and may leave out the others. */
  readonly isObstacle?: (user: Pick<DataUser, "usage">) => boolean;
}

/** Returns the users of files and directories, the most harmful of each path first. */
export async function findUsers(
  paths: readonly string[],
  search: UserSearch = {},
): Promise<readonly DataUser[]> {
  let users = await scan(paths, search);
  const end = performance.now() + PATIENCE_MS;
  while (users.some(search.isObstacle ?? isInTheWay) && performance.now() < end) {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    users = await scan(paths, search);
  }
  return users;
}

async function scan(
  paths: readonly string[],
  { scope = {}, isObstacle = () => true }: UserSearch,
): Promise<readonly DataUser[]> {
  const table = listProcesses();
  const visitors = findVisitors(table);
  const hostView = table.get(Deno.pid)?.view;
  const others = [...table.values()].filter((each) => !isInScope(table, each, scope));
  const files = others.flatMap((each) => listOpenFiles(each, visitors.has(each)))
    .filter(({ usage, process }) => usage !== "visits" || isInteractiveShell(process));
  const onePerView = [...new Map(others.toReversed().map((each) => [each.view, each])).values()];
  const users: DataUser[] = [];
  for (const path of paths.filter(isThere)) {
    // The search is part of a service's pause, so the tree is only walked if there is a suspect.
    const suspects = [...listMounts(onePerView, path), ...files].filter(suspectInside(path));
    if (!suspects.some((each) => isObstacle(readAccessMode(each)))) continue;

    const found = await keepInside(path, suspects);
    const onHost = found.filter(({ usage, process }) =>
      usage === "mounts" && process.view === hostView
    );
    // Every sandbox has a copy of each mount of the host.
    const distinct = found.filter((each) =>
      onHost.includes(each)
        ? !scope.mounts?.includes(each.target ?? "")
        : !onHost.some(({ inode, target = "" }) =>
          inode === each.inode && each.target?.endsWith(target)
        )
    );
    for (const reference of pickWorst(distinct.map(readAccessMode))) {
      const { process, usage, target } = reference;
      const name = onHost.includes(reference)
        ? `this host, at ${target},`
        : await nameProcess(process);
      users.push({ path, name, usage, isContainer: process.isContainer });
    }
  }
  return users;
}

/** Keeps one reference for each usage by a container, or by the processes of one program. */
function pickWorst(references: readonly Reference[]): readonly Reference[] {
  const groups = Map.groupBy(
    references,
    ({ process: { view, isContainer, name }, usage }) => `${view} ${isContainer || name} ${usage}`,
  );
  return USAGES.flatMap((usage) =>
    [...groups.values()].flatMap(([first]) => first?.usage === usage ? [first] : []).slice(
      0,
      USERS_MAX,
    )
  );
}

/** The tree may have millions of files, so its inodes are compared as they come. */
async function keepInside(
  path: string,
  references: readonly Reference[],
): Promise<readonly Reference[]> {
  const outside = new Set(references.map(({ inode }) => inode));
  const find = commandOf(["find", path, "-xdev", "-ignore_readdir_race", "-printf", "%D:%i\\n"], {
    stdin: "null",
    stdout: "piped",
    stderr: "null",
  }).spawn();
  let rest = "";
  for await (const text of find.stdout.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) outside.delete(line);
  }
  // It exits with 1 if a running service removes a directory meanwhile.
  const { code } = await find.status;
  if (code > 1) throw new Error(`cannot list the files in ${path}: find exited with ${code}`);
  return references.filter(({ inode }) => !outside.has(inode));
}
