/**
 * The commands in the manual's code blocks, run on one of two machines exactly as written. The
 * pages about installing, fence devices and witnesses have tests of their own.
 */
import assert from "node:assert/strict";
import { SshHosts, sshHostsMissing } from "../support/ssh_hosts.ts";
import { executable } from "../support/pentad_command.ts";
import { build } from "./built.ts";
import { Machines, PENTAD } from "./machines.ts";

const missing = await sshHostsMissing();
if (missing !== null) console.log(`skipped  the manual's commands: ${missing}`);

const DOCS = new URL("../../docs/", import.meta.url).pathname;
/** In this order, because the commands of one page change what the next one finds. */
const PAGES = [
  ...["operations", "simulate", "services", "configuration", "failures"].map((name) =>
    `reference/${name}`
  ),
  "members",
];
/** Commands that run until they are interrupted; here, after one second. */
const ENDLESS = /^pentad (?:events -f|config watch)/;

/** The commands that exit with a non-zero status on these machines, and why. */
const ENDS: readonly (readonly [begin: string, code: number, why: string])[] = [
  ["status", 3, "two nodes have no third vote"],
  ["check reboot", 7, "without this node there is no quorum"],
  ["check upgrade", 3, "the file is in use already"],
  ["rollback", 9, "only one version was ever installed"],
  ["operation cancel", 1, "it has ended"],
  ["events -f", 130, "somebody ended it"],
  ["config watch", 130, "somebody ended it"],
  ["simulate --power-off", 3, "two nodes have no third vote"],
  ["ha add container:", 1, "there is no such directory"],
  ["ha relocate", 10, "the page says so"],
  ["config undo", 10, "the page says so"],
  ["config restore", 1, "this host has a cluster"],
  ["config force-single", 7, "the other node is there"],
  ["config member remove nodeC", 9, "there are two nodes"],
  ["node rename", 7, "nodeB runs something"],
  ["node readdress", 7, "nodeB is online at its old addresses"],
];

/** What `check` finds depends on the machine that runs this test. */
const FOUND: readonly number[] = [0, 1, 3];

const APART = "reports-apart";

/** Stands in for a container engine: its containers exit together with the command. */
const DOCKER = `#!/bin/sh
case "$*" in *up) exec sleep 100000 ;; esac
`;

/** The lines of a page's code blocks that are commands for a cluster member. */
function commandsIn(page: string): string[] {
  let isCode = false;
  return Deno.readTextFileSync(`${DOCS}${page}.md`).split("\n").filter((line) => {
    if (line.startsWith("```")) isCode = !isCode;
    return isCode && line.startsWith("pentad ");
  });
}

/** The file that the page about rehearsing shows. */
function exampleFile(): string {
  const page = Deno.readTextFileSync(`${DOCS}reference/simulate.md`);
  return /```json\n(.*?)```/s.exec(page)?.[1] ?? "";
}

/** Creates a cluster of two machines that know each other's names. */
async function form(machines: Machines, file: string): Promise<void> {
  const { hosts } = machines;
  const names = ["nodeA", "nodeB"];
  const known = names.map((name, at) => `${hosts.address(at)} ${name}\n`).join("");
  for (const [at, name] of names.entries()) {
    await machines.must(at, "sh", "-c", 'printf %s "$0" >> /etc/hosts', known);
    const docker = 'printf %s "$0" > /usr/local/bin/docker; chmod 755 /usr/local/bin/docker';
    await machines.must(at, "sh", "-c", docker, DOCKER);
    await machines.must(at, file, "install", "--name", name, "--address", hosts.address(at));
    await machines.daemon(at);
  }
  await machines.must(0, PENTAD, "init", "prod", "--profile", "fast");
  await hosts.letIn(1, 0);
  await machines.must(1, PENTAD, "join", "nodeA", "--fingerprint", await hosts.fingerprint(0));
}

Deno.test(
  "the commands in the manual work as documented",
  { ignore: missing !== null },
  async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-manual-test-" });
    const hosts = await SshHosts.make(2, { own: true });
    const machines = new Machines(hosts, folder);
    try {
      const file = executable() ?? await build(`${folder}/pentad`);
      await form(machines, file);
      // The prerequisites that the pages assume.
      const desk = `${folder}/desk`;
      Deno.mkdirSync(desk);
      Deno.copyFileSync(file, `${desk}/pentad`);
      Deno.writeTextFileSync(`${desk}/FILE`, exampleFile());
      await machines.must(0, PENTAD, "node", "drain", "nodeB", "--json");
      await machines.must(0, PENTAD, "node", "maintenance", "nodeB", "off", "--wait", "60");
      const listed = await machines.must(0, PENTAD, "operation", "list", "--all", "--json");
      const [{ id: operation }] = JSON.parse(listed).operations;
      await machines.must(0, "sh", "-c", "echo a > /etc/pve/web.conf");
      for (const id of ["exec:db", "vm:101", "exec:report", "exec:archive"]) {
        const command = id.startsWith("exec:") ? ["--command", "sleep 100000"] : [];
        await machines.must(0, PENTAD, "ha", "add", id, ...command);
      }
      const reports = ["group:reports", "--members", "exec:report,exec:archive"];
      await machines.must(0, PENTAD, "ha", "add", ...reports);
      const written = await machines.must(0, PENTAD, "config", "history", "web.conf");
      const transaction = /^0x\S+/m.exec(written)?.[0] ?? "";

      const faults: string[] = [];
      for (const page of PAGES) {
        // With two nodes, this rule would keep the reports where they are.
        if (page === "members") await machines.run(0, PENTAD, "ha", "rules", "remove", APART);
        for (const line of commandsIn(page)) {
          const command = line.replaceAll("0x7f3e", transaction)
            .replace(/(?<=^pentad operation \w+ )ID/, operation)
            .replace(/--data (DIR|\/mnt\/var\/lib\/pentad)/, "--data /var/lib/pentad");
          const limit = ENDLESS.test(command) ? "timeout --preserve-status -s INT 1 " : "";
          const { code, out, err } = await machines.run(
            0,
            "sh",
            "-c",
            `cd ${desk}; ${limit}${command}`,
          );
          const ends = ENDS.find(([begin]) => command.startsWith(`pentad ${begin}`));
          const isCheck = ends === undefined && command.startsWith("pentad check");
          const wanted = isCheck ? FOUND : [ends?.[1] ?? 0];
          if (!wanted.includes(code)) {
            faults.push(`${page}: ${command}: ${code}, not ${wanted}: ${err || out}`);
          }
        }
      }
      assert.deepEqual(faults, []);
    } finally {
      await machines.end();
      await hosts.close();
      Deno.removeSync(folder, { recursive: true });
    }
  },
);
