/**
 * `pentad demo`: two nodes on this host survive a node failure and a network partition.
 *
 * Everything is real: two daemons as separate processes, UDP and TCP on loopback, SQLite files,
 * a web server as the resource. Only the hardware is emulated: a file stands in for the LUN (its
 * reservations are kept beside it under a file lock), and a process stands in for the watchdog.
 *
 * @module
 */
import { EXIT } from "../base/problem/problem.ts";
import { shellWord } from "../base/text/shell_word.ts";
import { type ProfileName, type Timing, timingOf } from "../base/timing.ts";
import { briefingOf, NOTHING_TO_DO, sentencesOf } from "../explain/mod.ts";
import { pause } from "../host/linux/process/process_tracker.ts";
import type { EventLine, StatusDocument } from "../node/view.ts";
import { LocalCluster } from "./local_cluster.ts";
import { LocalNode, type PentadCommand, settingsAt } from "./local_node.ts";
import { type Answer, BROKEN, overlaps, WEB_SERVER } from "./web_server.ts";

const WEB = "exec:web";
/** Environment variables that send requests through a proxy. */
const PROXIES = ["http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY"];
const TITLE_COLUMNS = 92;
const WORD_COLUMNS = 40;
const SAMPLE_COLUMNS = 76;
/** For each stream, the kind of event that stands for it. */
const SAMPLES: Readonly<Record<Exclude<EventLine["stream"], "node">, RegExp>> = {
  heartbeat: /seq=/,
  config: /txn_id=/,
  ha: /^ha_state:/,
  storage: /^scsi_res:|pulse/,
  join: /./,
};

/** Options of the demo. */
export interface DemoOptions {
  /** The command that starts pentad. */
  readonly command: PentadCommand;
  readonly profile: ProfileName;
  /** Prints every event of both nodes, instead of one sample of each stream. */
  readonly isTraced: boolean;
  /** Prints a line. */
  readonly say: (line: string) => void;
}

/** A condition that the demo verifies. */
export interface Check {
  readonly text: string;
  readonly ok: boolean;
}

/** One run of the demo. */
export class Demo {
  readonly checks: Check[] = [];
  readonly #options: DemoOptions;
  readonly #timing: Timing;
  /** Maximum time that the cluster may take to recover from a failure, on a busy host. */
  readonly #patienceMs: number;
  readonly #cluster: LocalCluster<LocalNode>;
  /**
   * One function per node that starts its network proxy (its "cable"). These can throw, so they are
   * called when the demo starts rather than in the constructor.
   */
  readonly #cables: (() => void)[] = [];
  readonly #quiet = new AbortController();
  readonly #takeovers: EventLine[] = [];
  /** The latest event of each kind in {@link SAMPLES}. */
  readonly #samples = new Map<string, string>();
  /** The directory shared by the demo's web server instances on the two nodes. */
  readonly #shared: string;
  readonly #address: string;
  /** True while routine events, which occur with every heartbeat, are also printed. */
  #routine = false;
  #removed = false;

