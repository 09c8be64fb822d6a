/** Each of pentad's copiers, set up to copy `host/data` of a bed. @module */
import type { CopyPass } from "../../../mod/base/shell/data_verbs.ts";
import { openDirectory } from "../../../mod/host/linux/fs/resolver.ts";
import { Machine } from "../../../mod/host/linux/server/source/machine.ts";
import { type Mirror, mirrorFileSystem } from "../../../mod/host/linux/server/source/mirror.ts";
import { poll } from "../../../mod/host/waiting.ts";
import type { Bed } from "./bed.ts";

/** No copier trusts a time that is younger. */
const SETTLED_MS = 3100;

export interface Copier {
  readonly name: string;
  /** The directory of the copy, as seen from the top of the bed. */
  readonly target: string;
  copy(pass: CopyPass): Promise<void>;
}

/** Returns the copier of a service's directories, and that of a whole server in both directions. */
export function listCopiers(bed: Bed): readonly Copier[] {
  const tree: Copier = {
    name: "tree",
    target: "disk/data",
    copy: (pass) => bed.copy(pass, { aheadMs: 0 }),
  };
  return [tree, makeMirror(bed, "from-source"), makeMirror(bed, "to-source")];
}

/** The source is this machine. The list of the previous pass is `disk/DIRECTION.stamp`. */
export function makeMirror(
  bed: Bed,
  direction: Mirror["direction"],
  machine = Machine.atLogin(null),
): Copier {
  const target = `disk/${direction}`;
  bed.sh(`mkdir -p ${target}`);
  const [remote, local] = direction === "from-source"
    ? ["host/data", target]
    : [target, "host/data"];

  async function copy(pass: CopyPass): Promise<void> {
    using directory = await openDirectory(`${bed.top}/${local}`);
    const files = { mount: `${bed.top}/${remote}`, directory, excluded: [], options: [] };
    const stamp = `${bed.top}/${target}.stamp`;
    await mirrorFileSystem({ ...files, machine, direction, pass, stamp });
  }
  return { name: direction, target, copy };
}

/** Waits until the times of all files are old enough to be trusted. */
export async function awaitSettledTimes(bed: Bed): Promise<void> {
  const newestS = Number(bed.sh("find host/data -printf '%C@\\n' | sort -n | tail -n 1"));
  await waitUntil("the times to settle", () => Date.now() > 1000 * newestS + SETTLED_MS);
}

export async function waitUntil(what: string, isMet: () => boolean): Promise<void> {
  if (await poll(() => Promise.resolve(isMet()), { limitMs: 60_000, everyMs: 20 })) return;
  throw new Error(`waited in vain for ${what}`);
}
