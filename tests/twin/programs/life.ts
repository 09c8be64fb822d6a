/** The scenes in the life of some protected services, from a cluster file to `unprotect`. @module */
import assert from "node:assert/strict";
import { finishAll } from "../bed/bed.ts";
import { DISK_MIB } from "../bed/shared_disk.ts";
import { FACTS } from "../services.ts";
import { ALICE, type Program, PROGRAMS } from "./programs.ts";
import type { Trial } from "./trial.ts";

export const DATABASES = ["postgresql", "mariadb", "redis"] as const;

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
export const CAST = [MAIL, NOTES, TILL];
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

export async function protectAll(trial: Trial): Promise<void> {
  const { bed, bed: { rack } } = trial;
  await rack.must(
    "nodeA",
    `mkfs.ext4 -q ${VOLUME}; mkdir /opt/notes
    echo '${VOLUME} /opt/notes ext4 nofail,x-systemd.device-bound=no 0 0' >> /etc/fstab; mount /opt/notes`,
  );
  await trial.setUp();
  const entry = `notes: {address: ${trial.findAddress("notes")}, size: ${DISK_MIB}M}`;
  await rack.must(
    "nodeA",
    `echo 'services: {${entry}}' | pentad apply -; mountpoint /opt/notes.before-pentad`,
  );
  assert.match(await trial.protect(TILL), /nodeB gets a copy of \/etc\/default\/till[^]*survives/);
  assert.match(await trial.protect(MAIL), /survives/);
  for (const name of DATABASES) {
    await rack.must("nodeA", `pentad protect ${name} --address ${bed.address(name)} --yes`);
  }
  for (const program of CAST) await trial.write(program);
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

export async function stopByHand(trial: Trial): Promise<void> {
  const { rack } = trial.bed;
  await rack.must("nodeA", "systemctl stop dovecot till");
  await rack.must("nodeA", "cd /opt/notes; sed -i '1i typo' notes.py; systemctl restart notes");
  await trial.expectWarning("nodeB", /is held on nodeA: .* of dovecot\.service$/);
  await trial.expectWarning("nodeB", /notes is held on nodeA: .*name 'typo' is not defined/);
  const fix = await trial.expectWarning("nodeB", /till is held on nodeA/);
  assert.notEqual((await trial.bed.readStatus("nodeB"))?.protection?.protected, true);
  await rack.must("nodeA", "sed -i 1d /opt/notes/notes.py; systemctl start notes dovecot");
  await rack.must("nodeB", fix.replace(/.*or run /, ""));
  await trial.expectQuiet("nodeB");
  await trial.expectAllOn("nodeA");
}

/** systemd takes an exit on SIGTERM for a success, and nobody has asked it for that. */
export async function failSilently(trial: Trial): Promise<void> {
  const { rack } = trial.bed;
  await rack.must(
    "nodeA",
    "kill $(systemctl show --value -p MainPID notes); systemctl kill -s KILL till@1",
  );
  for (const program of [NOTES, TILL]) await trial.expectSame(program);
  assert.match(await rack.must("nodeA", "pentad events"), /its unit till@1\.service is failed/);
}

export async function useStandby(trial: Trial): Promise<void> {
  const { rack } = trial.bed;
  await rack.must("nodeB", "apt-get install -y -qq --no-download --reinstall postfix");
  await trial.expectTrue(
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
  await trial.expectTrue("nodeA", "grep 'disk is failing' /var/mail/alice");
}

export async function prove(trial: Trial): Promise<void> {
  const { rack } = trial.bed;
  await rack.must("nodeB", "touch /run/unfit");
  const { code, err } = await rack.run("nodeA", "pentad protect till --prove --yes");
  assert.deepEqual([code, /code +(\S+)/.exec(err)?.[1]], [1, "ha.proof-failed"], err);
  assert.match(
    err,
    /on nodeB, port 8001 answers "HTTP\/1.0 500", where it usually answers "HTTP\/1.0 200"/,
  );
  const fix = await trial.expectWarning("nodeB", /till is NOT protected: its last test move/);
  await rack.must("nodeB", `rm /run/unfit; ${/pentad [^;]*/.exec(fix)}`);
  assert.match(
    await rack.must("nodeA", "pentad protect mail --prove --yes 2>&1"),
    /port 25 answers "220"/,
  );
}

export async function replaceStandby(trial: Trial): Promise<void> {
  const { bed, bed: { rack } } = trial;
  await trial.expectTrue("nodeB", "grep -q 'Written by pentad' /usr/sbin/sendmail");
  const original = await rack.must("nodeB", STANDBY_STATE);
  await bed.cutPower("nodeB");
  await bed.renew("nodeB");
  await rack.must(
    "nodeA",
    `[ -e /root/.ssh/id_ed25519 ] || ssh-keygen -qt ed25519 -N '' -f /root/.ssh/id_ed25519
    cp /root/.ssh/id_ed25519.pub /given/key`,
  );
  // As after the installation of the packages.
  const units = ["ssh postfix dovecot", ...DATABASES.map((each) => FACTS[each].units[0])].join(" ");
  await rack.must(
    "nodeB",
    `${ALICE}\n${CAST.map(({ everywhere }) => everywhere).join("\n")}
    install -Dm 600 /given/key /root/.ssh/authorized_keys; systemctl -q enable --now ${units}`,
  );
  const key =
    (await rack.must("nodeB", "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key")).split(" ")[1];
  const said = await rack.must("nodeA", `pentad deploy nodeB --replace --fingerprint ${key} 2>&1`);
  assert.match(said, /till is NOT protected: on nodeB, \/etc\/default\/till differs/);
  await rack.must("nodeB", "echo PORT=8001 > /etc/default/till");
  await trial.expectQuiet("nodeA");
  await trial.expectTrue(
    "nodeB",
    "ls /var/spool/postfix/THIS-* /opt/notes/THIS-* /srv/till/THIS-*",
  );
  assert.equal(await rack.must("nodeB", STANDBY_STATE), original);
}

export async function loseHost(trial: Trial): Promise<void> {
  const { bed, bed: { rack } } = trial;
  await rack.must("nodeA", "sync -f / /var/lib/pentad-services/*");
  await bed.cutPower("nodeA");
  await trial.expectAllOn("nodeB");
  await finishAll(CAST.map((program) => trial.expectSame(program)));
  const [moved = ""] =
    /^moved .*/m.exec(await rack.must("nodeB", "script -qec 'pentad explain' /dev/null")) ?? [];
  assert.deepEqual(
    moved.match(/\S+(?= from nodeA)/g)?.sort(),
    [...DATABASES, ...CAST.map(({ name }) => name)].sort(),
  );
}

export async function unprotectAlone(trial: Trial): Promise<void> {
  const { bed, bed: { rack } } = trial;
  assert.match(await rack.must("nodeB", "pentad unprotect postgresql --yes 2>&1"), /nodeA is away/);
  await rack.must("nodeB", "pentad unprotect mail --yes");
  await bed.boot("nodeA");
  await trial.expectTrue("nodeA", "ls /var/lib/postgresql/*/main.unprotected.*/PG_VERSION");
  await trial.expectTrue(
    "nodeA",
    "touch /var/spool/postfix/new; ! grep 'Written by pentad' /usr/sbin/sendmail",
  );
}

export async function returnToVolume(trial: Trial): Promise<void> {
  const { rack } = trial.bed;
  await trial.expectQuiet("nodeA");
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
  await trial.expectTrue("nodeA", "curl -sSf localhost:8000 | grep milk");
  await trial.expectTrue("nodeB", "touch /opt/notes/new");
  await trial.expectTrue("nodeA", "! grep notes /var/lib/pentad/standby.json");
}

export const SCENES = [
  protectAll,
  stopByHand,
  failSilently,
  useStandby,
  prove,
  replaceStandby,
  loseHost,
  unprotectAlone,
  returnToVolume,
];
