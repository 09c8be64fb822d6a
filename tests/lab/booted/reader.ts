/**
 * Follows README's commands for plain hosts, word for word, at root's terminals on machines that boot a minimal
 * Debian 13, with the Debian package and the default settings.
 *
 * What differs from a reader's machines:
 *
 * - They reach no mirror. nodeA has the packages that pentad recommends already. nodeB lacks those that a
 *   minimal Debian lacks, and apt finds them and nginx in a local repository.
 * - The package has the executable that unpacks itself, and no licence texts.
 * - Each host has a second interface, for the test's terminal. `scripts/lab/debian/image.ts` masks the
 *   timers and a few other units.
 * - A lab host that is reset stays off, so the test switches it on again at once.
 * - A resource may need many seconds to start there. The drill may report slow starts, and exit
 *   with 3 for them, but for nothing else.
 *
 * @module
 */
import assert from "node:assert/strict";
import manifest from "../../../deno.json" with { type: "json" };
import { provideMinimalImage } from "../../../scripts/lab/debian/image.ts";
import { bootMachines, findHost, MACHINE_NAMES } from "../../../scripts/lab/debian/machines.ts";
import type { Lab } from "../../../scripts/lab/lab.ts";
import { labMissing } from "../../../scripts/lab/missing.ts";
import { typeCommand } from "../../daemon/terminal.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { buildPackage } from "../../twin/packages.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import { LabNode } from "../lab_node.ts";

