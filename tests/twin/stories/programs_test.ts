/** Programs are protected without a word about their files, get additions, and lose their host. */
import assert from "node:assert/strict";
import { finishAll, NODES } from "../bed/bed.ts";
import type { Scene } from "../lifecycle/procedure.ts";
import {
  comparePrograms,
  findAddress,
  installPrograms,
  protectProgram,
  writeToPrograms,
} from "../lifecycle/programs.ts";
import { PACKAGES, PROGRAMS } from "../services/programs.ts";
import { testStory } from "./story.ts";

const APT = "apt-get install -y -qq --no-download --no-install-recommends";

/** Each is done on the first node alone, and must then be named in a warning. */
const ADDITIONS: readonly (readonly [script: string, subject: RegExp])[] = [
  [
    `mkdir -p /etc/letsencrypt/live/shop; cd /etc/letsencrypt/live/shop
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=later -keyout key.pem -out cert.pem
    echo "<VirtualHost *:443>\nSSLEngine on\nSSLCertificateFile $PWD/cert.pem
      SSLCertificateKeyFile $PWD/key.pem\n</VirtualHost>" > /etc/apache2/sites-enabled/tls.conf
    a2enmod -q ssl; systemctl reload apache2`,
    /shop is NOT protected: .*letsencrypt/,
  ],
  ["useradd --uid 1501 --no-user-group bob", /NOT protected: on nodeB, the user bob/],
  [
    `mkdir /etc/systemd/system/notes.service.d; cd /etc/systemd/system/notes.service.d
    printf '[Service]\\nNice=1\\n' > nice.conf; systemctl daemon-reload`,
    /notes is NOT protected: .*nice\.conf/,
  ],
  [
    `${APT} mariadb-plugin-provider-lz4; mariadb -e "install soname 'provider_lz4'"`,
    /shop is NOT protected: .*provider-lz4/,
  ],
  [
    // No configuration names this directory, and the file is open only for a moment.
    `install -d -o www-data /srv/uploads; cd /var/www/html
    echo '<?php file_put_contents("/srv/uploads/a", "photo");' > put.php
    echo '<?php readfile("/srv/uploads/a");' > get.php; curl -sSf localhost/put.php`,
    /shop is NOT protected: it writes to \/srv\/uploads/,
  ],
];

/** Follows each printed remedy. */
async function addLater({ bed }: Scene): Promise<void> {
  const { rack } = bed;
  for (const [script, subject] of ADDITIONS) {
    await rack.must("nodeA", script);
    const began = performance.now();
    const fix = await bed.expectWarning("nodeA", subject);
    console.log(`after ${((performance.now() - began) / 1000).toFixed(0)} s: ${fix}`);
    const [, node = "nodeA", command = ""] = /^(?:on (\w+), )?run ([^;]+)/.exec(fix) ??
      assert.fail(fix);
    const agreed = /^(pentad|apt-get) /.test(command) ? `${command} --yes` : command;
    await rack.must(node, agreed);
    await bed.expectQuiet("nodeA");
  }
}

async function findAdditions({ bed }: Scene): Promise<void> {
  const script = `curl -sSkv https://${findAddress(bed, "shop")}/get.php 2>&1`;
  assert.match(await bed.rack.must("client", script), /CN=later[^]*photo/);
}

async function keepHabits({ bed }: Scene): Promise<void> {
  const { rack } = bed;
  const care = `${APT} --reinstall mosquitto php8.4-fpm apache2
    cd /etc/logrotate.d; logrotate -s /dev/null -f mosquitto apache2`;
  await finishAll(NODES.map((node) => rack.must(node, care)));
  await bed.expectQuiet("nodeA");
  await assert.rejects(rack.must("nodeB", "systemctl start valkey-server"), /Assertion failed/);
  await rack.must("nodeA", "fallocate -l 210M /opt/notes/large");
  await bed.expectWarning("nodeB", /notes: over 90 % of the room/);
  await rack.must("nodeA", "rm /opt/notes/large");
}

async function protectAll({ bed }: Scene): Promise<void> {
  await installPrograms(bed, PROGRAMS);
  for (const program of PROGRAMS) {
    assert.match(await protectProgram(bed, program), /survives the loss of any one host/);
  }
  await writeToPrograms(bed, PROGRAMS);
}

async function loseHost({ bed, meanwhile }: Scene): Promise<void> {
  // Not all of them flush what they confirm, and one server would lose that too.
  await bed.shell("nodeA", "sync -f /var/lib/pentad-services/*");
  await bed.cutPower("nodeA");
  await bed.expectAllOn("nodeB");
  await meanwhile();
  await bed.boot("nodeA");
  await bed.expectQuiet("nodeB");
}

testStory("what a service is seen to use is there after a power cut", {
  services: [],
  bed: { packages: PACKAGES, disks: PROGRAMS.length, differences: [] },
  procedures: {
    "protect-all": { run: protectAll },
    "compare": { run: (scene) => comparePrograms(scene, PROGRAMS) },
    "habits": { run: keepHabits },
    "additions": { run: addLater },
    "lose-host": { run: loseHost },
    "find-additions": { run: findAdditions },
  },
  steps: ["protect-all", "compare", "habits", "additions", "lose-host+compare+find-additions"],
});
