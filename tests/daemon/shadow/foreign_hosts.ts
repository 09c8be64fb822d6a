/**
 * Hosts on which another cluster manager runs: each has its own network, `/run` and name, so that the
 * programs of Debian's packages run several times on this machine.
 */
import type { ShadowReport } from "../../../mod/cli/shadow/report.ts";
import { pause } from "../../support/local_cluster.ts";
import { Namespaces, namespacesMissing } from "../../support/namespaces.ts";
import { pentad } from "../../support/pentad_command.ts";

/** Directories that are private to each host. */
const OWN = [
  "/run",
  "/dev/shm",
  "/etc/corosync",
  "/var/lib/corosync",
  "/var/lib/pacemaker",
  "/var/log",
];
/** Runs a command on a host; its arguments are the host's name, its folder, and the command. */
const IN_HOST = 'hostname "$1"; mount --make-rprivate /; ' +
  `for place in ${OWN.join(" ")}; do [ -d $place ] && mount --bind "$2$place" $place; done; ` +
  'shift 2; exec "$@"';

/** Why the hosts cannot be created, or which program they lack; null if nothing is missing. */
export async function hostsMissing(programs: readonly string[]): Promise<string | null> {
  const places = ["/usr/sbin", "/usr/bin"];
  const isThere = (program: string) =>
    places.some((place) => {
      try {
        return Deno.statSync(`${place}/${program}`).isFile;
      } catch {
        return false;
      }
    });
  const missing = programs.find((program) => !isThere(program));
  return missing === undefined ? await namespacesMissing() : `no ${missing}`;
}

/** One host. */
export class ForeignHost {
  readonly name: string;
  readonly folder: string;
  readonly #prefix: readonly string[];
  readonly #children: Deno.ChildProcess[] = [];

  constructor(name: string, folder: string, prefix: readonly string[]) {
    this.name = name;
    this.folder = folder;
    this.#prefix = prefix;
    for (const place of OWN) Deno.mkdirSync(`${folder}${place}`, { recursive: true });
    Deno.chmodSync(`${folder}/dev/shm`, 0o1777);
  }

  /** Starts a program on this host. Its output goes to a file in the host's folder. */
  start(...command: readonly string[]): Deno.ChildProcess {
    const [program = "", ...words] = this.#prefix;
    const child = new Deno.Command(program, {
      args: [
        ...[
          ...words,
          "unshare",
          "--mount",
          "--uts",
          "sh",
          "-c",
          `exec >> "$2/log" 2>&1; ${IN_HOST}`,
        ],
        ...["sh", this.name, this.folder, ...command],
      ],
      stdin: "null",
      stdout: "null",
      stderr: "null",
    }).spawn();
    this.#children.push(child);
    return child;
  }

  /** Starts `pentad shadow`, with its journal in the host's folder. */
  shadow(path: string): Deno.ChildProcess {
    return this.start(...pentad(), "shadow", path, "--journal", this.journal);
  }

  get journal(): string {
    return `${this.folder}/journal.jsonl`;
  }

  log(): string {
    return Deno.readTextFileSync(`${this.folder}/log`);
  }

  /** Waits until the host's journal contains this text. */
  async sees(pattern: RegExp): Promise<void> {
    const isSeen = () => {
      try {
        return pattern.test(Deno.readTextFileSync(this.journal));
      } catch {
        return false;
      }
    };
    for (let looks = 0; !isSeen(); looks++) {
      if (looks > LOOKS_MAX) throw new Error(`${this.name} never saw ${pattern}:\n${this.log()}`);
      // deno-lint-ignore no-await-in-loop -- it waits for another process
      await pause(LOOK_MS);
    }
  }

  /** Runs a command on this host, and returns all that it printed. */
  async output(...command: readonly string[]): Promise<string> {
    const file = `${this.folder}/run/output-${crypto.randomUUID()}`;
    await this.start("sh", "-c", 'exec "$@" > "$0" 2>&1', file, ...command).status;
    return Deno.readTextFileSync(file);
  }

  /** Retries a command on this host until it succeeds, because the cluster may not be ready. */
  async retried(...command: readonly string[]): Promise<void> {
    for (let looks = 0; looks < LOOKS_MAX; looks++) {
      // deno-lint-ignore no-await-in-loop -- it waits for another process
      if ((await this.start(...command).status).success) return;
      // deno-lint-ignore no-await-in-loop
      await pause(LOOK_MS);
    }
    throw new Error(`${command.join(" ")} fails on ${this.name}:\n${this.log()}`);
  }

  /** Kills everything that runs on this host at once, as a power cut does. */
  async powerCut(): Promise<void> {
    for (const pid of await this.pids()) kill(pid);
    await Promise.all(this.#children.map(({ status }) => status));
  }

  /** The IDs of all processes on this host. */
  async pids(): Promise<readonly number[]> {
    const space = this.#prefix.find((word) => word.startsWith("--net="))?.split("/").at(-1) ?? "";
    const { stdout } = await new Deno.Command("ip", { args: ["netns", "pids", space] }).output();
    return new TextDecoder().decode(stdout).split("\n").filter((line) => line !== "").map(Number);
  }
}

const LOOK_MS = 100;
const LOOKS_MAX = 900;

function kill(pid: number): void {
  try {
    Deno.kill(pid, "SIGKILL");
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}

/** Creates hosts in their own network, and removes them afterwards. */
export async function withHosts(
  names: readonly string[],
  body: (hosts: readonly ForeignHost[], network: Namespaces) => Promise<void>,
): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "pentad-shadow-" });
  const network = await Namespaces.make(names.length);
  const hosts = names.map((name, at) =>
    new ForeignHost(name, `${folder}/${name}`, network.prefix(at))
  );
  try {
    await body(hosts, network);
  } finally {
    for (const host of hosts) await host.powerCut();
    await network.close();
    await Deno.remove(folder, { recursive: true });
  }
}

/** What `pentad shadow report` says about the incidents in the journals of these hosts. */
export async function reportOf(hosts: readonly ForeignHost[]): Promise<ShadowReport["incidents"]> {
  const [program, ...args] = pentad();
  const { success, stdout, stderr } = await new Deno.Command(program, {
    args: [...args, "shadow", "report", ...hosts.map(({ journal }) => journal), "--json"],
  }).output();
  if (!success) throw new Error(new TextDecoder().decode(stderr));
  return JSON.parse(new TextDecoder().decode(stdout)).incidents;
}
