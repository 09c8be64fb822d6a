/** The scenes in the life of some protected services, from a cluster file to `unprotect`. */
import assert from "node:assert/strict";
import { DISK_MIB } from "../bed/shared_disk.ts";
import type { Scene } from "../lifecycle/procedure.ts";
import {
  comparePrograms,
  findAddress,
  installPrograms,
  protectProgram,
  writeToPrograms,
} from "../lifecycle/programs.ts";
import { prepareDeploy } from "../lifecycle/replace.ts";
import { FACTS } from "../services/all.ts";
import { ALICE, PACKAGES, type Program, PROGRAMS } from "../services/programs.ts";
import { testStory } from "./story.ts";

const DATABASES = ["postgresql", "mariadb", "redis"] as const;

/** It refuses clients on a host that has /run/unfit. */
const TILL_SERVER = `import http.server, os
class Till(http.server.SimpleHTTPRequestHandler):
    def send_head(self): return self.send_error(500) if os.path.exists("/run/unfit") else super().send_head()
server = http.server.HTTPServer(("", int(os.environ["PORT"])), Till)
server.serve_forever()`;

/** A wrapper and its instance, as Debian 12 has them for Postfix. */
const TILL: Program = {
  name: "till",
  packages: "",
  words: "till",
  units: "till",
  everywhere: `cd /etc/systemd/system; echo PORT=1 > /etc/default/till
    printf '%s\\n' [Unit] Wants=till@1.service [Service] Type=oneshot RemainAfterExit=yes ExecStart=/bin/true \\
      [Install] WantedBy=multi-user.target > till.service
    printf '%s\\n' [Unit] PartOf=till.service [Service] EnvironmentFile=/etc/default/till \\
      WorkingDirectory=/srv/till 'ExecStart=/usr/bin/python3 till.py' > till@.service`,
  setUp:
    `echo PORT=8001 > /etc/default/till; mkdir /srv/till; echo '${TILL_SERVER}' > /srv/till/till.py
    echo open > /srv/till/index.html`,
  write: ":",
  read: "curl -sSf $SERVER:8001/",
  shows: /open/,
};

function findProgram(name: string): Program {
  return PROGRAMS.find((each) => each.name === name) ?? assert.fail(name);
}

const [MAIL, NOTES] = [findProgram("mail"), findProgram("notes")];
const CAST = [MAIL, NOTES, TILL];
/** The bed's last disk serves as a local volume. */
const VOLUME = `/dev/drbd${200 + CAST.length}`;

/** All that `protect` sets on a standby. */
const STANDBY_STATE = `set +e; exec 2>&1
for unit in postfix dovecot notes till ${
  DATABASES.map((each) => FACTS[each].units[1]).join(" ")
}; do
  echo $unit $(systemctl is-enabled $unit) $(systemctl is-active $unit)
done
tail -n +2 /run/systemd/system/*.d/00-pentad.conf /var/lib/pentad-services/.unseal /usr/sbin/sendmail
for path in /opt/notes /srv/till /var/spool/postfix; do lsattr -d $path | tr -cd i; cat $path/THIS-*; done
find /etc/postgresql /etc/mysql /etc/redis -type f ! -name '*~' -printf '%p %u %m\\n' | sort
grep -hv '^#' /etc/postgresql/*/main/start.conf /etc/default/till`;

async function protectAll({ bed }: Scene): Promise<void> {
  const { rack } = bed;
  await rack.must(
    "nodeA",
    `mkfs.ext4 -q ${VOLUME}; mkdir /opt/notes
    echo '${VOLUME} /opt/notes ext4 nofail,x-systemd.device-bound=no 0 0' >> /etc/fstab; mount /opt/notes`,
  );
  await installPrograms(bed, CAST);
  const entry = `notes: {address: ${findAddress(bed, "notes")}, size: ${DISK_MIB}M}`;
  await rack.must(
    "nodeA",
    `echo 'services: {${entry}}' | pentad apply -; mountpoint /opt/notes.before-pentad`,
  );
  assert.match(
    await protectProgram(bed, TILL),
    /nodeB gets a copy of \/etc\/default\/till[^]*survives/,
  );
  assert.match(await protectProgram(bed, MAIL), /survives/);
  await writeToPrograms(bed, CAST);
  assert.match(
    await rack.must("nodeB", "pentad export | tee /root/all.yaml"),
    /data: \[\/opt\/notes\]/,
  );
  // Exits with 10 if anything would change.
  await rack.must("nodeB", "pentad apply /root/all.yaml --prune --dry-run");
  await rack.must(
    "nodeB",
    "sed -n '/^services:/,/^$/p; /^heartbeat:/,$p' /root/all.yaml | pentad apply - --prune --dry-run",
  );
}

