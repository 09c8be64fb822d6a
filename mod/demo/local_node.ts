/**
 * A complete node on this host, started as an administrator would start it: separate processes, and
 * real sockets on loopback.
 *
 * @module
 */
import { locateBootNotes } from "../host/linux/fs/boot_notes.ts";
import { ControlGroups } from "../host/linux/process/cgroup.ts";
import { type ProcessName, readStat } from "../host/linux/process/proc.ts";
import { pause } from "../host/linux/process/process_tracker.ts";
import { nodeToken } from "../host/linux/process/run_directory.ts";
import type { EventLine, StatusDocument } from "../node/view.ts";
import { Cable } from "./cable.ts";
import { diskPath } from "./luns.ts";
import { commandLine, markedPids, NODE_MARK } from "./processes.ts";

const LINK_PORT = 5405;
const PEER_PORT = 5406;
const DECODER = new TextDecoder();
/** Polling interval while waiting for killed processes to exit. */
const LOOK_MS = 10;

/** The executable and leading arguments that start pentad; its own arguments are appended. */
export type PentadCommand = readonly [string, ...string[]];

/** Output and exit code of one command. */
export interface CliResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** A node's file locations and its loopback addresses. */
export interface NodePlace {
  readonly name: string;
  readonly folder: string;
  /** The address at which the node listens. */
  readonly here: string;
  /**
   * The address that the node advertises: the address of its network proxy (its "cable"), if it has
   * one.
   */
  readonly there: string;
  /** The node's own paths to the LUNs. */
  readonly disks: readonly string[];
}

/** Returns the settings for a node with these paths and addresses. */
export function settingsAt({ name, folder, here, there, disks }: NodePlace) {
  return {
    name,
    state: `${folder}/state`,
    run: `${folder}/run`,
    links: [`${there}:${LINK_PORT}`],
    peer: `${there}:${PEER_PORT}`,
    bind: { links: [`${here}:${LINK_PORT}`], peer: `${here}:${PEER_PORT}` },
    disks,
    // Emulate the watchdog with a process, because the real device would reset the whole host.
    watchdog: "process",
    mount: "off",
  };
}

/** Options for creating a local node. */
export interface LocalNodeOptions {
  readonly name: string;
  readonly folder: string;
  /** The command that starts pentad. */
  readonly command: PentadCommand;
  /** The content of the settings file. */
  readonly settings: Readonly<Record<string, unknown>>;
}

/**
 * One node: its settings, its daemon process, and the network proxy (its "cable") that carries
 * traffic to it.
 */
export class LocalNode {
  readonly name: string;
  readonly folder: string;
  readonly settings: string;
  readonly socket: string;
  /** The network proxy that carries all traffic to this node, and that tests can cut. */
  readonly cable = new Cable();
  readonly #command: PentadCommand;
  #daemon: Deno.ChildProcess | null = null;
  #process: ProcessName | null = null;
  #http: Deno.HttpClient | null = null;

  constructor({ name, folder, command, settings }: LocalNodeOptions) {
    this.name = name;
    this.folder = folder;
    this.settings = `${folder}/settings.json`;
    this.socket = `${folder}/run/api.sock`;
    this.#command = command;
    Deno.mkdirSync(folder, { recursive: true, mode: 0o700 });
    Deno.writeTextFileSync(this.settings, JSON.stringify(settings, null, 2));
  }

  /** The command that starts the daemon, without the daemon's own arguments. */
  protected get daemonCommand(): PentadCommand {
    return this.#command;
  }

  /** Extra environment variables for all of this node's processes. */
  protected get environment(): Record<string, string> {
    return { [NODE_MARK]: this.folder };
  }

  /**
   * Starts the node's network proxy: traffic to `there` is forwarded to `here`, where the node
   * listens.
   */
  connect({ here, there }: Pick<NodePlace, "here" | "there">): void {
    this.cable.carryUdp(`${there}:${LINK_PORT}`, `${here}:${LINK_PORT}`);
    this.cable.carryTcp(`${there}:${PEER_PORT}`, `${here}:${PEER_PORT}`);
  }

