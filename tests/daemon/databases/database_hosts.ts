/**
 * Hosts with one database instance each, on separate loopback addresses, and a record that they
 * share in place of the cluster's. Agents, servers and pentad's driver are the real ones.
 */
import assert from "node:assert/strict";
import { notesOf } from "../../../mod/base/cluster/database_lineage.ts";
import {
  newDatabase,
  parseDatabase,
  printDatabase,
  type ReplicatedDatabase,
} from "../../../mod/base/cluster/replicated_database.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { resourceId } from "../../../mod/base/id.ts";
import { DatabaseAgent } from "../../../mod/daemon/databases/agent.ts";
import { DatabaseKeeper } from "../../../mod/daemon/databases/keeper.ts";
import type { DatabaseQuestion, LocalDatabase } from "../../../mod/daemon/databases/parts.ts";
import { DATABASE_COMMAND } from "../../../mod/base/cluster/replicated_database.ts";
import type { Done } from "../../../mod/ha/agents/agent_driver.ts";
import type { Failure } from "../../../mod/ha/agents/ocf/ocf.ts";
import { DatabaseDriver } from "../../../mod/ha/agents/ocf/database_driver.ts";
import { type DatabaseEvent, type Engine, ENGINES, type OcfAction } from "../../../mod/ha/mod.ts";
import { agentPlaces } from "../../../mod/host/linux/process/ocf_environment.ts";
import type { Held, Operation, OperationResult, ProcessPort } from "../../../mod/host/ports.ts";
import { pause } from "../../support/local_cluster.ts";

const LIMIT_MS = 120_000;
const TICK_MS = 50;
export const ID = resourceId("ocf:db");

/** One engine as the tests install it. */
export interface Installation {
  readonly engine: Engine;
  /** The value of OCF_ROOT. */
  readonly ocf: string;
  /** Creates a host's instance, and returns the settings that its agent needs to find it. */
  readonly make: (folder: string, at: number) => Promise<Readonly<Record<string, string>>>;
  /** `others` are the addresses of the other hosts. */
  readonly server: (agent: DatabaseAgent, others: readonly string[]) => LocalDatabase["server"];
}

/** The address of a host. Test files that run at the same time use different ones. */
export function addressOf(at: number): string {
  return `127.77.${Deno.pid % 251}.${at + 1}`;
}

class Host {
  readonly questions = new Map<string, DatabaseQuestion & { done: (status: number) => void }>();
  held: Held | null = null;

  constructor(
    readonly name: string,
    readonly local: LocalDatabase,
    public keeper: DatabaseKeeper,
  ) {}
}

export class DatabaseHosts {
  readonly folder: string;
  readonly hosts: readonly Host[];
  record: ReplicatedDatabase;
  #version = 1;
  readonly alive: Set<string>;
  readonly said: string[] = [];
  /** The hosts that are in maintenance. */
  readonly leftAlone = new Set<string>();

  private constructor(folder: string, locals: ReadonlyMap<string, LocalDatabase>) {
    this.folder = folder;
    const names = [...locals.keys()];
    this.record = newDatabase(names, Date.now());
    this.alive = new Set(names);
    this.hosts = [...locals].map(([name, local]) => {
      const host: Host = new Host(name, local, this.#keeper(name, () => host));
      return host;
    });
  }

  static async make(installation: Installation, count = 2): Promise<DatabaseHosts> {
    const folder = await Deno.makeTempDir({ prefix: "pentad-databases-" });
    await Deno.chmod(folder, 0o755);
    const locals = new Map<string, LocalDatabase>();
    const { engine, ocf, make, server } = installation;
    const addresses = Array.from({ length: count }, (_, at) => addressOf(at));
    for (let at = 0; at < count; at++) {
      const node = `node${"ABC"[at]}`;
      const own = `${folder}/${node}`;
      await Deno.mkdir(own);
      const [provider = "", type = ""] = ENGINES[engine].agent.split(":");
      const parameters = await make(own, at);
      const action: OcfAction = { kind: "ocf", provider, type, parameters, checkLevel: 0 };
      const places = agentPlaces(`${own}/stand-ins`, ocf);
      const agent = new DatabaseAgent({
        ...{ id: ID, action, engine, node, places, log: `${own}/agent.log` },
      });
      locals.set(node, { agent, server: server(agent, addresses.toSpliced(at, 1)) });
    }
    return new DatabaseHosts(folder, locals);
  }

  host(at: number): Host {
    const host = this.hosts[at];
    if (host === undefined) throw new Error(`There is no host ${at}`);
    return host;
  }

  /**
   * Starts the resource on a host, as the manager would; returns the reason if it does not start.
   */
  async start(at: number): Promise<string | null> {
    return await this.#drive(
      at,
      (driver, spec, done) =>
        driver.start(
          { ...spec, calledOff: () => false },
          this.host(at).local.agent.parts.engine,
          done,
        ),
    );
  }

  async stop(at: number): Promise<string | null> {
    return await this.#drive(at, (driver, spec, done) => driver.stop(spec, null, done));
  }

  async prepareStop(at: number): Promise<void> {
    await this.#drive(at, (driver, spec, done) => driver.prepareStop(spec, () => done(null)));
  }

  /** Cuts the power of a host. */
  async kill(at: number): Promise<void> {
    const host = this.host(at);
    this.alive.delete(host.name);
    await host.local.agent.kill();
    // The daemon dies too. Its last step may still start a server, which is then killed as well.
    await host.keeper.close();
    await host.local.agent.kill();
    host.keeper = this.#keeper(host.name, () => host);
    host.held = null;
  }

