/**
 * Keeps pentad's own settings on a standby, however that host came to be one. Each is entered in a
 * ledger before it is made, so a host that was away during `unprotect` still takes it back.
 *
 * @module
 */
import type { StandbySettings } from "../../../base/requirements/inspector_calls.ts";
import { DPKG_AT_WORK, MOUNTS_FOLDER, stripFileName } from "../../../base/requirements/places.ts";
import type { HostFinding } from "../../../base/requirements/record.ts";
import { DISABLE_UNITS } from "../../../base/shell/disable_units.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { NOTICE, registerSeals, sealDirectory, unsealDirectory } from "../data/seal.ts";
import { isInFstab } from "../data/volumes.ts";
import { isThere } from "../fs/files.ts";
import { replaceFile } from "../fs/off_thread.ts";
import { findUntrustedLink } from "../fs/resolver.ts";
import { mountAt, readMounts } from "../fuse/mountinfo.ts";
import { attempt, readText, statFile, walkTree } from "./files.ts";
import { DPKG_STATUS, type Packages } from "./packages.ts";
import { divertSendmail, forwardMail, restoreSendmail, SENDMAIL, SPOOL } from "./standby_mail.ts";
import { nameUnit, runForLines, showUnits } from "./units.ts";

const STRAY_ENTRIES_MAX = 200;
/** pentad starts no unit that is enabled, so in this order the stop cannot hit a takeover. */
const HOLD_UNITS = `systemctl stop -- "$@"\n${DISABLE_UNITS}`;

/** `mail` has the name of the service that delivers mail. */
type Ledger = Readonly<Record<"seals" | "dropIns" | "mail", readonly string[]>>;

export interface StandbyTools {
  /** The node that runs the service. */
  readonly host: string;
  readonly ledger: string;
  readonly packages: Packages;
}

/** The directories that this process has sealed. A power cut may have interrupted an earlier one. */
const sealed = new Set<string>();

/** Returns what it cannot put right. The texts leave out this host's name. */
export async function prepareStandby(
  settings: StandbySettings,
  { host, ledger, packages }: StandbyTools,
): Promise<readonly HostFinding[]> {
  const { name, units, directories, dropIns, address } = settings;
  const root = `${MOUNTS_FOLDER}/${name}`;
  if (isMounted(root) || isThere(DPKG_AT_WORK)) return [];
  const hasMail = directories.length > 0 &&
    (await packages.listFiles(settings.packages)).includes(SENDMAIL);
  const known = readLedger(ledger);
  await writeLedger(ledger, {
    seals: [...new Set([...known.seals, ...directories])],
    dropIns: [...new Set([...known.dropIns, ...Object.keys(dropIns)])],
    mail: hasMail ? [name] : known.mail,
  });
  for (const [path, text] of Object.entries(dropIns).filter(([path]) => !isThere(path))) {
    Deno.mkdirSync(stripFileName(path), { recursive: true });
    await replaceFile(path, text, 0o644);
    await runForLines("systemctl", "daemon-reload");
  }
  const findings = await holdUnits(units);
  const notice =
    `${name} runs on ${host}, so its files are there. Nothing written here would be used.\n` +
    "pentad has made this directory immutable; chattr -R -i undoes that.\n";
  for (const path of settings.mountPoints) findings.push(...await checkMountPoint(path));
  for (const path of directories) findings.push(...await guardDirectory(path, notice));
  if (hasMail) findings.push(...await keepMail(root, address?.split("/")[0] ?? host));
  return findings;
}

/** Stops and disables the units that are enabled, and reports those that stay enabled all the same. */
async function holdUnits(units: readonly string[]): Promise<HostFinding[]> {
  const enabled = await listEnabled(units);
  if (enabled.length > 0) await runForLines("sh", "-c", HOLD_UNITS, "sh", ...enabled);
  return (await listEnabled(enabled)).map((unit) => ({
    kind: "advice",
    key: `enabled:${unit}`,
    what: `${unit} cannot be disabled, so the next boot would start it a second time`,
    remedy: `run systemctl disable ${shellWord(unit)} there, and remove what prevents that`,
  }));
}

