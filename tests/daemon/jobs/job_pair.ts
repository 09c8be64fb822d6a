/**
 * A pair of real daemons, with a service `shop` whose cron job `backup` is due every minute. An `exec`
 * resource is the service, and two short scripts play systemctl and systemd-run; tests/twin/jobs has
 * the real ones. Each daemon has its own mount namespace, so this machine's /etc and /run stay as they are.
 *
 * @module
 */
import { type JobRecord, parseJobRecord } from "../../../mod/base/jobs/runs.ts";
import { LocalCluster, type LocalNode } from "../../support/local_cluster.ts";
import { pentad } from "../../support/pentad_command.ts";
import { programsMissing } from "../../support/skip.ts";

export const PATIENCE_MS = 180_000;

const SYSTEMCTL = String.raw`#!/bin/sh
[ "$1" = show ] || exit 0
for unit; do
  case $unit in *.service)
    printf "$gap"'Id=%s\nLoadState=loaded\nActiveState=inactive\n' "$unit"; gap='\n' ;;
  esac
done`;
const SYSTEMD_RUN = String.raw`#!/bin/sh
for word; do
  case $word in --unit=*) mark=/run/systemd/transient/$(echo "$word" | cut -d= -f2) ;; esac
done
mkdir -p /run/systemd/transient; : > "$mark"
/bin/sh "$word" > /dev/null 2>&1; rm "$mark"`;
/** `$0` is the pair's folder. Only a daemon gets a host of its own, which its restart finds again. */
const ENTER_HOST = String.raw`case " $* " in *" daemon "*) ;; *) exec "$@" ;; esac
exec unshare --mount sh -ec '
  host=$0/$(echo "$*" | grep -o "/node[AB]/" | head -1 | tr -d /)
  mount --bind "$host/run" /run; mount --bind "$0/bin" /usr/local/sbin
  mount -t tmpfs none "$host/etc"; mkdir "$host/etc/upper" "$host/etc/work"
  mount -t overlay none -o "lowerdir=/etc,upperdir=$host/etc/upper,workdir=$host/etc/work" /etc
  rm -rf /etc/crontab /etc/cron.* /etc/pam.d/cron; mkdir /etc/cron.d
  mount --bind "$host/cron.d" /etc/cron.d
  if [ -e "$host/pentad" ]; then while [ "$1" != daemon ]; do shift; done; set -- "$host/pentad" "$@"; fi
  PATH=/usr/local/sbin:$PATH exec "$@"' "$0" "$@"`;

const PLAN = {
  recipe: "unit",
  address: null,
  hosts: {},
  disk: null,
  source: "nodeA",
  standby: "nodeB",
  request: { service: "shop", data: [], config: [], jobs: ["/etc/cron.d/backup"] },
  service: {
    name: "shop",
    resource: "exec:shop",
    units: ["shop.service"],
    packages: [],
    users: [],
    details: { files: {}, linked: [] },
    directories: [],
  },
};

/** Says why this machine cannot run the pair; null if it can. */
export function jobPairMissing(): string | null {
  return Deno.uid() === 0 ? programsMissing("unshare", "mount") : "not root";
}

export class JobPair {
  readonly folder = Deno.makeTempDirSync({ prefix: "pentad-jobs-" });
  readonly cluster = new LocalCluster({
    names: ["nodeA", "nodeB"],
    disk: false,
    direct: true,
    watchdog: "process",
    command: ["sh", "-c", ENTER_HOST, this.folder, ...pentad()],
  });
  readonly a: LocalNode = this.cluster.node(0);
  readonly b: LocalNode = this.cluster.node(1);

  /** Forms the pair, with a witness if it has a ticket, and starts the service on nodeA. */
  async form(ticket?: string): Promise<void> {
    const { a } = this;
    this.#prepareHosts();
    await this.cluster.form("standard");
    if (ticket) await a.run("storage", "witness", "set", ticket);

    const resources = { "exec:shop": { command: "sleep 98765" } };
    const rules = { home: { kind: "node-affinity", resources: ["exec:shop"], nodes: ["nodeA"] } };
    await a.run("apply", this.#write("cluster", JSON.stringify({ version: 1, resources, rules })));
    await this.store("ha/protected.json", JSON.stringify([PLAN]));
    await a.until(
      "the job is scheduled",
      ({ jobs }) => !!jobs?.[0]?.entries[0]?.due_at,
      PATIENCE_MS,
    );
  }

  /** Has nodeB's daemon run another executable. Must precede {@link form}. */
  setStandbyExecutable(file: string): void {
    Deno.mkdirSync(`${this.folder}/nodeB`);
    Deno.symlinkSync(file, `${this.folder}/nodeB/pentad`);
  }

  /** Gives the job other times than every minute, on both hosts. */
  reschedule(times: string): void {
    for (const { name } of this.cluster.nodes) {
      const text = Deno.readTextFileSync(`${this.folder}/${name}/cron.d/backup`);
      this.#write(`${name}/cron.d/backup`, text.replace("* * * * *", times));
    }
  }

  async store(path: string, text: string): Promise<void> {
    await this.a.run("config", "set", path, "--file", this.#write("upload", text));
  }

  /** Returns the job's record as the node's tree has it. */
  async readRecord(node: LocalNode): Promise<JobRecord> {
    return parseJobRecord(await node.run("config", "get", "ha/jobs/backup"));
  }

  /** Returns the minute in which each run began. */
  listRuns(): string[] {
    return Deno.readTextFileSync(`${this.folder}/runs`).split("\n").filter(Boolean);
  }

  /** Waits until one more run has begun, and `node` shows its result. */
  async awaitRun(node: LocalNode): Promise<void> {
    const { length } = this.listRuns();
    const since = new Date(Date.now() - 1000).toISOString();
    await node.until("the job has run", ({ jobs }) => {
      const last = jobs?.[0]?.entries[0]?.last;
      return this.listRuns().length > length && !!last && last.started_at > since;
    }, PATIENCE_MS);
  }

  /** Has all notifications appended to a file, and returns a function that reads it. */
  async collectNotifications(): Promise<() => string> {
    const file = this.#write("notifications", "");
    const command = this.#write("notify", `#!/bin/sh\ncat >> ${file}\n`, 0o755);
    await this.a.run("notify", "set", "pager", "script", `command=${command}`);
    return () => Deno.readTextFileSync(file);
  }

  /** Makes the job's runs fail, or succeed again. */
  setJobFailing(isFailing: boolean): void {
    this.#write("exit-status", isFailing ? "7" : "0");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster.close();
    await Deno.remove(this.folder, { recursive: true });
  }

  #prepareHosts(): void {
    const { folder } = this;
    Deno.mkdirSync(`${folder}/bin`);
    this.#write("bin/systemctl", SYSTEMCTL, 0o755);
    this.#write("bin/systemd-run", SYSTEMD_RUN, 0o755);
    this.#write("runs", "");
    this.setJobFailing(false);

    const command = `date -Iminutes >> ${folder}/runs; exit $(cat ${folder}/exit-status)`;
    for (const { name } of this.cluster.nodes) {
      for (const each of ["run", "etc", "cron.d"]) {
        Deno.mkdirSync(`${folder}/${name}/${each}`, { recursive: true, mode: 0o755 });
      }
      this.#write(`${name}/cron.d/backup`, `MAILTO=""\n* * * * * root ${command}\n`);
    }
  }

  #write(name: string, text: string, mode = 0o644): string {
    Deno.writeTextFileSync(`${this.folder}/${name}`, text, { mode });
    return `${this.folder}/${name}`;
  }
}
