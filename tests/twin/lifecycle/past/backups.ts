/** Backups in a repository, the return to one, and their troubles. Each step first takes what it needs. @module */
import assert from "node:assert/strict";
import { BACKUP_FOLDER, BACKUP_HOST, nameRepository, SCRIPTS } from "../../bed/backup_server.ts";
import { judgeAnswers, judgeFailure, judgeLedger } from "../../oracle.ts";
import type { Twin } from "../../twin.ts";
import type { Scene } from "../procedure.ts";
import { apply, type Change, editSite, keepState, planReturn } from "./past.ts";

const PASSWORD_FILE = "/given/password";
const WRONG_PASSWORD_FILE = "/given/wrong-password";
const LEDGER = "/var/www/html/ledger";
const EDITION = "/etc/nginx/edition";

/** Returns the name of the service's repository. */
async function provideRepository({ bed, chosen: twin }: Scene): Promise<string> {
  if (twin.past.repository !== undefined) return twin.past.repository;

  const name = crypto.randomUUID().slice(0, 8);
  await bed.shell(
    BACKUP_HOST,
    `echo right > ${PASSWORD_FILE}; echo wrong > ${WRONG_PASSWORD_FILE}`,
  );
  const login = `--repository ${nameRepository(name)} --password-file ${PASSWORD_FILE}`;
  // A trial would run beside later steps, and use the repository while they disturb it.
  await twin.command(`pentad backup set ${twin.service} ${login} --trial-every off`);
  twin.past.repository = name;
  // The first backup begins unasked, and must not be taken for the next one.
  await twin.command(`pentad backup run ${twin.service}`);
  return name;
}

function buildRestic(repository: string): string {
  return `restic -q --no-lock -r ${nameRepository(repository)} -p ${PASSWORD_FILE}`;
}

/** Returns the ID of the newest backup that pentad lists. */
async function findNewest({ service, pair }: Twin): Promise<string> {
  const { backups }: { backups: { id: string; taken_at: string }[] } = JSON.parse(
    await pair.inspect(`pentad backup list ${service} --json`),
  );
  return backups.toSorted((a, b) => a.taken_at.localeCompare(b.taken_at)).at(-1)?.id ?? "";
}

/** restic alone must find the present edition in the backup, and every row from before it. */
export async function planBackup(scene: Scene): Promise<Change> {
  const { observer, chosen: twin } = scene;
  const { service, plain, pair } = twin;
  const restic = buildRestic(await provideRepository(scene));
  const former = await findNewest(twin);
  await editSite(twin);

  return {
    command: `pentad backup run ${service}`,
    isDone: async () => await findNewest(twin) !== former,
    async mirror(rows) {
      const id = await findNewest(twin);
      twin.past.backup = { ...await keepState(twin, rows), id };

      const listed = { isOk: true, text: await pair.inspect(`${restic} ls ${id} ${LEDGER}`) };
      await observer.report(judgeLedger(service, rows.present, listed, rows.absent));
      await observer.report(judgeAnswers([{
        service,
        action: "the backup",
        question: EDITION,
        plain: { isOk: true, text: await plain.inspect(`cat ${EDITION}`) },
        pair: { isOk: true, text: await pair.inspect(`${restic} dump ${id} ${EDITION}`) },
      }], new Set()));
    },
  };
}

/** Plans the return to the last backup, on the same pair. */
export async function planRecovery(scene: Scene, passwordFile = PASSWORD_FILE): Promise<Change> {
  const { chosen: twin } = scene;
  if (twin.past.backup === undefined) await apply(twin, await planBackup(scene));
  const target = twin.past.backup ?? assert.fail("There is no backup");
  await editSite(twin);

  const repository = nameRepository(await provideRepository(scene));
  const source = `--repository ${repository} --password-file ${passwordFile} --to ${target.id}`;
  return await planReturn(twin, {
    command: `pentad restore ${twin.service} ${source} --yes`,
    target,
  });
}

/** The command must fail with this code, and change nothing. */
async function expectRefusal(scene: Scene, change: Change, code: string): Promise<void> {
  const { bed, observer, chosen: twin, active } = scene;
  const ending = await bed.inTurn(() => bed.run(active, change.command));
  await observer.report(
    judgeFailure(twin.service, ending, new RegExp(`code ${code}`)),
  );
  if (await change.isDone()) await twin.fail(`${change.command} has failed, but made its change`);
}

/** The status must name the failure until a backup has succeeded again. */
async function troubleBackup(
  scene: Scene,
  { begin, end, code }: Readonly<Record<"begin" | "end" | "code", string>>,
): Promise<void> {
  const { bed, chosen: twin, standby } = scene;
  const failing = await planBackup(scene);
  await bed.shell(BACKUP_HOST, begin);
  await expectRefusal(scene, failing, code);
  await bed.expectWarning(standby, /backup/);

  await bed.shell(BACKUP_HOST, end);
  await apply(twin, await planBackup(scene));
}

export function fillRepository(scene: Scene): Promise<void> {
  return troubleBackup(scene, { begin: SCRIPTS.fill, end: SCRIPTS.makeRoom, code: "backup.full" });
}

export function stopRepository(scene: Scene): Promise<void> {
  const code = "backup.unreachable";
  return troubleBackup(scene, { begin: SCRIPTS.stop, end: SCRIPTS.start, code });
}

export async function giveWrongPassword(scene: Scene): Promise<void> {
  const change = await planRecovery(scene, WRONG_PASSWORD_FILE);
  await expectRefusal(scene, change, "backup.wrong-password");
}

/** Only the pack with the edition is overwritten, so the restore fails after it has begun to fetch. */
export async function damagePack(scene: Scene): Promise<void> {
  const { bed, chosen: twin } = scene;
  const change = await planRecovery(scene);
  const repository = await provideRepository(scene);
  const restic = buildRestic(repository);
  const found = await twin.pair.inspect(
    `blob=$(${restic} dump ${twin.past.backup?.id} ${EDITION} | sha256sum | cut -c -64)
    ${restic} find --show-pack-id --blob $blob`,
  );
  const [, id = ""] = /belongs to pack (\w+)/.exec(found) ?? assert.fail(found);
  const pack = `${BACKUP_FOLDER}/${repository}/data/${id.slice(0, 2)}/${id}`;

  await bed.shell(BACKUP_HOST, `cp ${pack} /root/pack; shred --exact -n 1 ${pack}`);
  await expectRefusal(scene, change, "backup.damaged");
  await bed.shell(BACKUP_HOST, `cp /root/pack ${pack}`);
}
