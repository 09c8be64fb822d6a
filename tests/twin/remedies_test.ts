/**
 * A standby that has joined by ticket lacks every kind of requirement, and its administrator pastes
 * what pentad prints. Each finding clears, and nothing else on the host changes.
 */
import assert from "node:assert/strict";
import type { Finding, Requirement } from "../../mod/base/requirements/requirement.ts";
import { until } from "../../scripts/lab/shell.ts";
import { type Bed, COMMAND_LIMIT_S, type Node, NODES } from "./bed/bed.ts";
import { SHRINK } from "./servers/office.ts";
import { command, testOffice } from "./servers/steps.ts";

interface Case {
  /** Shell lines for each node. */
  readonly provoke: Partial<Record<Node, string>>;
  readonly finding: RegExp;
  /** What the remedy changes on the standby: a path, or a table and an account in it. */
  readonly changes: RegExp;
  /** True if it happens once the service is protected. */
  readonly isLater?: true;
  /** What to do on the standby if the remedy has no command. */
  readonly byHand?: string;
}

const NOTHING = /^$/;
const SECRET = "the combination of the safe";
const KEY = `"/etc/ssl/till/it's \\$(a) *.key"`;
const MODULE = "/usr/lib/nginx/modules/ngx_http_echo_module.so";
const NAMED = "/srv/till bank.lan /run/till/lock /var/log/receipts/a.log";
const UNITS = "/etc/systemd/system";

/** A text says why a kind has no case here. */
const CASES: Record<Exclude<Requirement, Finding>["kind"], readonly Case[] | string> = {
  account: [{
    provoke: {
      nodeA: `groupadd -g 702 till; groupadd -r cash
        useradd -r -u 701 -g till -G cash -d /home/till -s /bin/false till; chown till: /var/lib/till`,
    },
    finding: /the user till \(ID 701\) is missing/,
    changes: /^\w+ (till|cash)$/,
  }, {
    provoke: { nodeA: "usermod -s /bin/sh -aG backup till" },
    finding: /the user till has the shell/,
    changes: /^(passwd till|(group|gshadow) backup)$/,
    isLater: true,
  }],
  password: [{
    provoke: { nodeA: "useradd -u 1501 ann; echo ann:secret | chpasswd" },
    finding: /the user ann has no password/,
    changes: /^\w+ ann$/,
  }],
  package: [{
    provoke: { nodeA: "apt-get install -y libnginx-mod-http-echo" },
    finding: /libnginx-mod-http-echo is not installed/,
    changes: /^\/var\/lib\/(dpkg|apt)\/|mod-http-echo/,
  }],
  content: [{
    provoke: {
      nodeA: `install -d -g till -m 750 /etc/ssl/till
        echo ${SECRET} | install -g cash -m 640 /dev/stdin ${KEY}`,
    },
    finding: /\*\.key is missing/,
    changes: /^\/etc\/ssl\/till/,
  }, {
    provoke: { nodeA: `echo renewed >> ${KEY}` },
    finding: /\*\.key differs/,
    changes: /\*\.key$/,
    isLater: true,
  }, {
    provoke: {
      nodeA: "echo d /run/till > /etc/tmpfiles.d/own.conf; systemd-tmpfiles --create own.conf",
    },
    finding: /own.conf is missing/,
    changes: /^\/etc\/tmpfiles.d\/own.conf$/,
  }],
  file: [{
    provoke: { nodeA: "echo '0 0 2 1 * root true' >> /etc/cron.d/till" },
    finding: /nodeB is not ready for the job till/,
    changes: /^\/etc\/cron.d\/till$/,
    isLater: true,
  }],
  unit: [{
    provoke: {
      nodeA:
        `printf '%s\\n' [Service] 'ExecStart=/bin/sleep 1d' [Install] WantedBy=multi-user.target \\
        > ${UNITS}/clerk.service`,
    },
    finding: /systemd cannot load clerk.service/,
    changes: /\/clerk.service$/,
  }, {
    provoke: {
      nodeB:
        `printf '[Service]\\nNice=1\\n' | install -Dm 644 /dev/stdin ${UNITS}/till.service.d/nice.conf
        systemctl daemon-reload`,
    },
    finding: /has the drop-in/,
    changes: /\/nice.conf(.disabled)?$/,
    isLater: true,
  }],
  link: [{
    provoke: { nodeA: "ln -s /var/lib/till /srv/till" },
    finding: /\/srv\/till is not a link/,
    changes: /^\/srv\/till$/,
  }],
  setting: [{
    provoke: { nodeA: "ln -sf /usr/share/zoneinfo/Asia/Tokyo /etc/localtime" },
    finding: /the time zone differs/,
    changes: /^\/etc\/localtime$/,
  }, {
    provoke: { nodeA: "echo 192.0.2.7 bank.lan >> /etc/hosts" },
    finding: /bank.lan/,
    changes: /^\/etc\/hosts$/,
  }, {
    provoke: { nodeA: "install -d -o till -g adm -m 750 /var/log/receipts" },
    finding: /\/var\/log\/receipts, where it logs, is missing/,
    changes: NOTHING,
  }, {
    provoke: { nodeA: `chmod +x ${UNITS}/clerk.service` },
    finding: /clerk.service lacks the mode 755/,
    changes: /\/clerk.service$/,
    isLater: true,
  }, {
    provoke: { nodeA: "setcap cap_net_raw+p /usr/bin/sleep" },
    finding: /sleep lacks the capabilities/,
    changes: NOTHING,
    byHand: "setcap cap_net_raw+p /usr/bin/sleep",
  }],
  port: [{
    provoke: { nodeB: "systemd-run -u squatter perl /usr/lib/till.pl" },
    finding: /another program listens/,
    changes: NOTHING,
    isLater: true,
    byHand: "ss -lntup | grep perl; systemctl stop squatter",
  }],
  locale: "its command is that of a package, and these hosts have no mirror for locales-all",
  mount: "its remedy has no command",
  bundle: "it only holds other kinds",
};

