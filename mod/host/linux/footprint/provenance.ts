/**
 * Decides how far to believe that a service uses a path. The inspector runs as root, so a user who can
 * edit the configuration, or place a link in it, could otherwise have any directory adopted.
 *
 * What root has named counts. What a user could have named counts only if the service can reach it.
 * And a user's link to another owner's files is reported, but never makes them move.
 *
 * @module
 */
import { isWithin } from "../../../base/requirements/places.ts";
import { readProcessFile } from "../data/processes.ts";
import { openOwnedPath, UntrustedLinkError } from "../fs/resolver.ts";
import { outputOf } from "../system/command.ts";

/** CAP_DAC_OVERRIDE and CAP_DAC_READ_SEARCH let a process pass any mode. */
const BYPASSING_CAPABILITIES = 0b110n;
const PATHS_PER_CALL = 200;

/** The files that have named a path, one after the other, and the links that have led to it. */
export type Route = readonly string[];

export interface RoutedPath {
  readonly path: string;
  readonly home: string | null;
  readonly routes: readonly Route[];
}

/** Who can change where one step of a route leads. */
interface StepTrust {
  readonly isRootOnly: boolean;
  readonly untrustedLink?: string;
}

/**
 * Returns the paths that count for the service with these processes. A path to which only a user's
 * link leads has that as its `untrustedLink`.
 */
export async function keepCredible<Found extends RoutedPath>(
  all: readonly Found[],
  pids: readonly number[],
): Promise<readonly (Found & Pick<StepTrust, "untrustedLink">)[]> {
  const steps = new Map<string, StepTrust>();
  for (const step of new Set(all.flatMap(({ routes }) => routes.flat()))) {
    steps.set(step, await judgeStep(step));
  }

  const isRootsWord = ({ routes }: Found) =>
    routes.some((route) => route.every((step) => steps.get(step)?.isRootOnly));
  const doubtful = all.filter((found) => !isRootsWord(found)).map(({ path }) => path);
  const reachable = await findReachable(doubtful, pids);

  return all.filter((found) => isRootsWord(found) || reachable.has(found.path)).map((found) => {
    // A link that stays inside the directory that would move has not chosen that directory.
    const links = found.routes.map((route) =>
      route.flatMap((step) => steps.get(step)?.untrustedLink ?? [])
        .find((link) => found.home === null || !isWithin(link, found.home))
    );
    const [untrustedLink] = links;
    return untrustedLink && !links.includes(undefined) ? { ...found, untrustedLink } : found;
  });
}

async function judgeStep(path: string): Promise<StepTrust> {
  try {
    using handle = await openOwnedPath(path);
    return { isRootOnly: handle.isRootOnly };
  } catch (error) {
    // A link that has vanished since it was followed proves no more than one that is refused.
    return {
      isRootOnly: false,
      untrustedLink: error instanceof UntrustedLinkError ? error.link : path,
    };
  }
}

/** Asks the kernel with each process's IDs, so that ACLs count, and the directories above a path. */
async function findReachable(
  paths: readonly string[],
  pids: readonly number[],
): Promise<Set<string>> {
  if (paths.length === 0) return new Set();
  const identities = new Set(pids.flatMap((pid) => readIdentity(pid) ?? []));
  // A unit without processes may start one as root at any time.
  if (identities.size === 0 || identities.has("")) return new Set(paths);

  const reachable = new Set<string>();
  const tests = ["-maxdepth", "0", "(", "-readable", "-o", "-writable", "-o", "-executable", ")"];
  for (const identity of identities) {
    for (let at = 0; at < paths.length; at += PATHS_PER_CALL) {
      const find = ["find", ...paths.slice(at, at + PATHS_PER_CALL), ...tests, "-print0"];
      const { out, err } = await outputOf(["setpriv", ...identity.split(" "), ...find], {
        cwd: "/",
      });
      if (err.startsWith("setpriv:")) throw new Error(err.trim());
      for (const path of out.split("\0")) reachable.add(path);
    }
  }
  return reachable;
}

/** Returns a process's IDs as options of setpriv(1): none if it passes any mode, null if it is gone. */
function readIdentity(pid: number): string | null {
  const status = readProcessFile(pid, "status");
  const readField = (name: string) =>
    new RegExp(`^${name}:(.*)`, "m").exec(status)?.[1]?.match(/\w+/g) ?? [];
  const uid = readField("Uid")[1];
  const gid = readField("Gid")[1];
  const capabilities = readField("CapPrm")[0];
  if (uid === undefined || gid === undefined || capabilities === undefined) return null;

  if ((BigInt(`0x${capabilities}`) & BYPASSING_CAPABILITIES) !== 0n) return "";
  return `--reuid=${uid} --regid=${gid} --groups=${[gid, ...readField("Groups")].join()}`;
}
