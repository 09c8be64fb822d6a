/** Checks this host and, if the daemon answers, its cluster. @module */
import { adviseInstall } from "../../base/platform/distribution.ts";
import { readDistribution } from "../../host/linux/footprint/distribution.ts";
import { hostOf, parseAddress } from "../../base/address.ts";
import { isProblemCode, ProblemError, PROBLEMS } from "../../base/problem/problem.ts";
import type { Settings } from "../../base/settings.ts";
import { type CheckupOptions, hostFacts } from "../../host/linux/system/checkup.ts";
import { linkAt } from "../../host/linux/fs/files.ts";
import { isHandedOver } from "../../host/linux/fs/pmxcfs.ts";
import { measurePath } from "../../host/linux/net/path_size.ts";
import { answersPing } from "../../host/linux/net/ping.ts";
import { missingPrograms } from "../../host/linux/net/ssh.ts";
import { watchdogsBelow } from "../../host/linux/watchdog/watchdog_choice.ts";
import type { Description } from "../../join/mod.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import type { AdvisedProblem } from "../remedy.ts";
import { readSettingsFile } from "../settings_file.ts";
import { clusterFindings } from "./cluster_findings.ts";
import { type Finding, ill, well } from "./finding.ts";
import { hostFindings } from "./host_findings.ts";
import { addressFindings, knownFindings, nameFindings } from "./network_findings.ts";
import { type WayFacts, wayFindings } from "./network_findings.ts";
import { profileAdvice } from "./profile_advice.ts";
import { profileOf } from "../../explain/mod.ts";
import { priorityFacts, priorityFindings } from "./priority.ts";

/** What the checks need to know from the daemon. */
interface Answers {
  readonly status: StatusDocument;
  readonly description: Description;
  readonly unsealed: number;
  readonly aloof: readonly string[];
}

/** The default paths of a node, for a host that has no settings yet. */
const UNTOLD = { state: "/var/lib/pentad", mount: "/etc/pve" };
/**
 * Ping payload size in bytes. It equals the payload of the largest heartbeat; because ICMP and UDP
 * headers have the same length, the two packets are equally large.
 */
const PING_BYTES = 1452;
/**
 * States of a member whose heartbeats do not arrive over the network; it may still show signs of
 * life on a shared disk.
 */
const SILENT = ["down", "isolated", "unheard"];
/** A host that does not accept a connection within this time is considered unreachable. */
const CONNECT_MS = 1000;
/** Maximum number of network paths that are tested at the same time. */
const WAYS_AT_ONCE = 16;
const SMALL_PING_BYTES = 56;
/** Size of the largest heartbeat in bytes, including the IPv6 and UDP headers. */
const BEAT_PACKET_BYTES = 1500;
/** The default names of keys created by ssh-keygen(1). */
const SSH_KEYS = ["id_ed25519", "id_ecdsa", "id_rsa"];
const NOBODY_ELSE = 0o077;
/** Mode bits that are forbidden on the settings file: group write, and any access by others. */
const NO_OTHERS = 0o027;

/** All findings about this host; a check that fails to run is also a finding. */
export async function checkHost(cli: Cli, path: string, version: string): Promise<Finding[]> {
  const { settings, finding } = await settingsAt(cli, path);
  const { answers, reach } = await askDaemon(cli);
  const known = answers === null ? [] : ofKnown(answers, settings);
  // If the other members have the wrong addresses for this node, that explains why none of their
  // heartbeats arrive, so do not report the missing heartbeats separately.
  const isLost = known.some(({ check }) => check === "known-address");
  const aloof = isLost ? [] : answers?.aloof ?? [];
  return [
    finding,
    ...(settings === null ? [] : nameFindings(settings.name, answers?.status.cluster ?? null)),
    // Invalid settings may name other paths than the defaults, so findings on those would mislead.
    ...(finding.level === "fail" ? [] : ofHost(cli, { path, settings }, answers?.status ?? null)),
    ...(settings === null || answers === null
      ? []
      : priorityFindings(priorityFacts("", settings.run), profileOf(answers.status))),
    ...await ofProxmox(cli, { path, settings }),
    await ofPrograms(),
    reach,
    ...(answers === null ? [] : [
      ...clusterFindings({
        ...answers,
        status: omitProxmox(answers.status),
        aloof,
        version: answers.description.version,
      }, version),
      ...known,
      ...await ofWays(answers.description),
      ...await profileAdvice(cli, answers.status, watchdogsBelow("")),
    ]),
  ];
}

