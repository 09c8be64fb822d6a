/** Implements the data worker's verbs that read a backup back. @module */
import { ProblemError } from "../../../base/problem/problem.ts";
import type { RecoveryVerbs } from "../../../base/recovery/verbs.ts";
import type { VerbHandlers } from "../data/verb_handlers.ts";
import { buildRootfs } from "../server/create/rootfs.ts";
import { saveTraits } from "../server/source/traits.ts";
import { makeCopy } from "./copies.ts";
import { fetchBackup } from "./fetch.ts";
import { importBackup } from "./import.ts";
import { findBackup } from "./lookup.ts";

export const RECOVERY_HANDLERS: Pick<VerbHandlers, keyof RecoveryVerbs> = {
  "find-backup": ({ access, ...choice }) =>
    findBackup(access, choice).catch((error) => {
      if (error instanceof ProblemError) return { problem: error.problem };
      throw error;
    }),

  "restore-server": ({ access, backup, root, traits }) =>
    buildRootfs(root, async (work) => {
      // On the disk, the server's setuid programs belong to the host's root.
      await Deno.chmod(root, 0o700);
      saveTraits(root, traits);
      await fetchBackup({ access, backup, target: `${work}/rootfs`, onProgress: console.log });
    }),

  "make-copy": makeCopy,
  "import-backup": importBackup,
};