  constructor(options: DemoOptions) {
    // Bypass any HTTP proxy: the nodes are on loopback addresses, which a proxy cannot reach.
    for (const name of PROXIES) Deno.env.delete(name);
    this.#options = options;
    this.#timing = timingOf(options.profile);
    this.#patienceMs = 3 * (this.#timing.deadMs + this.#timing.fenceWaitMs) + 20_000;
    this.#cluster = new LocalCluster({
      names: ["nodeA", "nodeB"],
      luns: 1,
      make: (place) => {
        const { name, folder } = place;
        const { command } = options;
        const node = new LocalNode({ name, folder, command, settings: settingsAt(place) });
        this.#cables.push(() => node.connect(place));
        return node;
      },
    });
    this.#shared = `${this.#cluster.folder}/shared`;
    const net = `127.${10 + Math.floor(Math.random() * 240)}.${Math.floor(Math.random() * 256)}`;
    this.#address = `${net}.1:8080`;
  }

  /** Runs all steps of the demo. Throws an Error if one of them cannot be completed. */
  async play(): Promise<void> {
    await this.#form();
    await this.#serve();
    const victim = this.#nodeNamed((await this.#visitUntil(() => true)).node);
    await this.#kill();
    await this.#heal(victim);
    await this.#cutNetwork();
    await this.#heal(await this.#cutDisk());
    this.#title("the end");
    const both = overlaps(this.#shared);
    this.#check("two web servers never ran at the same time", both.length === 0);
    if (both.length > 0) throw new Error(`${BROKEN}${both.join(", ")}`);
  }

  /** Commands for inspecting the running cluster. */
  get commands(): readonly string[] {
    const program = this.#options.command.map(shellWord).join(" ");
    return [
      ...this.#cluster.nodes.map(({ socket }) => `${program} --socket ${shellWord(socket)} status`),
      `curl http://${this.#address}/`,
    ];
  }

  /** Kills all of the demo's processes and removes its files. Idempotent. */
  remove(): void {
    if (this.#removed) return;
    this.#removed = true;
    this.#quiet.abort();
    this.#cluster.removeNow();
  }

  #title(text: string): void {
    this.#options.say(`\n── ${text} ${"─".repeat(Math.max(0, TITLE_COLUMNS - text.length))}`);
  }

  #check(text: string, ok: boolean): void {
    this.#options.say(`   ${ok ? "✓" : "✗"} ${text}`);
    this.checks.push({ text, ok });
  }

  /** Follows the events of a node, and prints them if the demo is traced. */
  #listen(node: LocalNode): void {
    node.follow(
      (line) => {
        if (line.text.startsWith("takeover:")) this.#takeovers.push(line);
        if (line.stream !== "node" && SAMPLES[line.stream].test(line.text)) {
          this.#samples.set(line.stream, line.text);
        }
        if (!this.#options.isTraced || (line.routine && !this.#routine)) return;
        const time = line.at.slice(11, 23);
        this.#options.say(`   ${time} ${line.node} │ ${line.stream.padEnd(9)} ${line.text}`);
      },
      this.#quiet.signal,
      "?routine=true",
    );
  }

  async #command(node: LocalNode, ...args: string[]): Promise<string> {
    const short = args.map((word) => shorten(shellWord(word), WORD_COLUMNS));
    this.#options.say(`   ${node.name}# pentad ${short.join(" ")}`);
    return await node.run(...args);
  }

  async #visit(): Promise<Answer | null> {
    try {
      const signal = AbortSignal.timeout(1000);
      return await (await fetch(`http://${this.#address}/`, { signal })).json() as Answer;
    } catch {
      return null;
    }
  }

  async #visitUntil(wanted: (answer: Answer) => boolean): Promise<Answer> {
    const end = performance.now() + this.#patienceMs;
    for (let answer = await this.#visit();; answer = await this.#visit()) {
      if (answer !== null && wanted(answer)) return answer;
      if (performance.now() > end) throw new Error("The web server did not respond as expected");
      await pause(20);
    }
  }

  async #form(): Promise<void> {
    this.#title("two hosts become a cluster: init, ticket, join");
    for (const connect of this.#cables) connect();
    const [a, b] = [this.#cluster.node(0), this.#cluster.node(1)];
    await Promise.all([a.start(), b.start()]);
    this.#listen(a);
    this.#listen(b);
    await this.#command(a, "init", "demo", "--profile", this.#timing.profile, "--disk", a.disk);
    const ticket = await this.#command(a, "join", "ticket", "new");
    await this.#command(b, "join", "--ticket", ticket, "--disk", b.disk);
    const both = (status: StatusDocument) =>
      status.quorate && status.config.writable &&
      status.nodes.filter((n) => n.role === "voter" && n.state === "online").length === 2;
    await a.until("both nodes are voters", both, this.#patienceMs);
    await b.until("both nodes are voters", both, this.#patienceMs);
    const { votes } = await b.until("votes", () => true);
    this.#check(
      `quorate with ${votes.present} of ${votes.expected} votes, ${votes.needed} needed`,
      true,
    );
  }

  async #serve(): Promise<void> {
    this.#title("the cluster keeps a web server running");
    Deno.mkdirSync(this.#shared);
    const words = [...this.#options.command, WEB_SERVER, this.#address, this.#shared];
    const text = words.map(shellWord).join(" ");
    await this.#command(this.#cluster.node(0), "ha", "add", WEB, "--command", text);
    const first = await this.#visitUntil(() => true);
    this.#check(`http://${this.#address}/ answers from ${first.node}, visit ${first.visits}`, true);
    this.#routine = true;
    await pause(4 * this.#timing.beatMs);
    this.#routine = false;

    this.#title("five streams run between the hosts; this is one message of each");
    for (const stream of Object.keys(SAMPLES)) {
      const text = shorten(this.#samples.get(stream) ?? "none yet", SAMPLE_COLUMNS);
      this.#options.say(`   ${stream.padEnd(10)} ${text}`);
    }
  }

  /** Prints what `pentad status` begins with. */
  #showBriefing(node: LocalNode, status: StatusDocument): void {
    this.#options.say(`   ${node.name}# pentad status`);
    const [situation] = briefingOf(status).situations;
    if (situation === undefined) return;

    const rest = situation.steps.length === 0 ? [NOTHING_TO_DO] : [];
    for (const line of [...sentencesOf(situation), ...rest]) this.#options.say(`   ${line}`);
  }

  async #kill(): Promise<void> {
    const before = await this.#visitUntil(() => true);
    const dead = this.#nodeNamed(before.node);
    const survivor = this.#otherThan(dead);
    this.#title(
      `${dead.name}, which runs the web server, loses power: all its processes are killed`,
    );
    const cut = performance.now();
    await dead.powerCut();
    const frozen = await survivor.until(
      "it detects that the peer is silent",
      (status) => !status.quorate,
      this.#patienceMs,
    )
      .then(() => true, () => false);
    this.#check(`${survivor.name} freezes: no quorum, config read-only`, frozen);
    const during = await survivor.until(
      "it wins the tie-break",
      (s) => s.quorate && s.config.writable,
      this.#patienceMs,
    );
    this.#check(`${survivor.name} holds the disk's witness vote and continues alone`, true);
    this.#showBriefing(survivor, during);
    const after = await this.#visitUntil((answer) => answer.node === survivor.name);
    const seconds = ((performance.now() - cut) / 1000).toFixed(1);
    this.#check(
      `the web server answers from ${after.node} after ${seconds} s, visit ${after.visits}`,
      true,
    );
    this.#check("no visit was lost", after.visits > before.visits);
    await this.#phases(survivor);
  }

  async #heal(node: LocalNode): Promise<void> {
    this.#title(`${node.name} is back`);
    if (node.pids().length === 0) await node.start();
    this.#listen(node);
    const other = this.#otherThan(node);
    const whole = (status: StatusDocument) =>
      status.quorate && status.config.writable && status.nodes.every((n) => n.state === "online");
    await node.until("it is back", whole, this.#patienceMs);
    const mine = await other.until("both are online", whole, this.#patienceMs);
    const theirs = await node.until(
      "it caught up",
      (status) => status.config.index >= mine.config.index,
      this.#patienceMs,
    );
    const again = await other.until("same index", (s) => s.config.index >= theirs.config.index);
    const equal = again.config.index !== theirs.config.index ||
      again.config.crc32 === theirs.config.crc32;
    this.#check(`both hold index ${theirs.config.index} with crc32 ${theirs.config.crc32}`, equal);
  }

  async #cutNetwork(): Promise<void> {
    this.#title("the network is partitioned; heartbeats on the disk continue");
    const before = await this.#visitUntil(() => true);
    // Before cutting the network, wait until each node sees the other's pulse on the disk: a daemon
    // that has just started may not have written one yet.
    const isSeen = ({ self, disk_pulse_s: age }: StatusDocument["nodes"][number]) =>
      self || (age !== null && 1000 * age < this.#timing.deadMs);
    for (const node of this.#cluster.nodes) {
      await node.until("it sees the peer on the disk", (s) => s.nodes.every(isSeen));
    }
    this.#cluster.cut();
    for (const node of this.#cluster.nodes) {
      await node.until(
        "the peer is isolated",
        (status) => status.nodes.some((member) => member.state === "isolated"),
        this.#patienceMs,
      );
    }
    const moved = this.#takeovers.length;
    await pause(2 * (this.#timing.deadMs + this.#timing.fenceWaitMs));
    const refused = await this.#cluster.node(0).cli("config", "set", "demo.txt", "x");
    const said = refused.code === EXIT.noQuorum ? "" : `: ${refused.stderr.trim()}`;
    this.#check(
      `writing the config is refused with exit code ${refused.code}${said}`,
      refused.code === EXIT.noQuorum,
    );
    const answer = await this.#visit();
    this.#check(
      `${before.node} is still serving, from the same process`,
      answer?.token === before.token,
    );
    this.#check("nothing moved", this.#takeovers.length === moved);
  }

  async #cutDisk(): Promise<LocalNode> {
    const before = await this.#visitUntil(() => true);
    const loser = this.#nodeNamed(before.node);
    const winner = this.#otherThan(loser);
    this.#title(`${loser.name} loses its path to the disk as well`);
    loser.pullDisk();
    await winner.until("it wins", (s) => s.quorate && s.config.writable, this.#patienceMs);
    this.#check(`${winner.name} won the tie-break on the disk`, true);
    const after = await this.#visitUntil((answer) => answer.node === winner.name);
    this.#check(`the web server answers from ${after.node}, visit ${after.visits}`, true);
    const lost = await loser.status();
    const down = lost === null || lost.guard.state === "lapsed";
    this.#check(
      `${loser.name} fenced itself: ${lost === null ? "reset by its watchdog" : "lease expired"}`,
      down,
    );
    await this.#phases(winner);
    await loser.powerCut();
    this.#cluster.mend();
    loser.plugDisk(this.#cluster.lun ?? "");
    return loser;
  }

  /**
   * Checks that the node that took over has logged how long each phase of the takeover took. It
   * logs this when the resource is reported as running, shortly after it first responds.
   */
  async #phases(winner: LocalNode): Promise<void> {
    const told = () => this.#takeovers.filter((line) => line.node === winner.name).at(-1)?.text;
    const form = /detect=(\S+) fence=(\S+) claim=(\S+) start=(\S+)/;
    const end = performance.now() + this.#patienceMs;
    while (!form.test(told() ?? "") && performance.now() < end) await pause(20);
    const found = form.exec(told() ?? "");
    this.#check(`phases: ${found ? found[0].replaceAll(",", "") : "not logged"}`, found !== null);
  }

  #nodeNamed(name: string): LocalNode {
    const node = this.#cluster.nodes.find((each) => each.name === name);
    if (node === undefined) throw new Error(`There is no node "${name}"`);
    return node;
  }

  #otherThan(node: LocalNode): LocalNode {
    return this.#cluster.node(node === this.#cluster.node(0) ? 1 : 0);
  }
}

function shorten(text: string, columns: number): string {
  return text.length > columns ? `${text.slice(0, columns - 1)}…` : text;
}
