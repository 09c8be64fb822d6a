/**
 * `systemctl stop` of a masked unit succeeds and stops nothing, so an old runbook would go on to copy
 * or delete the files of a running server. While this host keeps a database, the package's unit is
 * therefore an alias of a stand-in that refuses to stop or start. systemctl prints nothing of a unit
 * but its name, so the name spells out pentad's commands.
 *
 * The stand-ins are runtime files above the mask, which remains what prevents a second server.
 *
 * @module
 */
import type { Requirement } from "../../../base/requirements/requirement.ts";
import {
  listFolder,
  makeFolder,
  offThread,
  pathExists,
  readSmallText,
  removePath,
  writeDurably,
} from "../../../host/linux/fs/off_thread.ts";
import { resultOf } from "../../../host/linux/system/command.ts";
import { isMasked, runSystemctl, RUNTIME_OVERRIDES } from "./server_unit.ts";
import { nameStandIn, STAND_IN_PREFIX } from "./unit_text.ts";

const UMBRELLA = "postgresql.service";
/** Takes the place of the alias `mysql` if that has to accept a stop. */
const LENIENT = `${STAND_IN_PREFIX}instead.service`;
const POLICY = "/usr/sbin/policy-rc.d";
const FORBIDDEN = 101;

/** An action in parentheses is one that invoke-rc.d would not take without a policy either. */
const POLICY_TEXT = `#!/bin/sh
# Written by pentad: a package's scripts leave the protected MariaDB alone.
[ "$1" != --quiet ] || shift
case $2 in "("*) exit ${FORBIDDEN} ;; esac
case $1 in mariadb | mysql) [ ! -L ${RUNTIME_OVERRIDES}/mariadb.service ] || exit ${FORBIDDEN} ;; esac
`;

/** The condition keeps a dependency from running what an administrator's drop-in has as ExecStart. */
const NEVER_STARTS = ["RefuseManualStart=yes", "ConditionPathExists=!/"];

/** A database on this host, and its package's unit without `.service`. */
export interface GuardedDatabase {
  readonly name: string;
  readonly unit: string;
}

type UnitFile = { readonly text: string } | { readonly aliasOf: string };

/** Keeps this host's stand-ins. */
export class StandIns {
  #queue: Promise<unknown> = Promise.resolve();
  #needsReload = false;

  /** Leaves exactly these databases with stand-ins. Calls take effect in their order. */
  keep(databases: readonly GuardedDatabase[]): Promise<void> {
    const done = this.#queue.then(() => this.#reconcile(databases));
    this.#queue = done.catch(() => {});
    return done;
  }

  async #reconcile(databases: readonly GuardedDatabase[]): Promise<void> {
    const wanted = await planFiles(databases);
    const present = await readFiles();

    // For one reload, the former name leads to the umbrella, which thereby stays active.
    const former = present.get(UMBRELLA);
    if (former !== undefined && "aliasOf" in former && !wanted.has(former.aliasOf)) {
      await this.#apply(present, new Map(wanted).set(former.aliasOf, { aliasOf: UMBRELLA }));
      await removePath(`${RUNTIME_OVERRIDES}/${former.aliasOf}`);
    } else await this.#apply(present, wanted);

    if (!wanted.has("mariadb.service") && await hasOwnPolicy()) await removePath(POLICY);
  }

  async #apply(
    present: ReadonlyMap<string, UnitFile>,
    wanted: ReadonlyMap<string, UnitFile>,
  ): Promise<void> {
    for (const name of new Set([...wanted.keys(), ...present.keys()])) {
      const file = wanted.get(name);
      if (JSON.stringify(file) === JSON.stringify(present.get(name))) continue;

      this.#needsReload = true;
      const path = `${RUNTIME_OVERRIDES}/${name}`;
      await removePath(path);
      if (file === undefined) continue;
      await makeFolder(RUNTIME_OVERRIDES, 0o755);
      if ("text" in file) await writeDurably(path, file.text, 0o644);
      else await offThread(path, () => Deno.symlink(file.aliasOf, path));
    }

    if (this.#needsReload) await runSystemctl("daemon-reload");
    this.#needsReload = false;
  }
}

/** Reports that MariaDB's alias `mysql` accepts a stop on this host. */
export async function inspectMysqlAlias(node: string): Promise<readonly Requirement[]> {
  if (!await pathExists(`${RUNTIME_OVERRIDES}/${LENIENT}`)) return [];
  return [{
    kind: "advice",
    key: `policy:${node}`,
    what: `on ${node}, systemctl stop mysql succeeds although the server keeps running`,
    remedy: `let ${POLICY} exit with ${FORBIDDEN} for mysql, or remove it`,
  }];
}

async function planFiles(databases: readonly GuardedDatabase[]): Promise<Map<string, UnitFile>> {
  const files = new Map<string, UnitFile>();
  for (const { name, unit } of databases) {
    if (!await isMasked(`${unit}.service`)) continue;
    const add = (alias: string, standIn: string, settings: readonly string[]) =>
      files.set(standIn, { text: formatStandIn(name, settings) }).set(alias, { aliasOf: standIn });

    const standIn = nameStandIn(name, `${unit}.service`);
    add(`${unit}.service`, standIn, ["RefuseManualStop=yes", ...NEVER_STARTS]);
    // Disabling the unit has removed the package's own alias.
    if (unit === "redis-server") files.set("redis.service", { aliasOf: standIn });
    // The umbrella still starts and reloads, for the package's scripts and for other clusters.
    if (unit.startsWith("postgresql@") && !files.has(UMBRELLA)) {
      add(UMBRELLA, nameStandIn(name, UMBRELLA), ["RefuseManualStop=yes"]);
    }
    if (unit === "mariadb" && !await forbidPackageStops().catch(() => false)) {
      add("mysql.service", LENIENT, NEVER_STARTS);
    }
  }
  return files;
}

function formatStandIn(name: string, settings: readonly string[]): string {
  return [
    "[Unit]",
    `Description=pentad runs this database: use pentad ha restart ocf:${name}, ` +
    `or pentad service unmanage ${name} before you stop it`,
    ...settings,
    "[Service]",
    "Type=oneshot",
    "RemainAfterExit=yes",
    "ExecStart=/bin/true",
    "ExecReload=/bin/true",
    "",
  ].join("\n");
}

async function readFiles(): Promise<Map<string, UnitFile>> {
  const files = new Map<string, UnitFile>();
  for (const name of await listFolder(RUNTIME_OVERRIDES)) {
    if (!name.endsWith(".service")) continue;
    const path = `${RUNTIME_OVERRIDES}/${name}`;
    const aliasOf = await offThread(path, Deno.readLink).catch(() => null);
    if (!name.startsWith(STAND_IN_PREFIX) && !aliasOf?.startsWith(STAND_IN_PREFIX)) continue;
    files.set(name, aliasOf === null ? { text: await readSmallText(path) ?? "" } : { aliasOf });
  }
  return files;
}

/**
 * Keeps MariaDB's package from running `systemctl stop mysql`, because a refusal would abort its
 * upgrade. Returns false if the administrator's own policy permits that command.
 */
async function forbidPackageStops(): Promise<boolean> {
  if (!await pathExists(POLICY)) await writeDurably(POLICY, POLICY_TEXT, 0o755);
  if (await hasOwnPolicy()) return true;
  const { code } = await resultOf([POLICY, "mysql", "stop"], { limitMs: 10_000, bytesMax: 4096 });
  return code === FORBIDDEN;
}

async function hasOwnPolicy(): Promise<boolean> {
  return await readSmallText(POLICY).catch(() => null) === POLICY_TEXT;
}
