/** A unit, a database and a job each come to depend on something that only one host has. */
import assert from "node:assert/strict";
import { APT } from "../actions/action.ts";
import { NODES } from "../bed/bed.ts";
import type { Procedure, Scene } from "../lifecycle/procedure.ts";
import { PG_CONFIG } from "../services/postgresql.ts";
import { testStory } from "./story.ts";

const RENEW = `openssl req -x509 -key /etc/ssl/private/ssl-cert-snakeoil.key -subj /CN=shop \\
  -out /given/shop.pem`;
const INSTALL = "install -m 644 /given/shop.pem /etc/ssl/shop.pem";
const WALL = `${APT} nftables; nft 'table inet wall { chain in { type filter hook input priority 0
  iif != lo tcp dport 80 drop; }; }'`;

/** Each runs on the first node, is named in a warning, and then runs on the second. */
const CHANGES: readonly (readonly [script: string, subject: RegExp])[] = [
  [INSTALL, /postgresql is NOT protected: .*on nodeB, \/etc\/ssl\/shop.pem differs/],
  ["usermod -aG backup postgres", /postgresql is NOT protected: .*not in the group backup/],
  ["echo 192.0.2.7 till.lan >> /etc/hosts", /nginx is NOT protected: on nodeB, .* till.lan/],
  ["echo 192.0.2.8 vault.lan >> /etc/hosts", /nodeB is not ready for the job .* vault.lan/],
  ["echo KEEP=7 >> /etc/dump.env", /nodeB is not ready for the job .*dump.env differs/],
];

async function prepare({ bed }: Scene): Promise<void> {
  await bed.shell("nodeA", RENEW);
  for (const node of NODES) {
    await bed.shell(
      node,
      `${INSTALL}; echo TARGET=vault.lan > /etc/dump.env
      echo '. /etc/dump.env' >> /usr/local/bin/backup-postgresql`,
    );
  }

  await bed.shell(
    "nodeA",
    `ln -s /etc/ssl/shop.pem ${PG_CONFIG}/; pg_conftool set ssl_cert_file ${PG_CONFIG}/shop.pem
    echo 'map $host $backend { default till.lan; }' > /etc/nginx/conf.d/till.conf`,
  );
  await bed.expectTrue("nodeA", "pentad config get ha/requirements/ocf-postgresql | grep shop.pem");
}

async function drift({ bed }: Scene): Promise<void> {
  await bed.shell("nodeA", RENEW);
  for (const [script] of CHANGES) await bed.shell("nodeA", script);
  for (const [, subject] of CHANGES) console.log(await bed.expectWarning("nodeA", subject));
  assert.match(await bed.shell("nodeA", "pentad database list"), /file:\/etc\/ssl\/shop.pem/);

  for (const [script] of CHANGES) await bed.shell("nodeB", script);
  await bed.expectQuiet("nodeA");
}

async function compareSettings({ bed }: Scene): Promise<void> {
  await bed.shell("nodeB", `${WALL}; pentad protect nginx --revoke time-zone --yes || [ $? = 3 ]`);
  await bed.expectWarning(
    "nodeA",
    /nginx is NOT protected: .*tcp\/80 is closed.*America\/New_York/,
  );

  await bed.shell(
    "nodeB",
    "nft delete table inet wall; ln -sf /usr/share/zoneinfo/America/Detroit /etc/localtime",
  );
  await bed.expectQuiet("nodeA");
}

function makeSeamless(run: Procedure["run"]): Procedure {
  return { isSeamless: true, run };
}

testStory("what only one host has is named, for a unit, a database and a job", {
  services: ["postgresql", "nginx"],
  procedures: {
    prepare: makeSeamless(prepare),
    drift: makeSeamless(drift),
    settings: makeSeamless(compareSettings),
  },
  steps: ["job", "protect", "prepare", "drift", "settings"],
});