/** Its package has a file for PAM, so people need their passwords. */
const INSTALL = String.raw`mkdir /tmp/till; cd /tmp/till
mkdir -p DEBIAN etc/pam.d var/lib/till usr/lib/systemd/system; : > etc/pam.d/till
printf '%s\n' 'Package: till' 'Version: 1' 'Architecture: all' > DEBIAN/control
echo 'use IO::Socket; open($held{$_}, "<", $_) for glob("/etc/ssl/till/* ${MODULE}");
  $server = IO::Socket::INET->new(LocalPort => 7000, Listen => 9, ReuseAddr => 1);
  $SIG{PIPE} = "IGNORE"; while ($client = $server->accept) { print $client "open\n"; close $client }' > usr/lib/till.pl
printf '%s\n' [Service] 'ExecStart=/usr/bin/perl /usr/lib/till.pl ${NAMED}' \
  [Install] WantedBy=multi-user.target > usr/lib/systemd/system/till.service
dpkg-deb -b . ../till.deb; dpkg -i ../till.deb; echo '0 0 1 1 * root true' > /etc/cron.d/till`;

/** Stands for the administrator who answers each question with yes. */
const AGREE = `pentad() { command pentad "$@" --yes; }; apt-get() { command apt-get "$@" --yes; }`;

/** Prints each file and account, a tab, and its state. Leaves out pentad's state and shadow's backups. */
const SNAPSHOT = String.raw`cd /etc; for table in passwd group shadow gshadow subuid subgid; do
  sed "s/:/\t/; s/^/$table /" $table
done
list() {
  find /etc /home /srv /opt /var/lib -xdev -regextype egrep \
    -regex '/etc/(pve|(passwd|group|g?shadow|sub.id)-)|/var/lib/pentad[^/]*' -prune -o "$@"
}
list -printf '%p\t%y %U %G %m %l\n'
list -type f ! -regex '/etc/(passwd|group|g?shadow|sub.id)' -exec cksum {} + | sed -E 's/(\S+ \S+) (.*)/\2\t\1/'`;

async function provoke(bed: Bed, isLater: boolean): Promise<readonly Case[]> {
  const cases = Object.values(CASES).filter((each) => typeof each !== "string").flat()
    .filter((each) => (each.isLater ?? false) === isLater);
  for (const node of NODES) {
    await bed.shell(node, cases.map((each) => each.provoke[node] ?? "").join("\n"));
  }
  return cases;
}

