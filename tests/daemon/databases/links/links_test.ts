/** Whichever of its paths a database's user replaces with a link, root changes nothing outside. */
import assert from "node:assert/strict";
import { databaseScripts } from "../../../../mod/cli/join/database_scripts.ts";
import { loadAccount } from "../../../../mod/daemon/databases/mariadb/account.ts";
import { deleteData, installCopy } from "../../../../mod/daemon/databases/mariadb/transfer.ts";
import { runScript } from "../../../../mod/daemon/databases/script.ts";
import {
  clearData,
  moveAside,
  reserveAside,
  restoreData,
} from "../../../../mod/host/linux/data/database_directories.ts";
import {
  assignDirectory,
  provideDirectory,
  provideFile,
} from "../../../../mod/host/linux/fs/server_paths.ts";
import { MARIADB } from "../../../../mod/operations/protect/databases/mariadb.ts";
import { FUNCTIONS } from "../../../../mod/operations/protect/databases/scripts.ts";
import { isSkipped } from "../../../support/skip.ts";

const NAME = "root follows no link in a database's directories";
const user = "nobody";

/** `outside` is root's, and has the same layout as the user's `home`, so that every link would work. */
const BUILD = `cd "$1"; rm -rf home outside
mkdir -p home/db; cd home/db; mkdir -p data/mysql data/.pentad-copy/mysql data.old data.before-pentad.new run etc
touch data/master.info data/mysql/table data.old/rows run/pid.pentad run/bin.index etc/.pentad~ etc/redis.conf
cd ../..; cp -r home outside; find outside -type f -exec sh -c 'for file; do echo secret >"$file"; done' sh {} +
find outside -type f -exec chmod 600 {} +; chown -R ${user}: home
[ -z "$2" ] || { rm -rf "home/db$3"; ln -s "$1/outside/db$3" "home/db$3"; }`;
const DESCRIBE = `find "$1/outside" -printf '%p %y %u %m %s %C@\\n' | sort`;

interface Work {
  /** Besides the directory above them all. */
  readonly links: readonly string[];
  run(db: string): Promise<unknown>;
}

const WORKS: Readonly<Record<string, Work>> = {
  "emptying a standby": {
    links: ["/data", "/data.old"],
    run: (db) => clearData(`${db}/data`, user, ".old"),
  },
  "undoing that": {
    links: ["/data", "/data.old"],
    run: (db) => restoreData(`${db}/data`, user, ".old"),
  },
  "keeping the old data": {
    links: ["/data", "/data.before-pentad.new"],
    async run(db) {
      await reserveAside({ data: `${db}/data`, user }).catch(() => {});
      assert.ok(await moveAside({ data: `${db}/data`, user, tests: [] }));
    },
  },
  "deleting it": { links: ["/data", "/data/mysql"], run: (db) => deleteData(`${db}/data`, user) },
  "installing a new copy": {
    links: ["/data", "/data/.pentad-copy", "/run"],
    run: (db) => installCopy(`${db}/data`, user, `${db}/run/bin`),
  },
  "writing a password": {
    links: ["/run", "/run/pid.pentad"],
    run: (db) => loadAccount(`${db}/run/pid`, user),
  },
  "making a log": {
    links: ["/run", "/run/logs", "/run/log"],
    async run(db) {
      await provideDirectory(`${db}/run/logs`, user, 0o755);
      await provideFile(`${db}/run/log`, user, 0o640);
    },
  },
  "assigning a directory": {
    links: ["/run"],
    run: (db) => assignDirectory(`${db}/run`, user),
  },
  "protect's scripts": {
    links: ["/data", "/run", "/etc", "/etc/.pentad~", "/etc/redis.conf"],
    run: (db) =>
      runScript(
        `name=db stamp=1 user=${user} owner=${user} data=$1/data config=$1/etc pid_file=$1/run/pid
        ${FUNCTIONS}\n${MARIADB.functions}
        set +e; drop_draft; echo new | put redis.conf 640; make_plain`,
        [db],
      ),
  },
  "configuring a replaced host": {
    links: ["/etc", "/etc/redis.conf"],
    async run(db) {
      const parameters = {
        user,
        config: `${db}/etc/redis.conf`,
        bin: "/bin/true",
        client_bin: "true",
      };
      const { setUp } = databaseScripts({
        kind: "database",
        name: "db",
        engine: "redis",
        nodes: [],
        parameters,
      });
      await runScript(`exec >"$1/../../home/sent"\n${setUp.pack}`, [db]);
    },
  },
};

Deno.test(NAME, { ignore: isSkipped(NAME, Deno.uid() === 0 ? null : "not root") }, async () => {
  const folder = await Deno.makeTempDir({ prefix: "pentad-database-links-" });
  const db = `${folder}/home/db`;
  try {
    await Deno.chmod(folder, 0o755);
    for (const [name, { links, run }] of Object.entries(WORKS)) {
      await runScript(BUILD, [folder, ""]);
      await run(db);

      for (const link of ["", ...links]) {
        await runScript(BUILD, [folder, "link", link]);
        const before = await runScript(DESCRIBE, [folder]);
        await run(db).catch(() => {});
        assert.equal(await runScript(DESCRIBE, [folder]), before, `${name}, db${link}`);
        assert.equal(await runScript('grep -rl secret "$1/home" || :', [folder]), "", name);
      }
    }

    // A server may name any directory as its own.
    await assert.rejects(clearData(`${folder}/outside/db`, user, ".old"), /does not belong to/);

    // An administrator has moved the data to another disk, and left a link.
    await runScript(`${BUILD}; mv home/db/data moved; ln -s "$1/moved" home/db/data`, [folder, ""]);
    await clearData(`${db}/data`, user, ".old");
    await Deno.stat(`${folder}/moved.old/mysql/table`);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
