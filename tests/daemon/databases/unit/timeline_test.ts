/** A follower of the real PostgreSQL becomes a plain server, after it was killed on a new timeline. */
import assert from "node:assert/strict";
import {
  FORGET_ROLE,
  KEEP_NEWEST_TIMELINE,
} from "../../../../mod/operations/protect/databases/postgresql.ts";
import { must, until } from "../../../../scripts/lab/shell.ts";
import { isSkipped, ROOT_MISSING } from "../../../support/skip.ts";
import { BIN, postgresqlMissing } from "../postgresql_world.ts";

const NAME = "a follower that is handed over keeps the commits of its newest timeline";
const ignore = isSkipped(NAME, ROOT_MISSING ?? postgresqlMissing());

/** Each server has its socket in its own directory. */
const FUNCTIONS = `cd "$1"; PATH=${BIN}:$PATH; forget=$2; keep=$3
start() { pg_ctl -s -D $1 -l $1.log -o "-F -h '' -k $PWD/$1" start; }
sql() { psql -XAtq -h "$PWD/$1" -c "$2" postgres; }
hand_over() { sh -ec "$forget" sh $1; sh -ec "$keep" sh ${BIN} $1; }`;

const CHANGE_WRITER = `initdb -N -A trust --wal-segsize=1 old
start old; sql old 'create table t (n int)'; pg_ctl -s -D old stop
touch old/standby.signal; cp -a old new
start new; pg_ctl -s -D new promote; sql new 'insert into t values (7)'
echo "primary_conninfo = 'host=$PWD/new'" >> old/postgresql.conf; start old`;

Deno.test({ name: NAME, ignore }, async () => {
  const folder = Deno.makeTempDirSync({ dir: "/tmp", prefix: "pentad-timeline-" });
  await must("chown", "postgres", folder);
  const run = async (lines: string) => {
    const shell = [
      "sh",
      "-ec",
      `${FUNCTIONS}\n${lines}`,
      "sh",
      folder,
      FORGET_ROLE,
      KEEP_NEWEST_TIMELINE,
    ];
    return (await must("runuser", "-u", "postgres", "--", ...shell)).trim();
  };
  const awaitAnswer = (server: string, query: string, answer: string) =>
    until(`${server}: ${query}`, 60, async () => await run(`sql ${server} '${query}'`) === answer);

  try {
    await run(CHANGE_WRITER);
    await awaitAnswer("old", "table t", "7");
    await run(`for each in old new; do pg_ctl -s -D $each -m immediate stop; done
      cp -a old damaged; mv damaged/global/pg_control .
      for each in old new damaged; do hand_over $each; done
      test ! -e new/recovery.signal; mv pg_control damaged/global/`);
    await run(`cp -a new twice; mv twice/global/pg_control .; hand_over twice
      mv pg_control twice/global/; hand_over twice; hand_over old`);

    for (const server of ["old", "damaged", "new", "twice"]) {
      await run(`start ${server}`);
      await awaitAnswer(server, "select pg_is_in_recovery()", "f");
      assert.equal(await run(`sql ${server} 'table t'`), "7", server);
      assert.doesNotMatch(await run(`cat ${server}/postgresql.auto.conf`), /recover/);
    }
  } finally {
    await run("for each in */; do pg_ctl -s -D $each -m immediate stop || :; done");
    Deno.removeSync(folder, { recursive: true });
  }
});
