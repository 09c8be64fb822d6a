/** The packages for Debian and for RPM under a real systemd: steps of `systemd_test.ts`. @module */
import assert from "node:assert/strict";
import manifest from "../../deno.json" with { type: "json" };
import { aptIndex } from "../../scripts/build/packages/apt_index.ts";
import { packagesOf } from "../../scripts/build/packages/packages.ts";
import { papers } from "../../scripts/build/papers.ts";
import type { Host } from "./installed_host.ts";
import { added, files } from "./host_files.ts";

const COMMAND = "sleep 300000";
/**
 * Builds both packages of each program in a directory; `versions`: the programs' versions, by name.
 */
export async function makePackages(
  folder: string,
  versions: Readonly<Record<string, string>>,
): Promise<void> {
  for (const [name, version] of Object.entries(versions)) {
    const made = packagesOf({
      ...{ version, machine: Deno.build.arch, program: Deno.readFileSync(`${folder}/${name}`) },
      // deno-lint-ignore no-await-in-loop -- two programs
      ...{ papers: await papers(), licence: "Licence", notices: [], seconds: 1_767_225_600 },
    });
    for (const [file, data] of made) {
      Deno.writeFileSync(`${folder}/${name}.${file.replace(/^.*\./, "")}`, data);
    }
  }
  const debs = Object.keys(versions).map((name) => `${name}.deb`)
    .map((name) => ({ name, data: Deno.readFileSync(`${folder}/${name}`) }));
  for (const [name, data] of aptIndex(debs, 1_767_225_600)) {
    Deno.writeFileSync(`${folder}/${name}`, data);
  }
}

export const PACKAGE_STEPS: readonly (readonly [string, (it: Host) => Promise<void>])[] = [
  ["a Debian package brings a node, upgrades it in place, and purge leaves nothing", debian],
  ["so does one for RPM, which leaves only the node's settings and data", rpm],
];

/** Shell conditions that are true during one phase of an upgrade. */
interface Parts {
  readonly unpacking: string;
  readonly configuring: string;
}

/** True while the package's script runs; the brackets keep the pattern from matching itself. */
const CONFIGURING = "pgrep -f '[i]nstall --no-start --quiet'";

/** Runs a command, and kills it and all its child processes once the condition is true. */
async function killedIn(it: Host, command: readonly string[], when: string): Promise<void> {
  const script = `setsid "$@" & pid=$!
    until ${when}; do kill -0 $pid; done
    kill -s KILL -- -$pid
    ! wait $pid`;
  await it.host.must("sh", "-ec", script, "sh", ...command);
}

/**
 * Creates a cluster, and upgrades the node while a service runs there. The upgrade is killed twice,
 * and run again.
 */
async function lives(it: Host, upgrade: readonly string[], parts: Parts): Promise<void> {
  await it.until("the daemon runs", async () => await it.show("ActiveState") === "active");
  assert.equal(await it.show("UnitFileState"), "enabled");
  assert.match(await it.show("FragmentPath"), /^(\/usr)?\/lib\/systemd\/system\/pentad.service$/);
  await it.pentad("init", "prod");
  await it.pentad("ha", "add", "exec:web", "--command", COMMAND, "--wait", "30");
  await it.until("one process", async () => /^\d+$/.test(await it.pids(COMMAND)));
  const [web, daemon] = [await it.pids(COMMAND), await it.show("MainPID")];
  const refused = await it.host.run("pentad", "upgrade", "/given/next");
  assert.match(refused.err, /install\.packaged/);
  await killedIn(it, upgrade, parts.unpacking);
  await killedIn(it, upgrade, parts.configuring);
  await it.host.must(...upgrade);
  await it.isAnother(daemon);
  assert.equal(await it.pids(COMMAND), web, "the service was not touched");
  assert.equal(JSON.parse(await it.pentad("version", "--json")).version, "99.0.0");
  await it.pentad("ha", "remove", "exec:web", "--wait", "30");
}

/** Turns the package directory into a repository, and installs from it. */
async function fromRepository(it: Host): Promise<void> {
  await it.host.must("sh", "-c", 'echo "deb [trusted=yes] file:/given ./" > /etc/apt/sources.list');
  await it.host.must("rm", "-rf", "/etc/apt/sources.list.d");
  await it.host.must("apt-get", "update");
  await it.host.must(
    "apt-get",
    "install",
    "-y",
    "--no-install-recommends",
    `pentad=${manifest.version}`,
  );
}

async function debian(it: Host): Promise<void> {
  // Container images use this file to prevent packages from starting services.
  await it.host.must("rm", "-f", "/usr/sbin/policy-rc.d");
  const before = await files(it);
  // The package replaces what the plain executable has installed.
  await it.host.must("/given/pentad", "install", "--name", "nodeA", "--address", "192.0.2.1");
  await fromRepository(it);
  assert.equal((await it.host.run("test", "-e", "/usr/local/bin/pentad")).code, 1);
  await lives(it, ["dpkg", "-i", "/given/next.deb"], {
    unpacking: "[ -e /usr/bin/pentad.dpkg-new ]",
    configuring: CONFIGURING,
  });
  await it.host.must("dpkg", "--remove", "pentad");
  const kept = await added(it, before);
  assert.ok(
    kept.includes("/etc/pentad/settings.json") && kept.includes("/var/lib/pentad/node.json"),
  );
  assert.deepEqual(kept.filter((path) => path.startsWith("/usr/")), []);
  await it.host.must("dpkg", "--purge", "pentad");
  assert.deepEqual(await added(it, before), []);
}

/**
 * rpm names the files that it unpacks after the second in which it started, and fails if they
 * already exist.
 */
const RPM_UPGRADE = `while [ -e "/usr/bin/pentad;$(printf %x "$(date +%s)")" ]; do :; done
exec rpm -U --nodeps --replacepkgs /given/next.rpm`;

async function rpm(it: Host): Promise<void> {
  const before = await files(it);
  // This host runs Debian, so rpm knows nothing about its libraries.
  await it.host.must("rpm", "-i", "--nodeps", "/given/pentad.rpm");
  await lives(it, ["sh", "-c", RPM_UPGRADE], {
    unpacking: 'ls /usr/bin | grep "^pentad;"',
    configuring: CONFIGURING,
  });
  await it.host.must("rpm", "-e", "pentad");
  const kept = await added(it, before);
  const ours = ["/etc/pentad", "/var/lib/pentad", "/etc/pve"];
  // Distributions that use RPM have these directories.
  const theirs = ["/usr/share/licenses", "/usr/share/zsh/site-functions"];
  const left = kept.filter((path) => ![...ours, ...theirs].some((each) => path.startsWith(each)));
  assert.deepEqual(left, []);
  await it.host.must("rm", "-rf", ...ours);
}
