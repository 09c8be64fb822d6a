/**
 * What a host needs for an OCF agent. Only `meta-data` and the probe are run, which every node runs
 * before a first start anyway. `validate-all` is not: many agents create files or activate volumes in
 * it, or fail because the data is on the active node.
 *
 * @module
 */
import type { Millis } from "../../../base/time.ts";
import type { OperationResult } from "../../../host/ports.ts";
import { factsAt, hasProgram, isProvided, missingFile } from "../../readiness/files.ts";
import { needFile, needProgram, stampOf } from "../../readiness/files.ts";
import type { Inspection } from "../../readiness/inspection.ts";
import type { OcfAction } from "../action.ts";
import { exclusiveMount } from "../systemd/boot.ts";
import { needNoBootMount } from "../systemd/readiness.ts";
import { isPromotable, misspelled, type OcfMetadata, parseMetadata } from "./metadata.ts";
import { agentPath, healthOf, ocfEnvironment } from "./ocf.ts";
import { isServiceMount } from "./own_mount.ts";
import { engineOf } from "./promotable.ts";

const CALL_MS: Millis = 20_000;
/** By convention, these parameters name a program or a file that must exist before the start. */
const PROGRAM_PARAMETERS = ["binary", "binfile", "httpd", "pgctl"];
const FILE_PARAMETERS = ["config", "configfile", "conffile", "config_file"];
/** Agents that search for their server under these names, and hide its absence from a probe. */
const SERVERS: ReadonlyMap<string, readonly string[]> = new Map([
  ["nginx", ["nginx"]],
  ["apache", ["apache2", "httpd", "httpd2"]],
]);
/** Agents that make block devices appear, and agents that bring no files at all. */
const DEVICE_AGENTS = ["LVM", "LVM-activate", "Raid1", "mdraid", "iscsi", "crypt"];
const NETWORK_AGENTS = ["IPaddr", "IPaddr2", "IPv6addr", "IPsrcaddr", "Route", "portblock"];
/** Exit statuses with which an agent says that it cannot work on this host. */
const REFUSALS: readonly (number | null)[] = [2, 4, 5, 6];
/** What `check_binary` of resource-agents prints. */
const NO_COMMAND = /couldn't find command: (\S+)/;

/** The directories that an agent fills. */
export function providedByAgent({ type, parameters }: OcfAction): readonly string[] | "unknown" {
  if (type === "Filesystem") return [parameters.directory ?? ""];
  if (type === "symlink") return [parameters.link ?? ""];
  if (DEVICE_AGENTS.includes(type)) return ["/dev"];
  return NETWORK_AGENTS.includes(type) ? [] : "unknown";
}

export function inspectAgent(action: OcfAction, host: Inspection): void {
  // The daemon keeps a database's instance running, and records what that lacks.
  if (engineOf(action) !== null) return;
  const { places } = host.ports.process;
  const path = agentPath(action, places);
  const name = `ocf:${action.provider}:${action.type}`;
  const facts = factsAt(host, path);
  if (facts?.state === "missing") {
    if (isServiceMount(action)) return needDevice(action, host);
    const remedy = `install ${
      action.provider === "heartbeat" ? "resource-agents (on Ubuntu, resource-agents-extra)" : path
    }`;
    return host.lacks({ cause: "agent-missing", what: `the agent ${name} is missing`, remedy });
  }
  needProgram(host, path, { path: places.path });
  if (facts?.state !== "present" || !facts.isExecutable) return;
  if (facts.defect !== undefined) return;
  needDevice(action, host);
  // Installing or removing a package changes the directories of PATH.
  const stamp = stampOf(host, [path, ...places.path.split(":")]);
  const metadata = stamp === undefined ? undefined : metadataOf(action, host, stamp);
  if (stamp === undefined || metadata === undefined) return;
  if (metadata === null) return host.doubts(`gets no answer from the agent ${name}`);
  if (typeof metadata === "string" || isPromotable(metadata)) {
    const why = typeof metadata === "string" ? metadata : "it is promotable";
    const remedy = `check the output of ${path} meta-data: ${why}`;
    return host.lacks({ cause: "agent-invalid", what: `the agent ${name} is unusable`, remedy });
  }
  for (const what of misspelled(metadata, action.parameters)) {
    const [clause = "", hint = ""] = what.split("; ");
    host.lacks({ cause: "parameter", what: clause, remedy: `correct the parameter (${hint})` });
  }
  needParameters(action, host, metadata);
  if (host.subject.isWanted) probe(action, host, stamp);
}

