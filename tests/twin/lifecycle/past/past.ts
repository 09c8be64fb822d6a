/** The earlier states of a service, and what snapshots and restores mean on one server: copies by rsync. @module */
import { prints } from "../../actions/action.ts";
import type { Moment } from "../../ledger.ts";
import type { Twin } from "../../twin.ts";

/** The databases replicate themselves, so only this service has a disk. */
export const DISK_SERVICE = "nginx";
/** The service's user owns this directory, so it can put links in the place of anything there. */
export const SITE = "/var/www/site";
export const PAGES = `${SITE}/pages`;

const READ_EDITIONS = `cat /etc/nginx/edition ${PAGES}/index`;
const DESCRIBE_SITE = `cat /etc/nginx/edition; cd ${SITE}
  find . -type f -printf '%p %u %m %n ' -exec md5sum {} ';' -o -printf '%p %y %u %m %l\\n' | sort`;
/** 24 means that a file has vanished meanwhile, as nginx's temporary ones do. */
const RSYNC = 'copy() { rsync -aHc --delete "$@" || [ $? = 24 ]; }';

/** A state that both sides have kept. */
export interface Kept {
  /** The plain server has it in this folder. */
  readonly copy: string;
  readonly directories: readonly string[];
  readonly moments: Readonly<Record<"plain" | "pair", Moment>>;
  resetProbes(): void;
}

/** A command of pentad that changes the pair. */
export interface Change {
  readonly command: string;
  /** Says whether the change has happened, after the command was interrupted. */
  isDone(): Promise<boolean>;
  /** Makes the same change on the plain server. `rows` are those of the pair during the command. */
  mirror(rows: Moment, said: string): Promise<void>;
}

export interface Past {
  snapshot?: Kept & { readonly name: string };
  backup?: Kept & { readonly id: string };
  repository?: string;
  /** Takes the last restore back. */
  undo?: (() => Promise<Change>) | undefined;
}

/** Gives both sides a new edition of some files, in two of the service's directories. */
export async function editSite(twin: Twin): Promise<void> {
  const edition = crypto.randomUUID();
  await twin.doToBoth(
    "a new edition",
    (side) =>
      side.shell(`rm -rf ${SITE}; install -d -o www-data ${SITE} ${PAGES}; cd ${PAGES}
      echo ${edition} | tee /etc/nginx/edition index > ${edition}
      chown www-data index; chmod 640 index; ln index hard; ln -s index soft`),
  );
  await twin.addProbes("the site", [prints(DESCRIBE_SITE)]);
}

/** Returns a check of whether the pair's files have changed since this call. */
export async function watchSite({ pair }: Twin): Promise<() => Promise<boolean>> {
  const read = () => pair.inspect(`${READ_EDITIONS} 2>&1 || :`);
  const before = await read();
  return async () => await read() !== before;
}

/** Runs a command on the pair, and then makes its change on the plain server. */
export async function apply(twin: Twin, change: Change): Promise<void> {
  const endMoment = twin.ledger.beginMoment();
  const said = await twin.command(change.command);
  if (said === null) twin.isBroken = true;
  else await change.mirror(endMoment(), said);
}

/** Copies the plain server's directories. `rows` are those that the pair has kept. */
export async function keepState(twin: Twin, rows: Moment): Promise<Kept> {
  const copy = `/var/past/${crypto.randomUUID()}`;
  const directories = (await twin.pair.inspect(`pentad service paths ${twin.service}`)).split("\n");

  const endMoment = twin.plainLedger.beginMoment();
  await twin.plain.shell(`${RSYNC}; mkdir -p ${copy}; copy -R ${directories.join(" ")} ${copy}`);
  const moments = { plain: endMoment(), pair: rows };
  return { copy, directories, moments, resetProbes: twin.saveProbes() };
}

/** Plans the return of the whole service, or of one path while it runs. */
export async function planReturn(
  twin: Twin,
  { command, target, path }: { command: string; target: Kept; path?: string | undefined },
): Promise<Change> {
  return {
    command,
    isDone: await watchSite(twin),
    async mirror(rows, said) {
      const replaced = path === undefined
        ? await returnWhole(twin, target, rows)
        : await returnPath(twin, { target, path }, rows);

      const [, undo] = /To undo that, run: (.+)/.exec(said) ?? [];
      twin.past.undo = undo === undefined
        ? undefined
        : () => planReturn(twin, { command: `${undo} --yes`, target: replaced, path });
    },
  };
}

async function returnWhole(twin: Twin, target: Kept, rows: Moment): Promise<Kept> {
  const { plain, plainLedger, ledger } = twin;
  ledger.returnTo(target.moments.pair, rows);

  await plain.shell("systemctl reset-failed nginx; systemctl stop nginx");
  const replaced = await keepState(twin, rows);
  plainLedger.returnTo(target.moments.plain, replaced.moments.plain);
  const copies = target.directories.map((each) => `copy ${target.copy}${each}/ ${each}/`);
  await plain.shell([RSYNC, ...copies, "systemctl start nginx"].join("\n"));

  target.resetProbes();
  return replaced;
}

async function returnPath(
  twin: Twin,
  { target, path }: { readonly target: Kept; readonly path: string },
  rows: Moment,
): Promise<Kept> {
  const replaced = await keepState(twin, rows);
  await twin.plain.shell(`rm -rf ${path}; cp -a ${target.copy}${path} ${path}`);
  return replaced;
}