  /** Starts the daemon and waits until its API answers. */
  async start(...flags: readonly string[]): Promise<void> {
    const log = await Deno.open(`${this.folder}/daemon.log`, { create: true, append: true });
    const [program, ...args] = this.daemonCommand;
    const child = new Deno.Command(program, {
      args: [...args, "daemon", "--settings", this.settings, ...flags],
      env: this.environment,
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    this.#daemon = child;
    this.#process = readStat(child.pid);
    for (const stream of [child.stdout, child.stderr]) {
      stream.pipeTo(new WritableStream({ write: async (chunk) => void await log.write(chunk) }))
        .catch(() => {});
    }
    const ended = child.status.then((status) => {
      throw new Error(`Daemon ${this.name} exited with code ${status.code}:\n${this.log()}`);
    });
    ended.catch(() => {});
    await Promise.race([ended, this.until("the API answers", () => true, 20_000)]);
  }

  /** The daemon's own output. */
  log(): string {
    return Deno.readTextFileSync(`${this.folder}/daemon.log`);
  }

  /** The daemon's process id. */
  get pid(): number {
    if (this.#daemon === null) throw new Error(`${this.name} was not started`);
    return this.#daemon.pid;
  }

  /** IDs of all live processes of this node whose command line contains `word`. */
  pids(word = ""): number[] {
    const marked = markedPids(this.folder);
    const daemon = this.#process;
    // Processes are found by a marker variable in their environment, but only root can read the
    // daemon's environment, so add the daemon by its PID if it was not found.
    const isHidden = daemon !== null && !marked.includes(daemon.pid) &&
      readStat(daemon.pid)?.start === daemon.start;
    const all = isHidden ? [...marked, daemon.pid] : marked;
    return word === "" ? all : all.filter((pid) => commandLine(pid).includes(word));
  }

  /** Sends a signal to all processes of this node (or those whose command line contains `word`). */
  signal(signal: Deno.Signal, word = ""): void {
    for (const pid of this.pids(word)) {
      try {
        Deno.kill(pid, signal);
      } catch (error) {
        if (!(error instanceof Deno.errors.NotFound)) throw error;
      }
    }
  }

  /** The node's own path to the shared disk: a symbolic link to the LUN. */
  get disk(): string {
    return this.diskAt(0);
  }

  /** The node's own path to a shared disk, by index. */
  diskAt(at: number): string {
    return diskPath(this.folder, at);
  }

  /** Connects the node to a LUN. */
  plugDisk(lun: string, at = 0): void {
    Deno.symlinkSync(lun, this.diskAt(at));
  }

  /** Disconnects the node from its LUN: pending calls fail, and the disk cannot be opened again. */
  pullDisk(): void {
    Deno.removeSync(this.disk);
    this.signal("SIGKILL", "disk-worker");
  }

  /** Simulates a power failure of the host: sends SIGKILL until no process of the node is left. */
  async powerCut(): Promise<void> {
    for (let left = this.pids(); left.length > 0; left = this.pids()) {
      this.signal("SIGKILL");
      await pause(LOOK_MS);
    }
    await this.ended();

    // The kernel has not rebooted, so the next daemon would find the boot notes.
    await Deno.remove(locateBootNotes(`${this.folder}/run`), { recursive: true }).catch((error) => {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    });
  }

  /**
   * Kills all processes of the node synchronously, so that it also works while this process is
   * exiting.
   */
  killNow(): void {
    while (this.pids().length > 0) {
      this.signal("SIGKILL");
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LOOK_MS);
    }
    this.releaseGroups();
  }

  /** Removes the control groups that a killed keeper left behind. */
  releaseGroups(): void {
    ControlGroups.removeAll(nodeToken(`${this.folder}/run`));
  }

  /** Waits until the daemon has exited; returns its exit code. */
  async ended(): Promise<number | null> {
    const status = await this.#daemon?.status;
    this.#daemon = null;
    return status?.code ?? null;
  }

  /** Runs `pentad ARGS` against this node. */
  async cli(...args: readonly string[]): Promise<CliResult> {
    const [program, ...words] = this.#command;
    const { code, stdout, stderr } = await new Deno.Command(program, {
      args: [...words, "--socket", this.socket, ...args],
      stdin: "null",
    }).output();
    return { code, stdout: DECODER.decode(stdout), stderr: DECODER.decode(stderr) };
  }

  /** Runs a command that must succeed; returns what it printed. */
  async run(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.cli(...args);
    if (code !== 0) {
      throw new Error(`pentad ${args.join(" ")} exited with code ${code}:\n${stderr}`);
    }
    return stdout.trim();
  }

  /** Sends one request to the node's API over the Unix socket. */
  async api(method: string, path: string, init: RequestInit = {}): Promise<Response> {
    this.#http ??= Deno.createHttpClient({ proxy: { transport: "unix", path: this.socket } });
    try {
      const response = await fetch(`http://127.0.0.1${path}`, {
        ...init,
        method,
        client: this.#http,
      });
      const body = await response.arrayBuffer();
      const empty = response.status === 204 || response.status === 304;
      return new Response(empty ? null : body, response);
    } catch (error) {
      // Drop the HTTP client's open connections: they may lead to a daemon that has exited.
      this.hangUp();
      throw error;
    }
  }

  /** Closes the connections to the node's API. */
  hangUp(): void {
    this.#http?.close();
    this.#http = null;
  }

  /** The node's status document, or null if it does not answer. */
  async status(): Promise<StatusDocument | null> {
    try {
      return await (await this.api("GET", "/v1/status")).json() as StatusDocument;
    } catch {
      return null;
    }
  }

  /**
   * Waits until the node's status satisfies `wanted`; throws after `limitMs`, quoting the last
   * status.
   */
  async until(
    what: string,
    wanted: (status: StatusDocument) => boolean,
    limitMs = 30_000,
  ): Promise<StatusDocument> {
    const began = performance.now();
    const end = began + limitMs;
    for (let status = await this.status();; status = await this.status()) {
      if (status !== null && wanted(status)) return status;
      if (performance.now() > end) {
        const last = JSON.stringify(status, null, 1);
        throw new Deno.errors.TimedOut(
          `${this.name}: timed out after ${limitMs} ms waiting for: ${what}\n${last}\n${this.log()}`,
        );
      }
      await pause(this.pauseAfter(performance.now() - began));
    }
  }

  /** How long {@link until} pauses between two requests, once it has waited for this long. */
  protected pauseAfter(_waitedMs: number): number {
    return 25;
  }

  /** Calls `onLine` for each line of the node's event log until `signal` aborts. */
  async follow(onLine: (line: EventLine) => void, signal: AbortSignal, query = ""): Promise<void> {
    const client = Deno.createHttpClient({ proxy: { transport: "unix", path: this.socket } });
    try {
      const response = await fetch(`http://127.0.0.1/v1/events${query}`, { client, signal });
      let rest = "";
      for await (const chunk of (response.body ?? new ReadableStream())) {
        rest += DECODER.decode(chunk, { stream: true });
        const lines = rest.split("\n");
        rest = lines.pop() ?? "";
        for (const line of lines) {
          if (line.startsWith("data: {")) onLine(JSON.parse(line.slice(6)) as EventLine);
        }
      }
    } catch {
      // The node died or the caller aborted: in both cases no more lines follow.
    } finally {
      client.close();
    }
  }
}
