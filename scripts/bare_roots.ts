/**
 * `deno run -A scripts/bare_roots.ts [--suite NAME]... [--way deb|npm|file]... [--folder PATH]`:
 * installs pentad on bare Debian systems by each documented method, forms a pair of
 * them, runs a service, removes everything again, and lists the files that are left.
 *
 * It needs root, a systemd that starts in a namespace, debootstrap, and the packages that `deno
 * task build` creates. Debian is downloaded into `--folder` (by default a temporary one) and is
 * kept if the directory was given, because the download takes minutes.
 *
 * @module
 */
import type { StatusDocument } from "../mod/node/view.ts";
import { added, files } from "../tests/daemon/host_files.ts";
import { Host } from "../tests/daemon/installed_host.ts";
import { SystemdHost } from "../tests/support/systemd_host.ts";
import { parseArguments } from "./usage.ts";

const DIST = new URL("../dist", import.meta.url).pathname;
/** The path of the packages contains spaces and non-ASCII letters. */
const GIVEN = "/given/mit Leerzeichen, äöü";
/** npm installs global packages in this directory. */
const PREFIX = "/usr/local";
const NODE_PATH = "/given/node/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** The shell commands that install pentad on a host and remove it. */
interface Way {
  readonly install: string;
  readonly remove: string;
}

const PURGE = "pentad uninstall --purge --accept-risk lose-data";
const WAYS: Readonly<Record<string, Way>> = {
  deb: {
    install: "apt-get install -y --no-install-recommends ./pentad_*.deb",
    remove: "apt-get purge -y pentad",
  },
  npm: {
    install:
      `export PATH=${NODE_PATH}; npm install --global --offline --prefix ${PREFIX} ./pentad-*.tgz && pentad install`,
    remove:
      `export PATH=${NODE_PATH}; ${PURGE} && npm uninstall --global --prefix ${PREFIX} pentad`,
  },
  file: { install: "./pentad install", remove: PURGE },
};

const { values } = parseArguments({
  options: {
    suite: { type: "string", multiple: true, default: ["bookworm", "trixie"] },
    way: { type: "string", multiple: true, default: Object.keys(WAYS) },
    folder: { type: "string" },
  },
});

async function run(program: string, ...args: readonly string[]): Promise<string> {
  const { success, stdout, stderr } = await new Deno.Command(program, { args: [...args] }).output();
  const decoder = new TextDecoder();
  if (!success) throw new Error(`${program} ${args.join(" ")}: ${decoder.decode(stderr)}`);
  return decoder.decode(stdout).trim();
}

/** Copies the files for the hosts: the packages, and this machine's Node.js with npm. */
async function give(folder: string): Promise<void> {
  const place = `${folder}${GIVEN.slice("/given".length)}`;
  await run("mkdir", "-p", place, `${folder}/node/bin`, `${folder}/node/lib/node_modules`);
  const names = [...Deno.readDirSync(DIST)].map(({ name }) => name)
    .filter((name) => name === "pentad" || /(_amd64\.deb|-x64\.tgz)$/.test(name));
  await run("cp", ...names.map((name) => `${DIST}/${name}`), place);
  await run("cp", await run("node", "-p", "process.execPath"), `${folder}/node/bin/node`);
  await run("cp", "-R", `${await run("npm", "root", "-g")}/npm`, `${folder}/node/lib/node_modules`);
  await run("ln", "-s", "../lib/node_modules/npm/bin/npm-cli.js", `${folder}/node/bin/npm`);
}

/** Two hosts on one network, and the files that each had initially. */
class Pair {
  readonly hosts: readonly Host[];
  #before: readonly ReadonlySet<string>[] = [];

  constructor(hosts: readonly SystemdHost[]) {
    this.hosts = hosts.map((host) => new Host(host));
  }

  static async make(given: string, root: string): Promise<Pair> {
    const first = await SystemdHost.make({ given, root });
    try {
      const second = await SystemdHost.make({ given, root });
      await first.connect(second);
      return new Pair([first, second]);
    } catch (error) {
      await first.close();
      throw error;
    }
  }

  async play({ install, remove }: Way): Promise<readonly string[]> {
    const [a, b] = this.hosts;
    if (a === undefined || b === undefined) throw new Error("A pair has two hosts");
    const both = (command: string) => Promise.all(this.hosts.map((it) => shell(it, command)));
    await Promise.all([shell(a, "hostname nodeA"), shell(b, "hostname nodeB")]);
    // A container image does not allow packages to start services.
    await both("rm -f /usr/sbin/policy-rc.d");
    this.#before = await Promise.all(this.hosts.map(files));
    await both(`cd "${GIVEN}"; ${install}`);
    await a.pentad("init", "prod");
    await b.pentad("join", "--ticket", await a.pentad("join", "ticket", "new"));
    await a.until("both are online", async () => {
      const { out } = await a.host.run("pentad", "status", "--json");
      const { nodes } = JSON.parse(out) as StatusDocument;
      return nodes.length === 2 && nodes.every(({ state }) => state === "online");
    });
    await a.pentad("ha", "add", "exec:web", "--command", "sleep 300000", "--wait", "30");
    await a.pentad("ha", "remove", "exec:web", "--wait", "30");
    await b.pentad("leave");
    await both(`cd /; ${remove}`);
    const left = await Promise.all(
      this.hosts.map((it, at) => added(it, this.#before[at] ?? new Set())),
    );
    return left.flat();
  }

  async close(): Promise<void> {
    for (const { host } of this.hosts) await host.close();
  }
}

async function shell(it: Host, command: string): Promise<string> {
  return await it.host.must("sh", "-ec", command);
}

/** Downloads a bare Debian system, unless it is already present. */
async function load(folder: string, suite: string): Promise<string> {
  const root = `${folder}/${suite}`;
  const marker = `${root}.complete`;
  if (await Deno.stat(marker).catch(() => null) === null) {
    console.log(`loading ${suite}`);
    await Deno.remove(root, { recursive: true }).catch(() => {});
    // Node.js needs libatomic.
    const packages = "--include=systemd,systemd-sysv,libatomic1";
    await run("debootstrap", "--variant=minbase", packages, suite, root);
    await Deno.writeTextFile(marker, "");
  }
  return root;
}

const own = Deno.makeTempDirSync({ prefix: "pentad-roots-" });
let failures = 0;
try {
  await give(`${own}/given`);
  for (const suite of values.suite) {
    const root = await load(values.folder ?? own, suite);
    for (const name of values.way) {
      const way = WAYS[name];
      if (way === undefined) throw new Error(`--way must be ${Object.keys(WAYS).join(" or ")}`);
      const pair = await Pair.make(`${own}/given`, root);
      const left = await pair.play(way).catch((error) => [String(error)]).finally(() =>
        pair.close()
      );
      console.log(`${left.length === 0 ? "ok    " : "FAILED"} ${suite} ${name}`);
      for (const line of left) console.log(`       ${line}`);
      if (left.length > 0) failures++;
    }
  }
} finally {
  Deno.removeSync(own, { recursive: true });
}
if (failures > 0) Deno.exit(1);
