/** The data worker's verbs for a restore, which join the copies here with the disk's pool. @module */
import { messageOf } from "../../../base/problem/message_of.ts";
import type { DataRequest } from "../../../base/shell/data_verbs.ts";
import { REPLACED_PREFIX, type RestoreVerbs } from "../../../base/snapshots/restore_verbs.ts";
import { openDisk } from "../data/service_disk.ts";
import type { VerbHandlers } from "../data/verb_handlers.ts";
import { openDirectory } from "../fs/resolver.ts";
import { dropByOrigin, findByToken, takeSnapshot } from "../pool/snapshots.ts";
import { openSnapshot, returnTo } from "../pool/views.ts";
import { carryOver, makeReadOnly } from "./carry_over.ts";
import { checkPaths, dropStagedPaths, placePaths, stagePaths } from "./paths.ts";

export const RESTORE_HANDLERS: Pick<VerbHandlers, keyof RestoreVerbs> = {
  "return-to-snapshot": returnToSnapshot,
  "find-return": async ({ root, token }) => (await findByToken(root, token))?.id ?? null,

  async "check-paths"(request) {
    await using snapshot = await openSnapshot(request.root, request.id);
    return await checkPaths(snapshot.path, request).then(() => null, messageOf);
  },
  async "stage-paths"(request) {
    await using snapshot = await openSnapshot(request.root, request.id);
    await stagePaths(snapshot.path, request);
  },
  async "place-paths"(request) {
    const keep = () => takeSnapshot(request.root, { origin: "restore", name: null });
    reportReplaced(await placePaths(request, async () => (await keep()).id));
  },
  "drop-staged-paths": dropStagedPaths,
  "drop-imports": ({ root }) => dropByOrigin(root, "import"),
};

async function returnToSnapshot(request: DataRequest<"return-to-snapshot">): Promise<void> {
  const { root, id, token } = request;
  using disk = await openDisk(root);
  await makeReadOnly(disk);

  const replaced = await returnTo(root, id, {
    token,
    async prepare(path) {
      using clone = await openDirectory(path);
      await carryOver(disk, clone, request);
    },
  });
  reportReplaced(replaced.id);
}

function reportReplaced(id: number): void {
  console.error(`${REPLACED_PREFIX}${id}`);
}
