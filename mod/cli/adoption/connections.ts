/** Connects to all hosts of a Proxmox VE cluster, over the SSH access that they have to each other. @module */
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import { sha256 } from "../../base/codec/seal.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { readableText } from "../../host/linux/fs/readable.ts";
import { Ssh } from "../../host/linux/net/ssh.ts";
import type { Host } from "../../proxmox/adoption/host.ts";
import { type Peer, peersOf } from "../../proxmox/adoption/peers.ts";
import type { Cli } from "../cli.ts";
import { isProblem } from "../client/config_change.ts";
import { packagedPlaces, placesBelow } from "../install/places.ts";
import { mustHaveFile, runThere, withCopy } from "../join/far_program.ts";
import { answer, type Call, fromJson, type Reply, toJson } from "./agent.ts";
import { nodeName } from "./local_facts.ts";
import { localHost } from "./local_host.ts";

const INSTALLED = [placesBelow("").program, packagedPlaces("").program];

/** A host whose calls belong to one run of a command. */
type Connected = Host & { claim(): Promise<void> };

export interface ConnectOptions {
  readonly dryRun: boolean;
  /** The hosts to leave out. */
  readonly dead: readonly string[];
}

/** Calls `use` with all hosts, this one first. */
export async function withHosts<T>(
  cli: Cli,
  { dryRun, dead }: ConnectOptions,
  use: (hosts: readonly Host[]) => Promise<T>,
): Promise<T> {
  const run = dryRun ? null : crypto.randomUUID();
  await using cleanUp = new AsyncDisposableStack();
  const folder = Deno.makeTempDirSync({ dir: "/run", prefix: "pentad-adopt-" });
  cleanUp.defer(() => Deno.removeSync(folder, { recursive: true }));
  const reached: { name: string; ssh: Ssh }[] = [];
  for (const peer of await findPeers(cli)) {
    const ssh = await logIn(peer, folder, dead.includes(peer.name));
    if (ssh === null) continue;
    cleanUp.defer(() => ssh.close());
    if (dead.includes(peer.name)) {
      throw new ProblemError(
        "import.hosts-unfit",
        `"${peer.name}" is not dead: it answers over SSH`,
      );
    }
    reached.push({ name: peer.name, ssh });
  }
  const connect = async (hosts: readonly Connected[]): Promise<T> => {
    const next = reached[hosts.length - 1];
    if (next !== undefined) {
      return await withRemoteHost(cli, { ...next, run }, (host) => connect([...hosts, host]));
    }
    if (run !== null) { for (const host of hosts) await host.claim(); }
    return await use(hosts);
  };
  return await connect([proxy(cli, nodeName(), (call) => answer(cli, { ...call, run }))]);
}

async function findPeers(cli: Cli): Promise<readonly Peer[]> {
  const host = localHost(cli);
  const facts = await host.look();
  return peersOf({
    facts,
    pmxcfs: facts.pmxcfs === null ? new Map() : (await host.readPmxcfs()).tree,
    pentad: facts.cluster === null ? new Map() : (await host.readPentad()).tree,
    members: readableText("/etc/pve/.members") ?? "",
  });
}

/** Returns null if the host may be missing, and does not answer. */
export async function logIn(
  peer: Peer,
  folder: string,
  mayBeMissing: boolean,
): Promise<Ssh | null> {
  const knownHosts = `${folder}/${crypto.randomUUID()}.known_hosts`;
  Deno.writeTextFileSync(knownHosts, peer.knownHosts);
  let why = "its address is unknown";
  for (const host of peer.addresses) {
    const ssh = new Ssh({ user: "root", host, port: null }, knownHosts, folder, false);
    try {
      await ssh.run(["true"]);
      return ssh;
    } catch (error) {
      if (!(error instanceof ProblemError) || isProblem(error, "join.missing-program")) throw error;
      why = error.problem.why;
    }
  }
  if (mayBeMissing) return null;
  throw new ProblemError("import.host-missing", `"${peer.name}": ${why}`);
}

/** Calls `use` with another host, on which this very program carries out the calls. */
export async function withRemoteHost<T>(
  cli: Cli,
  { name, ssh, run }: { readonly name: string; readonly ssh: Ssh; readonly run: string | null },
  use: (host: Connected) => Promise<T>,
): Promise<T> {
  const file = mustHaveFile(cli);
  const through = (program: string) =>
    use(proxy(cli, name, async (call) => {
      const words = [program, "adoption-step", ...cli.waits ? [String(cli.waitMs / 1000)] : []];
      const output = await runThere({ ssh }, words, encodeText(toJson({ ...call, run })));
      // root's shell may print something first.
      return fromJson<Reply>(output.slice(output.lastIndexOf("\n") + 1));
    }));
  const sum = toHex(sha256(await Deno.readFile(file)));
  const sums = new TextDecoder().decode((await ssh.run(["sha256sum", ...INSTALLED])).stdout);
  const same = INSTALLED.find((path) => sums.includes(`${sum}  ${path}\n`));
  return await (same === undefined ? withCopy({ ssh }, file, through) : through(same));
}

/** A host whose methods all go through `send`, and whose errors name it. */
function proxy(cli: Cli, name: string, send: (call: Omit<Call, "run">) => Promise<Reply>) {
  const methods = [...Object.keys(localHost(cli)), "claim"] as readonly Call["method"][];
  const calling = (method: Call["method"]) => async (...args: readonly unknown[]) => {
    const { result, failure } = await send({ method, args });
    if (failure === undefined) return result;
    throw new ProblemError(failure.code ?? "import.hosts-unfit", `on "${name}", ${failure.why}`);
  };
  return Object.fromEntries(methods.map((each) => [each, calling(each)])) as unknown as Connected;
}
