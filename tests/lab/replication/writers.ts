/**
 * Clients that write to each host of a pair directly, over the lab's own network. So they reach a
 * replaced writer that is cut off from the cluster, and has lost its address.
 *
 * @module
 */
import type { LabHost } from "../../../scripts/lab/host.ts";
import type { Lab } from "../../../scripts/lab/lab.ts";
import { ran } from "../../../scripts/lab/shell.ts";
import { pause } from "../../support/local_cluster.ts";
import { FILES } from "../replace/customer.ts";

const WRITE_PAUSE_MS = 250;
const REFUSED_PAUSE_MS = 1000;
/** Each connection costs a lab host a process, so a session outlasts a refusal. */
const CONNECT_PAUSE_MS = 4000;
const READ_SECONDS = "120";

/** Something that confirms writes on one host at a time. */
export interface Store {
  /** The resource that makes a host the writer. */
  readonly id: string;
  /** The command that takes requests on its standard input. */
  readonly session: (lab: Lab, host: LabHost) => readonly string[];
  /** A request that prints the number once it is confirmed. If it is refused, it prints 0. */
  readonly write: (number: number) => string;
  /** The command that prints all numbers. */
  readonly read: (lab: Lab, host: LabHost) => readonly string[];
  /** The command that prints 1 if the host regards itself as the writer. */
  readonly role: (lab: Lab, host: LabHost) => readonly string[];
  /** A script that lets the writer confirm without the other copy. */
  readonly unfence: string;
}

function psql({ network }: Lab, { name }: LabHost): readonly string[] {
  const server = `host=${network.address(name, 0)} user=pentad password=PASSWORD dbname=postgres`;
  return [...network.prefix, "psql", "-XAtq", `${server} sslmode=disable`];
}

/** Only the disk's file system has `lost+found`. */
const APPEND = `use Fcntl; $| = 1; while (<STDIN>) {
  $is_written = chdir("${FILES}") && -d "lost+found" &&
    sysopen(F, "ledger", O_WRONLY | O_APPEND | O_CREAT | O_SYNC) && syswrite(F, $_);
  close F; chdir "/"; print $is_written ? $_ : "0\\n" }`;

export const POSTGRESQL: Store = {
  id: "ocf:shop",
  session: psql,
  write: (number) =>
    `insert into orders values (${number});\n\\if :ERROR \\echo 0 \\else \\echo ${number} \\endif`,
  read: (lab, host) => [...psql(lab, host), "-c", "table orders"],
  role: (lab, host) => [...psql(lab, host), "-c", "select (not pg_is_in_recovery())::int"],
  unfence: `runuser -u postgres -- psql -c "alter system set synchronous_standby_names = ''" \
    -c "select pg_reload_conf()"`,
};

export const DISK: Store = {
  id: "disk:data",
  session: (_lab, host) => [...host.remote, "--", `exec perl -e '${APPEND}'`],
  write: String,
  read: (_lab, host) => [...host.remote, "--", `cat ${FILES}/ledger`],
  role: (_lab, host) => [...host.remote, "--", "grep -c ro:Primary /proc/drbd"],
  unfence: "drbdadm resume-io data",
};

interface Confirmation {
  readonly number: number;
  readonly host: LabHost;
  /** In milliseconds since 1970, like the times of the hosts' events. */
  readonly sentAt: number;
  readonly confirmedAt: number;
}

export class Writers {
  readonly store: Store;
  readonly confirmed: Confirmation[] = [];
  readonly #lab: Lab;
  readonly #sessions = new Set<Deno.ChildProcess>();
  #running: Promise<void>[] = [];
  #isWriting = false;
  #last = 0;

  constructor(lab: Lab, store: Store) {
    this.#lab = lab;
    this.store = store;
  }

  /** Starts another client that keeps writing to this host. */
  add(host: LabHost): void {
    this.#isWriting = true;
    this.#running.push(this.#keepWriting(host));
  }

  async stop(): Promise<void> {
    this.#isWriting = false;
    for (const session of this.#sessions) session[Symbol.asyncDispose]();
    await Promise.all(this.#running);
    this.#running = [];
  }

  /** The writes that were sent to this host after `since`, and that it has confirmed. */
  confirmedOn(host: LabHost, since: number): readonly Confirmation[] {
    return this.confirmed.filter((each) => each.host === host && each.sentAt >= since);
  }

  async isWriter(host: LabHost): Promise<boolean> {
    const { out } = await ran(["timeout", READ_SECONDS, ...this.store.role(this.#lab, host)]);
    return out.trim() === "1";
  }

  /** Says what is wrong, unless `heir` has every write and has been the only writer since its first. */
  async broken(heir: LabHost, since: number): Promise<readonly string[]> {
    const { id, read } = this.store;
    const tookOver = this.confirmedOn(heir, since)[0]?.confirmedAt ?? Infinity;
    const late = this.confirmed.filter(({ host, sentAt }) => host !== heir && sentAt > tookOver);
    const { code, out, err } = await ran(["timeout", READ_SECONDS, ...read(this.#lab, heir)]);
    if (code !== 0) throw new Error(`${id} cannot be read on ${heir.name}: ${err}`);
    const found = new Set(out.split("\n").map(Number));
    const lost = this.confirmed.filter(({ number }) => !found.has(number));
    return Object.entries({ "the old writer confirmed after its heir": late, "lost": lost })
      .filter(([, writes]) => writes.length > 0)
      .map(([what, writes]) => `${id}: ${what}: ${writes.map(({ number }) => number).join(" ")}`);
  }

  async #keepWriting(host: LabHost): Promise<void> {
    while (this.#isWriting) {
      const [program = "", ...args] = this.store.session(this.#lab, host);
      const pipes = { stdin: "piped", stdout: "piped", stderr: "null" } as const;
      const session = new Deno.Command(program, { args, ...pipes }).spawn();
      this.#sessions.add(session);
      await this.#write(host, session);
      this.#sessions.delete(session);
      if (this.#isWriting) await pause(CONNECT_PAUSE_MS);
    }
  }

  async #write(host: LabHost, session: Deno.ChildProcess): Promise<void> {
    const requests = session.stdin.getWriter();
    const answers = session.stdout.pipeThrough(new TextDecoderStream()).getReader();
    // The shared connection of ssh keeps the output open after its client has been ended.
    const ended = session.status.then(() => ({ value: undefined }));
    while (this.#isWriting) {
      const [number, sentAt] = [++this.#last, Date.now()];
      requests.write(new TextEncoder().encode(`${this.store.write(number)}\n`)).catch(() => {});
      const { value } = await Promise.race([answers.read(), ended]);
      if (value === undefined) break;
      const isConfirmed = Number(value) === number;
      if (isConfirmed) this.confirmed.push({ number, host, sentAt, confirmedAt: Date.now() });
      await pause(isConfirmed ? WRITE_PAUSE_MS : REFUSED_PAUSE_MS);
    }
    await session[Symbol.asyncDispose]();
  }
}
