/** The data worker's verbs for backups. Each line that they print is their progress. @module */
import * as z from "zod/mini";
import { type Backup, isOfSeries, type Series } from "../../../base/backups/layout.ts";
import { LISTED_MAX, type ListedBackup } from "../../../base/backups/record.ts";
import type { RepositoryAccess } from "../../../base/backups/repository.ts";
import { listExpired } from "../../../base/backups/retention.ts";
import type {
  BackupVerbs,
  OpenedRepository,
  Outcome,
  SftpKey,
  TaskResult,
} from "../../../base/backups/verbs.ts";
import { toHex } from "../../../base/codec/bytes.ts";
import { findFirstError, messageOf } from "../../../base/problem/message_of.ts";
import { type ProblemCode, ProblemError } from "../../../base/problem/problem.ts";
import type { DataRequest } from "../../../base/shell/data_verbs.ts";
import { oneLine } from "../../../base/text/one_line.ts";
import { formatTransfer, type Transfer } from "../../../base/text/transfer.ts";
import { run } from "../data/programs.ts";
import { NoRoomError } from "../data/room.ts";
import type { VerbHandlers } from "../data/verb_handlers.ts";
import { dropByOrigin, takeSnapshot } from "../pool/snapshots.ts";
import { openSnapshot } from "../pool/views.ts";
import { writeCompanions } from "../recovery/companions.ts";
import { tryBackup } from "../recovery/trial.ts";
import { randomBytes } from "../system/random.ts";
import { leaveProbe, takeProbe } from "./probe.ts";
import { QUESTION_MS, readRepository, runRestic } from "./runner.ts";
import { removeSnapshots, saveBackup } from "./save.ts";

/** A service's inventory is too large for /run. restic shows `NAME/files` here as a backup's path. */
const WORK_FOLDER = "/var/cache/pentad-backup";
const PASSWORD_BYTES = 20;
const WHY_CHARACTERS_MAX = 600;
const REPOSITORY_CONFIG = z.object({ id: z.string().check(z.regex(/^[\da-f]{64}$/)) });

export const BACKUP_HANDLERS: Pick<VerbHandlers, keyof BackupVerbs> = {
  "make-backup-password": () => Promise.resolve({ password: makePassword() }),
  "make-sftp-key": makeSftpKey,
  "open-repository": (request) => settle(openRepository(request)),
  "leave-probe": (request) => settle(leaveProbe(request)),
  "take-probe": (request) => settle(takeProbe(request)),
  "make-backup": (request) => settle(makeBackup(request)),
  "clean-up-backups": (request) => settle(cleanUp(request)),
  "try-backup": (request) => settle(tryNewest(request)),
};

/** Groups of digits can be copied from paper. */
function makePassword(): string {
  return toHex(randomBytes(PASSWORD_BYTES)).replace(/.{5}(?=.)/g, "$&-");
}