/** Examines the paths, devices and addresses in the settings, or the defaults if there are none. */
function ofHost(
  cli: Cli,
  { path, settings }: { readonly path: string; readonly settings: Settings | null },
  status: StatusDocument | null,
): Finding[] {
  const daemon = status !== null;
  const profile = status === null ? settings?.profile : profileOf(status);
  const { state, mount: target } = settings ?? UNTOLD;
  const mount = target === "off" ? null : target;
  const facts = hostFacts({
    ...{ root: "", state, mount, disks: settings?.disks ?? [] },
    run: settings?.run,
    secrets: secretsOf(cli.home, state, path),
  });
  const { watchdog, softdog } = settings ?? { watchdog: "auto" as const, softdog: true };
  const proxmox = settings?.proxmox === true;
  return [
    ...hostFindings(facts, { state, mount, watchdog, softdog, daemon, proxmox, profile }),
    ...(settings === null ? [] : addressFindings(settings, Deno.networkInterfaces(), facts.mtus)),
  ];
}

/** {@link ofProxmox} has newer findings than the daemon, and a guest without HA is no fault of a host. */
function omitProxmox(status: StatusDocument): StatusDocument {
  return { ...status, proxmox_host_faults: undefined, guests_outside_ha: undefined };
}

async function ofProxmox(
  cli: Cli,
  { path, settings }: { readonly path: string; readonly settings: Settings | null },
): Promise<Finding[]> {
  if (settings === null || (!settings.proxmox && !isHandedOver())) return [];
  const { proxmoxFindings } = await import("../../proxmox/host/findings.ts");
  return await proxmoxFindings({ root: "", settings: path, home: cli.home });
}

async function settingsAt(
  cli: Cli,
  path: string,
): Promise<{ readonly settings: Settings | null; readonly finding: Finding }> {
  try {
    const settings = await readSettingsFile(cli.io, path);
    return { settings, finding: well("settings", `"${path}" is valid: node "${settings.name}"`) };
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    const { code, why } = error.problem;
    // On a host where pentad is not installed yet, missing settings are not an error.
    const missing = code === "settings.unreadable" && linkAt(path) === null;
    const finding = missing
      ? ill("warn", "settings", `"${path}" does not exist`, "create it with pentad install")
      : ill(
        "fail",
        "settings",
        why,
        `correct it, then check it with pentad daemon --check --settings "${path}"`,
      );
    return { settings: null, finding };
  }
}

/**
 * Sensitive files of a node: anyone who can read or write them gains access to the cluster or this
 * host.
 */
function secretsOf(home: string, state: string, settings: string): CheckupOptions["secrets"] {
  const database = ["", "-wal", "-tail"].map((suffix) => `${state}/config.db${suffix}`);
  const own = [state, `${state}/node.json`, ...database];
  const ssh = SSH_KEYS.map((name) => `${home}/.ssh/${name}`);
  return [
    { path: settings, forbidden: NO_OTHERS },
    ...[...own, `${state}/backup`, `${home}/.ssh`, ...ssh]
      .map((path) => ({ path, forbidden: NOBODY_ELSE })),
  ];
}