/** Runs each command of a text on the node that the text names. */
async function paste(bed: Bed, text: string): Promise<void> {
  console.log(text);
  for (const [, node = "nodeA", line] of text.matchAll(/(?:on (node.), |^)run ([^;\n]+)/gm)) {
    Deno.writeTextFileSync(`${bed.rack.given}/remedy`, `${AGREE}\n${line}\n`);
    await command(bed, node as Node, "bash /given/remedy");
  }
}

async function follow(bed: Bed, text: string, cases: readonly Case[]): Promise<void> {
  const takeSnapshot = async () => new Set((await bed.rack.must("nodeB", SNAPSHOT)).split("\n"));
  const before = await takeSnapshot();
  await paste(bed, text);
  await bed.shell("nodeB", cases.map(({ byHand = "" }) => byHand).join("\n"));

  const changed = [...before.symmetricDifference(await takeSnapshot())];
  const isExpected = (line: string) =>
    cases.some(({ changes }) => changes.test(line.replace(/\t.*/, "")));
  assert.notEqual(changed.length, 0);
  assert.deepEqual(changed.filter((line) => !isExpected(line)), []);
}

async function listFindings(bed: Bed): Promise<readonly Finding[]> {
  const { services = [], job_findings: jobs = [] } = await bed.readStatus("nodeA") ?? {};
  return [...services.flatMap(({ findings }) => findings), ...jobs].filter(({ kind }) =>
    kind === "lack"
  );
}

function formatProtect({ rack }: Bed): string {
  return `pentad protect till clerk --job /etc/cron.d/till --address ${rack.spareAddress(0)} --yes`;
}

testOffice("every printed remedy works word for word", {
  async "one refusal names all that the standby lacks"(bed) {
    for (const node of NODES) await bed.shell(node, INSTALL);
    const cases = await provoke(bed, false);
    await bed.shell(
      "nodeA",
      "systemctl disable --now ssh; systemctl enable --now till clerk",
    );
    await bed.expectTrue("nodeA", "ss -lnt | grep :7000");

    const refusal = await command(bed, "nodeA", formatProtect(bed), 1);
    for (const { finding } of cases) assert.match(refusal, finding);
    assert.equal(refusal.match(/whole server/g)?.length, 1, refusal);
    await follow(bed, refusal.replace(/.*whole server.*/, ""), cases);

    const show =
      `getent passwd till ann; id -Gn till; stat -c '%U %G %a' /run/till /var/log/receipts /etc/ssl/till ${KEY}`;
    assert.equal(await bed.shell("nodeB", show), await bed.shell("nodeA", show));
    await command(bed, "nodeA", formatProtect(bed));
    await bed.expectQuiet("nodeA");
  },

  async "each later finding clears"(bed) {
    const cases = await provoke(bed, true);
    await until("all findings show", COMMAND_LIMIT_S, async () => {
      const found = await listFindings(bed);
      return cases.every(({ finding }) => found.some(({ what }) => finding.test(what)));
    });
    await follow(bed, (await listFindings(bed)).map(({ remedy }) => remedy).join("\n"), cases);
    await bed.expectQuiet("nodeA");
    assert.equal(await bed.rack.must("nodeB", `cat /var/backups/pentad${KEY}`), SECRET);
  },

  async "the cluster's files hold neither the key nor the password"(bed) {
    const search = `grep -rlsF -e '${SECRET}' -e ${
      btoa(SECRET)
    } -e "$(getent shadow ann | cut -d: -f2)"`;
    assert.equal(await bed.shell("nodeB", `${search} /var/lib/pentad /etc/pve /var/log || :`), "");
  },

  async "a clash of IDs leads to a whole server"(bed) {
    // In the other order, `status` would rightly ask for bob on nodeB while the ID is still free.
    await bed.shell("nodeB", "useradd -u 1502 eve");
    await bed.shell("nodeA", `useradd -u 1502 bob; ${SHRINK}`);
    const remedy = await bed.expectWarning("nodeA", /till is NOT protected: .*bob/);
    assert.match(remedy, /^protect the whole server instead/);
    await paste(bed, remedy.replace(/; or .*/, ""));
    await bed.expectTrue(
      "client",
      `bash -c 'grep open < /dev/tcp/${bed.rack.spareAddress(0)}/7000'`,
    );
  },
}, { source: "nodeA", install: "", hasLedger: false });