async function stopByHand({ bed }: Scene): Promise<void> {
  const { rack } = bed;
  await rack.must("nodeA", "systemctl stop dovecot till");
  await rack.must("nodeA", "cd /opt/notes; sed -i '1i typo' notes.py; systemctl restart notes");
  await bed.expectWarning("nodeB", /is held on nodeA: .* of dovecot\.service$/);
  await bed.expectWarning("nodeB", /notes is held on nodeA: .*name 'typo' is not defined/);
  const fix = await bed.expectWarning("nodeB", /till is held on nodeA/);
  assert.notEqual((await bed.readStatus("nodeB"))?.protection?.protected, true);
  await rack.must("nodeA", "sed -i 1d /opt/notes/notes.py; systemctl start notes dovecot");
  await rack.must("nodeB", fix.replace(/.*or run /, ""));
  await bed.expectQuiet("nodeB");
  await bed.expectAllOn("nodeA");
}

/** systemd takes an exit on SIGTERM for a success, and nobody has asked it for that. */
async function failSilently(scene: Scene): Promise<void> {
  const { rack } = scene.bed;
  await rack.must(
    "nodeA",
    "kill $(systemctl show --value -p MainPID notes); systemctl kill -s KILL till@1",
  );
  await comparePrograms(scene, [NOTES, TILL]);
  assert.match(await rack.must("nodeA", "pentad events"), /its unit till@1\.service is failed/);
}

async function useStandby({ bed }: Scene): Promise<void> {
  const { rack } = bed;
  await rack.must("nodeB", "apt-get install -y -qq --no-download --reinstall postfix");
  await bed.expectTrue(
    "nodeB",
    "grep 'runs on nodeA' /var/spool/postfix/THIS-*; grep nodeA /opt/notes/THIS-*",
  );
  await assert.rejects(rack.must("nodeB", "echo new > /opt/notes/notes.py"), /not permitted/);
  assert.match(
    await rack.must("nodeB", "systemctl start notes || systemctl status notes || :"),
    /on nodeA/,
  );
  await rack.must(
    "nodeB",
    "printf 'To: alice\\n\\ndisk is failing\\n' | runuser -u nobody -- sendmail -oi -t",
  );
  await bed.expectTrue("nodeA", "grep 'disk is failing' /var/mail/alice");
}

async function prove({ bed }: Scene): Promise<void> {
  const { rack } = bed;
  await rack.must("nodeB", "touch /run/unfit");
  const { code, err } = await rack.run("nodeA", "pentad protect till --prove --yes");
  assert.deepEqual([code, /code +(\S+)/.exec(err)?.[1]], [1, "ha.proof-failed"], err);
  assert.match(
    err,
    /on nodeB, port 8001 answers "HTTP\/1.0 500", where it usually answers "HTTP\/1.0 200"/,
  );
  const fix = await bed.expectWarning("nodeB", /till is NOT protected: its last test move/);
  await rack.must("nodeB", `rm /run/unfit; ${/pentad [^;]*/.exec(fix)}`);
  assert.match(
    await rack.must("nodeA", "pentad protect mail --prove --yes 2>&1"),
    /port 25 answers "220"/,
  );
}