async function askDaemon(
  cli: Cli,
): Promise<{ readonly answers: Answers | null; readonly reach: Finding }> {
  let failed: string | null = null;
  try {
    const status = await cli.client.get<StatusDocument>("/v1/status");
    failed = status.failed;
    const description = await cli.client.get<Description>("/v1/join/describe");
    const unsealed = status.cluster === null ? 0 : await unsealedBeats(cli);
    const aloof = await aloofMembers(status, description);
    const answers = { status, description, unsealed, aloof };
    return { answers, reach: well("daemon", `the daemon on "${description.node}" is responding`) };
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    if (failed !== null && isProblemCode(failed)) {
      const reach = ill("warn", "daemon", PROBLEMS[failed].title, "see pentad status");
      return { answers: null, reach };
    }
    const start = "run systemctl start pentad; if it exits again, see journalctl -u pentad";
    const { why, remedy = start }: AdvisedProblem = error.problem;
    return { answers: null, reach: ill("warn", "daemon", why, remedy) };
  }
}

async function unsealedBeats(cli: Cli): Promise<number> {
  const { view } = await cli.client.get<{ view: { refused?: { seal?: number } } }>("/v1/heartbeat");
  return view.refused?.seal ?? 0;
}

async function aloofMembers(
  { nodes: seen }: StatusDocument,
  { nodes }: Description,
): Promise<readonly string[]> {
  const silent = nodes.filter(({ name }) =>
    seen.some((each) => each.name === name && !each.self && SILENT.includes(each.state))
  );
  const there = await Promise.all(silent.map(({ peer }) => takesConnections(peer)));
  return silent.filter((_, at) => there[at]).map(({ name }) => name);
}

async function takesConnections(peer: string): Promise<boolean> {
  const address = parseAddress(peer);
  if (address === null) return false;
  try {
    (await Deno.connect({ ...address, signal: AbortSignal.timeout(CONNECT_MS) })).close();
    return true;
  } catch {
    return false;
  }
}

function ofKnown({ description, status }: Answers, settings: Settings | null): Finding[] {
  const { cluster, node, nodes } = description;
  const known = nodes.find(({ name }) => name === node);
  if (cluster === null || settings === null || known === undefined) return [];
  return knownFindings(settings, known, status.quorate);
}

async function ofPrograms(): Promise<Finding> {
  const missing = await missingPrograms();
  if (missing.length === 0) {
    return well("programs", "all programs needed to join over SSH are installed");
  }
  const what = "programs needed to join over SSH are missing: " +
    `${missing.map(({ program }) => program).join(", ")}`;
  const packages = [...new Set(missing.map((each) => each.package))];
  return ill(
    "warn",
    "programs",
    what,
    `${adviseInstall(await readDistribution(), packages)}, or join with a ticket`,
  );
}

async function ofWays({ cluster, node, nodes }: Description): Promise<Finding[]> {
  if (cluster === null) return [];
  const ways = nodes.filter(({ name }) => name !== node).flatMap(({ name, links }) =>
    links.map((link) => ({ name, host: hostOf(link) }))
  );
  const found: WayFacts[] = [];
  for (let at = 0; at < ways.length; at += WAYS_AT_ONCE) {
    const tried = await Promise.all(ways.slice(at, at + WAYS_AT_ONCE).map(tryWay));
    if (tried.includes(null)) {
      return [well("way", "not checked: ping is not installed (package iputils-ping)")];
    }
    found.push(...tried.filter((each) => each !== null));
  }
  return wayFindings(found);
}

async function tryWay(
  { name, host }: { readonly name: string; readonly host: string },
): Promise<WayFacts | null> {
  const way = `${name} over ${host}`;
  const size = await measurePath(host);
  if (size !== null) {
    return { way, answers: size.takes > 0, wide: size.takes >= BEAT_PACKET_BYTES, size };
  }
  const wide = await answersPing(host, PING_BYTES);
  if (wide === null) return null;
  const answers = wide || await answersPing(host, SMALL_PING_BYTES) === true;
  return { way, answers, wide };
}