  /** Freezes the daemon of a host until {@link revive}; its server keeps running. */
  freeze(at: number): void {
    this.alive.delete(this.host(at).name);
  }

  /** The directory with the data of a host. */
  dataOf(at: number): string {
    return `${this.folder}/${this.host(at).name}/data`;
  }

  /** The directory to which the last new copy has moved the old data. */
  keptData(): string {
    const found = this.said.map((text) => /its old data is in "(.*)"/.exec(text)?.[1]);
    return found.findLast((folder) => folder !== undefined) ?? assert.fail("No data was kept");
  }

  revive(at: number): void {
    this.alive.add(this.host(at).name);
  }

  /** Runs all live hosts until the condition holds. */
  async until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
    const end = performance.now() + LIMIT_MS;
    while (!await isSo()) {
      if (performance.now() > end) {
        throw new Error(`${what}: ${JSON.stringify(this.record)}\n${this.said.join("\n")}`);
      }
      await this.#tick();
    }
  }

  /** Waits until the writer has seen all hosts catch up. */
  async untilAllCurrent(): Promise<void> {
    await this.until("all are current", async () => {
      for (const at of this.hosts.keys()) if (!await this.isProven(at)) return false;
      return true;
    });
  }

  async isProven(at: number): Promise<boolean> {
    const { name, local } = this.host(at);
    const { proven } = notesOf(this.record, name);
    if (!(name in this.record.current) || proven === undefined) return false;
    return proven === (await local.server.look().catch(() => null))?.run;
  }

  /** Replaces the record, as a command would. */
  store(next: ReplicatedDatabase): void {
    const stored = parseDatabase(printDatabase(next));
    assert.ok(stored !== null, `this record does not parse: ${JSON.stringify(next)}`);
    this.record = stored;
    this.#version++;
  }

  /** Returns false after a short pause, for polling something that may take a long time. */
  async passed(): Promise<false> {
    await pause(TICK_MS);
    return false;
  }

  async close(): Promise<void> {
    for (const at of this.hosts.keys()) await this.kill(at);
    await Deno.remove(this.folder, { recursive: true });
  }

  async #tick(): Promise<void> {
    for (const { name, keeper, local } of this.hosts) {
      if (this.alive.has(name)) {
        keeper.work(local).catch((error) => void this.said.push(String(error)));
      }
    }
    await pause(TICK_MS);
  }

  async #drive(
    at: number,
    work: (
      driver: DatabaseDriver,
      spec: { id: typeof ID; node: string; timeoutMs: null; action: OcfAction },
      done: Done,
    ) => void,
  ): Promise<string | null> {
    const host = this.host(at);
    const { action, node } = host.local.agent.parts;
    const driver = new DatabaseDriver(this.#port(host));
    const ended = Promise.withResolvers<Failure | null>();
    work(driver, { id: ID, node, timeoutMs: null, action }, ended.resolve);
    let isOver = false;
    ended.promise.finally(() => isOver = true);
    await this.until("the driver ends", () => isOver);
    return (await ended.promise)?.why ?? null;
  }

  #port(host: Host): ProcessPort {
    const { places } = host.local.agent.parts;
    const port: Partial<ProcessPort> = {
      places,
      hold: (held, done) => {
        host.held = held;
        done(null);
      },
      operate: (operation, done) => {
        const [program, event = ""] = operation.command;
        if (program !== DATABASE_COMMAND) return void run(operation).then(done);
        const id = crypto.randomUUID();
        const answer = (status: number) => {
          host.questions.delete(id);
          done({ status, failure: null, output: "" });
        };
        host.questions.set(id, { id, event: event as DatabaseEvent, done: answer });
      },
      undo: (_id, done) => void host.local.agent.kill().then(() => done(null)),
      stop: (_id, _graceMs, done) => done(null, false),
      free: () => host.held = null,
      made: () => {},
    };
    return port as ProcessPort;
  }

  #keeper(name: string, host: () => Host): DatabaseKeeper {
    return new DatabaseKeeper({
      self: name,
      read: () => ({ database: this.record, version: this.#version }),
      change: (next, version) => {
        if (!this.alive.has(name)) return Promise.reject(new ProblemError("config.no-quorum", ""));
        if (version !== this.#version) return Promise.resolve(false);
        this.store(next);
        return Promise.resolve(true);
      },
      barrier: () => Promise.resolve(),
      isAlive: (node) => this.alive.has(node),
      addressOf: (node) => addressOf(this.hosts.findIndex((each) => each.name === node)),
      isLeftAlone: () => this.leftAlone.has(name),
      questions: () => [...host().questions.values()],
      answer: ({ id }, status) => host().questions.get(id)?.done(status),
      say: (text) => void this.said.push(`${name}: ${text}`),
    });
  }
}

async function run({ command, environment }: Operation): Promise<OperationResult> {
  const [program = "", ...args] = command;
  const { code, stdout, stderr } = await new Deno.Command(program, {
    ...{ args: [...args], env: { ...environment }, clearEnv: true, stdin: "null", cwd: "/" },
  }).output();
  const output = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  return { status: code, failure: null, output };
}

/** Runs a program; throws if it fails. */
export async function must(program: string, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await new Deno.Command(program, { args: [...args], cwd: "/" })
    .output();
  assert.equal(code, 0, `${program} ${args.join(" ")}: ${new TextDecoder().decode(stderr)}`);
  return new TextDecoder().decode(stdout).trim();
}
