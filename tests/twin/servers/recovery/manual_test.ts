/**
 * Both hosts and the witness are destroyed, and a new pair gets the server back with the commands of
 * docs/runbooks/both-hosts-lost.md, word for word. The same pair then runs those of docs/backups.md.
 */
import assert from "node:assert/strict";
import { stripVTControlCharacters } from "node:util";
import { EXIT } from "../../../../mod/base/problem/problem.ts";
import { shellWord } from "../../../../mod/base/text/shell_word.ts";
import { APT } from "../../actions/action.ts";
import { LOOP_DEVICES } from "../../bed/backup_server.ts";
import { type Bed, finishAll, type Node, NODES } from "../../bed/bed.ts";
import { awaitEnd, awaitTask, deleteVolumes, PROTECT } from "../office.ts";
import { command, testOffice } from "../steps.ts";

const DOCS = ["runbooks/both-hosts-lost.md", "backups.md"].map((page) =>
  Deno.readTextFileSync(new URL(`../../../../docs/${page}`, import.meta.url))
);
const SHOWN = DOCS.join("\n").match(/(?<=^ *(?:node[AB]# )?)pentad (restore|shell) .*/gm) ?? [];
const REPOSITORY = "--repository sftp:backup@nas:/pentad";
const RESTORE = `pentad restore office ${REPOSITORY}`;
const UNASKED = `${RESTORE} --password-file /given/password --yes`;
const [PASSWORD, LOGIN_PASSWORD] = ["kept in the safe", "of the account"];

/** The account takes a password, so a new pair gets in as its administrator would. */
const INSTALL_NAS =
  `usermod -s /bin/sh -d /home/backup backup; echo 'backup:${LOGIN_PASSWORD}' | chpasswd
install -d -o backup /home/backup /pentad; systemctl -q enable --now ssh
echo '${PASSWORD}' > /given/password`;

/** These list the snapshot that a backup reads, and the restored files just before their first boot. */
const INSTALL_HOST = `${APT} restic
cat > /usr/local/bin/restic <<'END'
#!/bin/sh
case " $* " in *" backup --json "*) [ -e /given/saved ] || python3 /given/list_tree.py . > /given/saved ;; esac
exec /usr/bin/restic "$@"
END
cat > /usr/local/bin/systemd-nspawn <<'END'
#!/bin/sh
top=/var/lib/pentad-services/office/rootfs
case " $* " in *"=$top "*)
  [ ! -e /given/saved ] || [ -e /given/restored ] || python3 /given/list_tree.py $top > /given/restored
esac
exec /usr/bin/systemd-nspawn "$@"
END
chmod +x /usr/local/bin/*`;

const CUSTOMIZE =
  `pentad ha set server:office --max-restart 3 --interface eth0 --on-start 'touch /given/hook'
pentad ha check add tcp nas --address nas:22 --resources server:office --weight 10
pentad snapshot set office --hourly 48
python3 /given/make_odd_files.py /var/lib/pentad-services/office/rootfs/srv/odd 300`;

/** Answers the questions of a command at a terminal, each when it is asked. */
const TYPIST = `import os, pty, re, sys
answers, seen = sys.argv[2:], b""
pid, terminal = pty.fork()
if pid == 0: os.execvp("sh", ["sh", "-c", sys.argv[1]])
while True:
    try: text = os.read(terminal, 4096)
    except OSError: break
    os.write(1, text); seen += text
    if re.search(rb"(\\[yes/no\\]|password:|\\[fingerprint\\]\\)\\?) $", seen):
        os.write(terminal, (answers.pop(0) if answers else "no").encode() + b"\\n"); seen = b""
sys.exit(os.waitstatus_to_exitcode(os.wait()[1]))`;

let isNewPair = false;

/** Returns the manual's command that is exactly this, so that neither can change alone. */
function quote(line: string): string {
  assert.ok(SHOWN.some((each) => each === line), `the manual lacks the command "${line}"`);
  return line;
}

async function type(bed: Bed, line: string, answers: readonly string[], exit = 0): Promise<string> {
  const words = ["python3", "-c", TYPIST, line, ...answers].map(shellWord).join(" ");
  return stripVTControlCharacters(await command(bed, "nodeA", words, exit));
}

function inServer(
  bed: Bed,
  script: string,
  name = "office",
  node: Node = "nodeA",
): Promise<string> {
  return bed.shell(node, `pentad shell ${name} -- sh -ec ${shellWord(script)}`);
}

function expectPage(bed: Bed, text: string): Promise<void> {
  return bed.expectTrue("client", `curl -sfm 5 http://plain/ | grep -x ${text}`);
}

async function expectNoCopy(bed: Bed): Promise<void> {
  for (const node of NODES) {
    await bed.expectTrue(node, `[ -z "$(ls -A /var/lib/pentad-copies)" ]`);
    await bed.expectTrue(
      node,
      `! systemctl list-units --all 'pentad-copy*' 'pentad-scr*' | grep pentad-`,
    );
  }
}

async function expectNoServer(bed: Bed): Promise<void> {
  assert.deepEqual((await bed.readStatus("nodeA"))?.resources, []);
  for (const node of NODES) await bed.shell(node, "[ ! -e /var/lib/pentad-disks/office.img ]");
}

testOffice("a new pair gets a server back from its repository", {
  async "the first pair backs the server up"(bed) {
    for (const file of ["list_tree.py", "make_odd_files.py"]) {
      const source = new URL(`../../../host/recovery/${file}`, import.meta.url);
      Deno.copyFileSync(source, `${bed.rack.given}/${file}`);
    }
    await bed.shell("nas", INSTALL_NAS);
    bed.provisioning.push(INSTALL_HOST);
    await finishAll(NODES.map((node) => bed.shell(node, INSTALL_HOST)));

    await command(bed, "nodeA", `${PROTECT} --waive trial`);
    await bed.shell("nodeA", "pentad protect office --revoke trial --yes");
    await bed.shell("nodeA", CUSTOMIZE);
    const set =
      `pentad backup set office ${REPOSITORY} --password-file /given/password --keep-all --at 04:17 --trial-every off`;
    await type(bed, set, ["yes", LOGIN_PASSWORD]);
    const isSaved = "pentad config get ha/backups/office | grep -q backupId";
    await command(bed, "nodeA", `until ${isSaved}; do sleep 3; done`);
  },

  async "both hosts, the witness and the parked machine are destroyed"(bed) {
    await bed.shell("nodeA", "pentad shell office -- cat /sys/class/net/eth0/address > /given/mac");
    await bed.rack.cutPower("plain");
    isNewPair = true;
    await bed.replaceCluster();
    await bed.shell("client", "rm -f /given/hook; if curl -sm 2 http://plain/; then exit 1; fi");
  },

  async "a wrong password, an answer at the address and --yes alone each stop the restore"(bed) {
    const wrong = await type(bed, quote(RESTORE), ["guessed", "yes", LOGIN_PASSWORD], 1);
    assert.match(wrong, /backup\.wrong-password/);
    assert.doesNotMatch(wrong, /guessed/);

    const address = `${bed.rack.address("plain")}/24 dev eth0`;
    await bed.shell("client", `ip address add ${address}`);
    assert.match(
      await command(bed, "nodeA", `${UNASKED} --original-is-gone`, EXIT.unsafe),
      /the host \S+ uses /,
    );
    await bed.shell("client", `ip address delete ${address}`);

    assert.match(await command(bed, "nodeA", UNASKED, EXIT.unsafe), /add --original-is-gone/);
    assert.match(
      await command(bed, "nodeA", `${UNASKED} --original-is-gone`, EXIT.unsafe),
      /touch \/given\/hook/,
    );
    await expectNoServer(bed);
  },

  async "one command serves it at its old address, with every attribute of every file"(bed) {
    const said = await type(bed, quote(RESTORE), [PASSWORD, "yes", "yes"]);
    console.log(said.replace(/^.*restoring the files: .*\n/gm, ""));
    assert.match(said, /office survives the loss of any one host/);
    assert.doesNotMatch(said, /loses .*network_gate/);
    await expectPage(bed, "welcome");

    const [saved, restored] = ["saved", "restored"].map((name) =>
      Deno.readTextFileSync(`${bed.rack.given}/${name}`).split("\n")
    );
    assert.ok(saved?.some((line) => line.includes("sparse [*]")));
    assert.deepEqual([...new Set(saved).symmetricDifference(new Set(restored))].slice(0, 20), []);
    console.log(`${saved?.length} files equal the snapshot's`);
  },

  async "it has its MAC, its settings, its snapshots and its backups"(bed) {
    const mac = Deno.readTextFileSync(`${bed.rack.given}/mac`).trim();
    assert.match(await bed.shell("client", "ip neighbour"), new RegExp(`lladdr ${mac}`));
    await bed.expectTrue("client", "[ -e /given/hook ]");
    const exported = await bed.shell("nodeB", "pentad export");
    for (const part of [/max_restart: 3/, /nas:22/, /keep_hourly: 48/]) {
      assert.match(exported, part);
    }
    assert.match(await bed.shell("nodeB", "pentad backup show office"), /04:17/);
    assert.match(
      await command(bed, "nodeA", "pentad unprotect office --yes", 1),
      /restored from a backup/,
    );

    await command(bed, "nodeA", "pentad backup run office");
    console.log(await command(bed, "nodeA", "pentad backup trial office"));
    await expectNoCopy(bed);
  },

  async "a copy has the backup's files, and no network"(bed) {
    await inServer(bed, "echo defaced > /var/www/html/index.html; rm -r /etc/nginx/snippets");
    console.log(await command(bed, "nodeA", quote(`${RESTORE} --as office-old`)));
    assert.match(
      await bed.shell("nodeA", `echo hostname | ${quote("pentad shell office-old")}`),
      /plain/,
    );
    await bed.expectTrue("nodeA", "pentad shell office-old -- curl -s localhost | grep -x welcome");
    await inServer(
      bed,
      `if ping -c1 -W2 ${
        bed.rack.address("nas")
      }; then exit 1; fi; echo x > /var/www/html/index.html`,
      "office-old",
    );
    await expectPage(bed, "defaced");

    await bed.shell("nodeA", quote("pentad restore office-old --discard"));
    await expectNoCopy(bed);
  },

  async "single files return from the backup, and then the whole server"(bed) {
    console.log(await type(bed, quote(`${RESTORE} /etc/nginx`), ["yes"]));
    await inServer(bed, "test -d /etc/nginx/snippets");
    await expectPage(bed, "defaced");

    const said = await type(bed, quote(RESTORE), ["yes"]);
    console.log(said);
    await expectPage(bed, "welcome");

    const [, replaced] = /To undo that, run: pentad restore office --to (\d+)/.exec(said) ?? [];
    await command(bed, "nodeA", `pentad restore office --to ${replaced} --as before`);
    await inServer(bed, "grep -x defaced /var/www/html/index.html", "before");
    await bed.shell("nodeA", "pentad restore before --discard");
    await expectNoCopy(bed);
  },

  async "a trial that would take a host's last room says so, and the server keeps running"(bed) {
    const fill =
      "fallocate -l $(($(df --output=avail /var/lib | tail -n 1) - 1200000))K /var/filler";
    for (const node of NODES) await bed.shell(node, fill);
    const said = await command(bed, "nodeA", "pentad backup trial office", 1);
    for (const node of NODES) await bed.shell(node, "rm /var/filler");
    assert.match(said, /a restored copy needs .* make room there/s);
    await expectPage(bed, "welcome");
  },

  async "a damaged pack gives a clear message, and leaves no server"(bed) {
    await command(bed, "nodeA", "pentad unprotect office --remove --yes");
    await deleteVolumes(bed);
    await bed.shell(
      "nas",
      `pack=$(find /pentad/data -size +8M | head -n 1); echo $pack > /root/pack; cp $pack /root/whole
      printf damage | dd of=$pack bs=1 seek=4000000 conv=notrunc`,
    );
    const said = await command(bed, "nodeA", `${UNASKED} --original-is-gone --trust-definition`, 1);
    await bed.shell("nas", "cat /root/whole > $(cat /root/pack)");
    console.log(said);
    assert.match(said, /backup\.damaged/);
    await expectNoServer(bed);
  },

  async "a restore goes on after a power cut in the middle of its files"(bed) {
    await bed.shell("nodeA", `systemd-run ${UNASKED} --original-is-gone --trust-definition`);
    await awaitTask(bed, "restoring the files");
    await bed.expectTrue("nodeA", "[ -e /var/lib/pentad-services/office/*/rootfs/usr/bin/dpkg ]");
    await bed.cutPower("nodeA");
    await bed.boot("nodeA");
    assert.equal(await awaitEnd(bed), "done");
    await expectPage(bed, "welcome");
  },
}, {
  hasLedger: false,
  hasMapper: true,
  hostDiskGib: 9,
  moreHosts: ["nas"],
  // The new hosts call their interface otherwise.
  prepareBoot: (host) =>
    !host.startsWith("node") ? "" : `${LOOP_DEVICES}
      ${isNewPair ? "ip link set eth0 down; ip link set eth0 name lan0 up" : ""}`,
});