function needDevice(action: OcfAction, host: Inspection): void {
  const { device = "" } = action.parameters;
  if (action.type === "Filesystem" && device.startsWith("/dev/")) {
    const remedy = "connect the disk, or let the resource that provides it start first";
    needFile(host, device, { cause: "volume-missing", what: `${device} is missing`, remedy });
  }
  const unit = exclusiveMount(action);
  if (unit !== null) needNoBootMount(host, unit);
}

function needParameters({ type, parameters }: OcfAction, host: Inspection, metadata: OcfMetadata) {
  const { path } = host.ports.process.places;
  const servers = SERVERS.get(type);
  for (const name of PROGRAM_PARAMETERS) {
    const usual = metadata.parameters.find((each) => each.name === name)?.default;
    const program = parameters[name] ?? (servers === undefined ? usual : undefined);
    if (program !== undefined && /^[\w/.+-]+$/.test(program)) needProgram(host, program, { path });
  }
  if (servers !== undefined && parameters.httpd === undefined) {
    const isMissing = servers.every((each) => hasProgram(host, each, path) === false);
    if (isMissing) needProgram(host, servers[0] ?? "", { path });
  }
  for (const file of FILE_PARAMETERS.map((name) => parameters[name] ?? "")) {
    if (/^\/\S+$/.test(file)) needFile(host, file, missingFile(file));
  }
}

/** Returns the agent's metadata, or what is wrong with it; null if the agent does not finish. */
function metadataOf(action: OcfAction, host: Inspection, stamp: string) {
  return host.ask<OcfMetadata | string | null>({
    key: `metadata ${action.provider}:${action.type} ${stamp}`,
    repeat: "if-unready",
    // Without parameters, because all resources of the agent share the answer.
    run: (done) =>
      call({ ...action, parameters: {} }, host, "meta-data", ({ status, output }) => {
        if (status === null) return done(null);
        done(status === 0 ? parseMetadata(output) : `it exited with ${status}`);
      }),
  });
}

/** Has the agent look for the resource, which it refuses to do if it lacks one of its tools. */
function probe(action: OcfAction, host: Inspection, stamp: string): void {
  const { subject: { id, hasPredecessor, mounts }, ports } = host;
  const isHere = () => ports.process.note(id) !== null;
  const run = (done: (isHere: boolean) => void) => done(isHere());
  if (host.ask({ key: `held ${id}`, repeat: "regularly", run }) !== false) return;
  const failure = host.ask<{ readonly status: number | null; readonly why: string } | null>({
    key: `probe ${id} ${stamp}`,
    repeat: "if-unready",
    run: (done) => {
      if (isHere()) return done(null);
      call({ ...action, checkLevel: 0 }, host, "monitor", (result) => {
        const health = healthOf(result);
        const isFailed = health.state === "failed" && !isHere();
        done(isFailed ? { status: result.status, why: health.why } : null);
      });
    },
  });
  if (!failure) return;
  const tool = NO_COMMAND.exec(failure.why)?.[1];
  if (tool !== undefined) {
    if (isProvided(host, tool)) return;
    return host.lacks({
      cause: "program-missing",
      what: `${tool} is missing`,
      remedy: "install it",
    });
  }
  // What the agent misses may come with the resources that start first.
  if (hasPredecessor || mounts.length > 0) return;
  if (!REFUSALS.includes(failure.status)) return host.doubts("cannot probe the resource");
  const what = `the agent of ${id} refuses to work`;
  host.lacks({ cause: "agent-refuses", what, remedy: `fix this: ${failure.why}` });
}

/** Runs under the resource's own ID, so that it never overlaps with another check of it. */
function call(
  action: OcfAction,
  { subject: { id }, node, ports: { process: processes } }: Inspection,
  operation: "meta-data" | "monitor",
  done: (result: OperationResult) => void,
): void {
  const { places } = processes;
  const timeoutMs = CALL_MS;
  processes.operate({
    id,
    command: [agentPath(action, places), operation],
    environment: ocfEnvironment({ id, action, node, operation, timeoutMs, intervalMs: 0 }, places),
    timeoutMs,
    role: "look",
    output: operation === "meta-data" ? "stdout" : "all",
  }, done);
}