async function replaceStandby({ bed }: Scene): Promise<void> {
  const { rack } = bed;
  await bed.expectTrue("nodeB", "grep -q 'Written by pentad' /usr/sbin/sendmail");
  const original = await rack.must("nodeB", STANDBY_STATE);
  await bed.cutPower("nodeB");
  await bed.renew("nodeB");
  // As after the installation of the packages.
  const units = ["postfix dovecot", ...DATABASES.map((each) => FACTS[each].units[0])].join(" ");
  await rack.must(
    "nodeB",
    `${ALICE}\n${CAST.map(({ everywhere }) => everywhere).join("\n")}
    systemctl -q enable --now ${units}`,
  );
  const said = await bed.shell("nodeA", await prepareDeploy(bed, "nodeB"));
  assert.match(said, /till is NOT protected: on nodeB, \/etc\/default\/till differs/);
  await rack.must("nodeB", "echo PORT=8001 > /etc/default/till");
  await bed.expectQuiet("nodeA");
  await bed.expectTrue(
    "nodeB",
    "ls /var/spool/postfix/THIS-* /opt/notes/THIS-* /srv/till/THIS-*",
  );
  assert.equal(await rack.must("nodeB", STANDBY_STATE), original);
}

async function flushDisks({ bed }: Scene): Promise<void> {
  await bed.shell("nodeA", "sync -f /var/lib/pentad-services/*");
}

async function explainTakeover(scene: Scene): Promise<void> {
  const { bed, bed: { rack } } = scene;
  await bed.expectAllOn("nodeB");
  await comparePrograms(scene, CAST);
  const [moved = ""] =
    /^moved .*/m.exec(await rack.must("nodeB", "script -qec 'pentad explain' /dev/null")) ?? [];
  assert.deepEqual(
    moved.match(/\S+(?= from nodeA)/g)?.sort(),
    [...DATABASES, ...CAST.map(({ name }) => name)].sort(),
  );
}

async function unprotectMail({ bed }: Scene): Promise<void> {
  await bed.shell("nodeB", "pentad unprotect mail --yes");
}

async function expectRelease({ bed }: Scene): Promise<void> {
  await bed.expectTrue("nodeA", "ls /var/lib/postgresql/*/main.unprotected.*/PG_VERSION");
  await bed.expectTrue(
    "nodeA",
    "touch /var/spool/postfix/new; ! grep 'Written by pentad' /usr/sbin/sendmail",
  );
}

async function returnToVolume({ bed }: Scene): Promise<void> {
  const { rack } = bed;
  await bed.expectQuiet("nodeA");
  // These hosts have no udev, without which systemd mounts no device.
  await rack.must(
    "nodeA",
    `mount -a; rm -r /opt/notes.before-pentad/*
    pentad --wait 240 ha relocate group:notes nodeA; pentad unprotect notes --yes`,
  );
  assert.equal(
    (await rack.must("nodeA", "findmnt -sno SOURCE /opt/notes; findmnt -no SOURCE /opt/notes"))
      .trim(),
    `${VOLUME}\n${VOLUME}`,
  );
  await bed.expectTrue("nodeA", "curl -sSf localhost:8000 | grep milk");
  await bed.expectTrue("nodeB", "touch /opt/notes/new");
  await bed.expectTrue("nodeA", "! grep notes /var/lib/pentad/standby.json");
}

testStory("a protected service is one thing, from a cluster file to unprotect", {
  services: DATABASES,
  bed: { packages: PACKAGES, disks: CAST.length + 1, differences: [] },
  procedures: {
    "protect-programs": { run: protectAll },
    "stop-by-hand": { run: stopByHand },
    "fail-silently": { run: failSilently },
    "use-standby": { run: useStandby },
    "prove": { run: prove },
    "replace-standby": { run: replaceStandby },
    "flush": { run: flushDisks },
    "explain": { run: explainTakeover },
    "unprotect-mail": { run: unprotectMail },
    "released": { run: expectRelease },
    "return-to-volume": { run: returnToVolume },
  },
  steps: [
    "protect",
    "protect-programs",
    "stop-by-hand",
    "fail-silently",
    "use-standby",
    "prove",
    "replace-standby",
    "flush",
    "power-cut+explain+unprotect@postgresql+unprotect-mail",
    "released",
    "return-to-volume",
  ],
});