async function listEnabled(units: readonly string[]): Promise<string[]> {
  const shown = await showUnits(units);
  return shown.filter((unit) => unit("UnitFileState")[0] === "enabled").map(nameUnit);
}

/** Reports a user's link before a takeover fails at it. */
async function checkMountPoint(path: string): Promise<HostFinding[]> {
  const link = await findUntrustedLink(path).catch(() => null);
  if (link === null) return [];
  const what =
    `${link} is a symbolic link that a user could have placed, so nothing is mounted there`;
  return [{ kind: "lack", key: path, what, remedy: "put a directory in its place" }];
}

async function guardDirectory(path: string, notice: string): Promise<HostFinding[]> {
  if (isMounted(path)) {
    const remedy = `run umount ${shellWord(path)}, and remove it from /etc/fstab`;
    return [{ kind: "lack", key: path, what: `another file system is mounted at ${path}`, remedy }];
  }
  if (sealed.has(path) && readText(`${path}/${NOTICE}`) === notice) return [];
  if (await sealDirectory(path, notice)) {
    sealed.add(path);
    return [];
  }
  // A package's scripts write there too, which does no harm.
  const updatedAt = statFile(DPKG_STATUS)?.mtime?.getTime() ?? 0;
  const stray = walkTree(path, STRAY_ENTRIES_MAX)
    .find(({ info }) => info.isFile && (info.ctime?.getTime() ?? 0) > updatedAt)?.path;
  return stray === undefined ? [] : [{
    kind: "advice",
    key: `stray:${stray}`,
    what: `${stray} was written, which the service never sees`,
    remedy: "move it to the host of the service, and do such work there",
  }];
}

async function keepMail(root: string, server: string): Promise<HostFinding[]> {
  await divertSendmail(root);
  const why = await forwardMail(server);
  return why === null ? [] : [{
    kind: "advice",
    key: "mail",
    what: `the host's own mail is waiting for ${server}: ${why}`,
    remedy: `see the messages in ${SPOOL}; the server must accept and relay mail from that host`,
  }];
}

/** The host that runs the mail server gets its own sendmail back too. */
export async function releaseStandby(
  kept: readonly StandbySettings[],
  ledger: string,
): Promise<void> {
  if (isThere(DPKG_AT_WORK)) return;
  const known = readLedger(ledger);
  const seals = known.seals.filter((path) =>
    (isMounted(path) && !isInFstab(path)) || kept.some((each) => each.directories.includes(path))
  );
  for (const path of known.seals) if (!seals.includes(path)) await unsealDirectory(path);
  const dropIns = known.dropIns.filter((path) => kept.some((each) => path in each.dropIns));
  for (const path of known.dropIns.filter((each) => !dropIns.includes(each) && isThere(each))) {
    Deno.removeSync(path);
    await runForLines("systemctl", "daemon-reload");
  }
  const isDiverted = known.mail.every((name) =>
    kept.some((each) => each.name === name) && !isMounted(`${MOUNTS_FOLDER}/${name}`)
  );
  const mail = isDiverted || !await restoreSendmail() ? known.mail : [];
  await writeLedger(ledger, { seals, dropIns, mail });
}

function isMounted(path: string): boolean {
  return mountAt(readMounts(), path) !== null;
}

function readLedger(path: string): Ledger {
  return { seals: [], dropIns: [], mail: [], ...attempt(() => JSON.parse(readText(path))) };
}

async function writeLedger(path: string, ledger: Ledger): Promise<void> {
  const text = Object.values(ledger).flat().length === 0 ? "" : JSON.stringify(ledger);
  if (text === readText(path)) return;
  await registerSeals(ledger.seals);
  if (text === "") Deno.removeSync(path);
  else await replaceFile(path, text);
}