async function makeSftpKey(): Promise<SftpKey> {
  const folder = await Deno.makeTempDir({ dir: "/run", prefix: "pentad-sftp-" });
  try {
    await run(
      "ssh-keygen",
      "-q",
      "-t",
      "ed25519",
      "-N",
      "",
      "-C",
      "pentad-backups",
      "-f",
      `${folder}/key`,
    );
    return {
      privateKey: await Deno.readTextFile(`${folder}/key`),
      publicKey: (await Deno.readTextFile(`${folder}/key.pub`)).trim(),
    };
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

/** restic takes a lock to read the configuration, which shows that this host may write. */
async function openRepository(
  { access, mayCreate }: DataRequest<"open-repository">,
): Promise<OpenedRepository> {
  let hostKeys = "";
  const options = { silenceMs: QUESTION_MS, onHostKeys: (keys: string) => hostKeys = keys };
  const readId = async (...flags: readonly string[]) => {
    const text = await runRestic(access, ["cat", "config", "--json", ...flags], options);
    return REPOSITORY_CONFIG.parse(JSON.parse(text)).id;
  };

  try {
    return { id: await readId(), hostKeys };
  } catch (error) {
    if (hasCode(error, "backup.locked")) return { id: await readId("--no-lock"), hostKeys };
    if (!hasCode(error, "backup.no-repository")) throw error;
  }
  if (!mayCreate) return { id: null, hostKeys };
  await runRestic(access, ["init"], options);
  return { id: await readId(), hostKeys };
}

async function makeBackup(request: DataRequest<"make-backup">): Promise<TaskResult> {
  const { access, series, root, place, definition } = request;
  const folder = `${WORK_FOLDER}/${series.service}`;
  const source = { files: `${folder}/files`, definition: `${folder}/definition` };

  // A run that was cut off has left its snapshot behind, perhaps on the other host.
  console.log("opening the repository");
  await removeRemains(root, folder);
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => removeRemains(root, folder).catch(() => {}));
  const earlier = await listSeries(access, series);

  console.log("listing the files");
  const { id, takenAt } = await takeSnapshot(root, { origin: "backup", name: null });
  const opened = cleanup.use(new AsyncDisposableStack());
  const files = `${opened.use(await openSnapshot(root, id)).path}/${place}`;
  await Deno.mkdir(source.definition, { recursive: true, mode: 0o700 });
  await Deno.symlink(files, source.files);
  await writeCompanions({ definition, root, files, folder: source.definition });

  const backup = await saveBackup(access, {
    ...series,
    ...source,
    takenAt,
    earlier,
    onProgress: (transfer) => console.log(describeTransfer(transfer)),
    // This throws if the snapshot has been closed by force, when restic may have missed files.
    beforeCommit: () => opened.disposeAsync(),
  });
  return { backup: summarize(backup), backups: summarizeAll([...earlier, backup]) };
}

async function removeRemains(root: string, folder: string): Promise<void> {
  await dropByOrigin(root, "backup");
  await run("rm", "-rf", "--", folder);
}

async function cleanUp(request: DataRequest<"clean-up-backups">): Promise<TaskResult> {
  const { access, series, isFull } = request;
  console.log("removing expired backups");
  const content = await readRepository(access);
  const ids = listExpired(content, request);
  if (ids.length > 0 || isFull) await removeSnapshots(access, series, { ids, isFull });

  const left = content.backups.filter(isOfSeries(series)).filter(({ id }) => !ids.includes(id));
  return { backups: summarizeAll(left) };
}

async function tryNewest(
  { access, series, waived }: DataRequest<"try-backup">,
): Promise<TaskResult> {
  console.log("opening the repository");
  try {
    const { backup, note } = await tryBackup(access, {
      ...series,
      waived,
      onProgress: console.log,
    });
    return { backup: summarize(backup), note: note ?? undefined };
  } catch (error) {
    if (error instanceof NoRoomError) throw new ProblemError("backup.no-room", error.message);
    throw error;
  }
}

async function listSeries(access: RepositoryAccess, series: Series): Promise<Backup[]> {
  return (await readRepository(access)).backups.filter(isOfSeries(series));
}

function describeTransfer(transfer: Transfer): string {
  // restic counts the files while it reads them, so the total may still grow.
  const share = Math.min(1, transfer.doneBytes / (transfer.totalBytes || Infinity));
  return `${Math.floor(100 * share)} %, ${formatTransfer(transfer)}`;
}

function summarize({ id, takenAt, bytes, addedBytes }: Backup): ListedBackup {
  return { id, takenAt, bytes, addedBytes };
}

function summarizeAll(backups: readonly Backup[]): ListedBackup[] {
  return backups.slice(-LISTED_MAX).map(summarize);
}

async function settle<Result>(work: Promise<Result>): Promise<Outcome<Result>> {
  try {
    return await work;
  } catch (thrown) {
    const error = findFirstError(thrown);
    const { code, why } = error instanceof ProblemError
      ? error.problem
      : { code: "backup.failed" as const, why: messageOf(error) };
    return { problem: { code, why: oneLine(why, WHY_CHARACTERS_MAX) } };
  }
}

function hasCode(error: unknown, code: ProblemCode): boolean {
  return error instanceof ProblemError && error.problem.code === code;
}