const README = Deno.readTextFileSync(new URL("../../../README.md", import.meta.url));
const LINES = README.match(/^node[AB]# .*/gm) ?? [];

const NOT_IN_MINIMAL = ["drbd-utils", "psmisc", "rsync", "systemd-container"];
/** Packs the installed files of those packages for the local repository, and removes them. */
const UNINSTALL = `cd /srv/packages
for name in ${NOT_IN_MINIMAL.join(" ")}; do
  mkdir -p /tmp/$name/DEBIAN
  dpkg -L $name | tar -c --no-recursion --ignore-failed-read -T - 2>/dev/null | tar -xC /tmp/$name
  for part in conffiles preinst postinst prerm postrm triggers; do
    for file in /var/lib/dpkg/info/$name.$part /var/lib/dpkg/info/$name:*.$part; do
      [ ! -e $file ] || cp $file /tmp/$name/DEBIAN/$part
    done
  done
  dpkg -s $name | sed '/^Status:/d; /^Conffiles:/d; /^ \\//d' > /tmp/$name/DEBIAN/control
  dpkg-deb -Znone --build /tmp/$name $name.deb; rm -r /tmp/$name
  { dpkg-deb --field $name.deb; stat --printf 'Filename: ./%n\\nSize: %s\\n' $name.deb
    printf 'SHA256: %.64s\\n\\n' "$(sha256sum $name.deb)"; } >> Packages
done
dpkg --purge ${NOT_IN_MINIMAL.join(" ")}`;

export type ReadersNodes = readonly [nodeA: LabNode, nodeB: LabNode];

/** Defines a test on new machines. `prepareNodeA` has run on that host's disk. */
export function testAsReader(
  { name, prepareNodeA = "" }: { readonly name: string; readonly prepareNodeA?: string },
  play: (lab: Lab, nodes: ReadersNodes) => Promise<void>,
): void {
  const missing = labMissing() ?? programsMissing("debootstrap", "curl", "python3", "redis-cli");
  Deno.test({
    name,
    ignore: isSkipped(name, missing),
    sanitizeOps: false,
    sanitizeResources: false,
    async fn() {
      const lab = await bootReadersMachines(prepareNodeA);
      const nodes = [new LabNode(lab, 1), new LabNode(lab, 2)] as const;
      try {
        await play(lab, nodes);
      } catch (error) {
        for (const node of nodes) console.log(await node.events());
        for (const host of lab.hosts) console.log(`${host.name}: ${host.console().slice(-4000)}`);
        throw error;
      } finally {
        for (const node of nodes) node.hangUp();
        await lab.close();
      }
    },
  });
}

/** Returns the command in README's prose that begins with these words. */
export function findInlineCommand(start: string): string {
  return README.split("`").find((text) => text.startsWith(start)) ?? assert.fail(start);
}

/** Types the lines that form the cluster, and returns the two that follow. */
export async function formCluster(lab: Lab): Promise<{ protect: string; drill: string }> {
  let screen = "";
  for (const line of LINES.slice(0, -2)) screen = await typeLine(lab, line);
  assert.ok(screen.includes(`packages: installed ${NOT_IN_MINIMAL.join(", ")}`), screen);

  const [protect = "", drill = ""] = LINES.slice(-2);
  assert.match(protect, /^nodeA# pentad protect server:office /);
  assert.match(drill, /^nodeB# pentad drill kill nodeA /);
  return { protect, drill };
}

export function log(text: string): void {
  console.log(`${(performance.now() / 1000).toFixed(0)} s: ${text}`);
}

/** Types a line such as `nodeA# pentad status` on the host that its prompt names. */
export async function typeLine(lab: Lab, line: string): Promise<string> {
  const [, prompt, command = ""] = /^(\w+)# (.*)/.exec(line) ?? [];
  const name = MACHINE_NAMES.find((each) => each === prompt);
  assert.ok(name !== undefined, `no host has the prompt of "${line}"`);
  log(line);
  // Without the trial move that `protect` offers, the drill is the standby's first start.
  const answer = (question: string) => question.includes("a move there and back") ? "no" : "yes";
  const terminal = [...findHost(lab, name).remote.toSpliced(-1, 0, "-tt"), "--"];
  const { code, screen } = await typeCommand(terminal, command, answer);
  console.log(screen);
  assert.ok(code === 0 || (code === 3 && reportsOnlySlowStarts(screen)), `${line}: exit ${code}`);
  return screen;
}

function reportsOnlySlowStarts(screen: string): boolean {
  const remarks = screen.split("\n").filter((line) => line.startsWith("! "));
  return remarks.length > 0 && remarks.every((line) => / took .* to start on nodeB$/.test(line));
}

/** Boots the victim as soon as the drill has reset it, which is long before it can be proven dead. */
export async function bootAfterReset(victim: LabNode, drill: Promise<string>): Promise<void> {
  await Promise.race([victim.host.gone(BEGIN_SECONDS), drill]);
  assert.equal(victim.host.pid(), null, "the drill resets the host");
  await victim.boot();
  await drill;
}

/** Cuts a host's power, and waits until the other one runs everything. */
export async function cutPower(victim: LabNode, heir: LabNode): Promise<void> {
  await victim.host.cut();
  log("the power is cut");
  await heir.until("the other host takes over", ({ resources, node: own }) => {
    return resources.every(({ state, node }) => state === "started" && node === own?.name);
  }, BEGIN_SECONDS);
  log("the other host has taken over");
}

export async function waitUntilProtected(node: LabNode): Promise<void> {
  await node.until("everything is protected", ({ protection }) => {
    return protection?.protected === true;
  }, BEGIN_SECONDS);
}

export async function waitUntilEmpty(node: LabNode): Promise<void> {
  await node.until("nothing is left", ({ resources, disks = [] }) => {
    return resources.length + disks.length === 0;
  }, BEGIN_SECONDS);
}

/** Boots the machines as README finds them: only nodeA has pentad, and may log in to the others. */
async function bootReadersMachines(prepareNodeA: string): Promise<Lab> {
  const work = Deno.makeTempDirSync({ prefix: "pentad-readme-" });
  const deb = `pentad_${manifest.version}_amd64.deb`;
  try {
    return await bootMachines({
      image: await provideMinimalImage(),
      spares: 1,
      files: { [deb]: await buildPackage(work) },
      scripts: {
        nodeA: `cp /mnt/${deb} .; install -m 600 /mnt/keys/lab .ssh/id_ed25519\n${prepareNodeA}`,
        nodeB: `rm .ssh/id_ed25519*\n${UNINSTALL}`,
        witness: "",
      },
    });
  } finally {
    Deno.removeSync(work, { recursive: true });
  }
}
