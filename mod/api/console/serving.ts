/** Where the console is served, and with which certificate. @module */
import { formatHost, hostOf } from "../../base/address.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { parseIp } from "../../base/ip.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { CONSOLE_LOGINS_FILE } from "../../base/tree_paths.ts";
import {
  factsOf,
  type KeyPair,
  makeCertificate,
  pairFault,
} from "../../console/state/certificate.ts";
import { parseLogins } from "../../console/state/logins.ts";
import { type ConsoleSettings, DEFAULT_PORT, parseSettings } from "../../console/state/settings.ts";
import type { ResourceStatus } from "../../node/view.ts";
import { readItems } from "../http/listing.ts";
import type { RunningNode } from "../node/running_node.ts";
import { type ConsoleChange, type ConsoleDocument, isHost } from "./schemas.ts";

/** pentad's own certificate is replaced if it expires sooner than this. */
const RENEW_MS = 90 * 86_400_000;
/** More would make every handshake several kilobytes longer. */
const FLOATING_MAX = 100;

interface Place {
  /** A node or a resource. */
  readonly of: string;
  readonly host: string;
}

/** The addresses at which a browser may look for the console. */
export interface Hosts {
  readonly cluster: string;
  readonly nodes: readonly Place[];
  readonly floating: readonly Place[];
  /** The nodes' names, and the addresses of their links. */
  readonly others: readonly string[];
}

export async function hostsOf(node: RunningNode): Promise<Hosts> {
  const { cluster, nodes } = node.describe();
  const resources = await readItems<ResourceStatus>(await node.resources());
  const floating = resources.flatMap(({ id, endpoint = "" }) => {
    const [host = ""] = endpoint.split("/");
    return parseIp(host) === null ? [] : [{ of: id, host }];
  });
  return {
    cluster: cluster?.name ?? "",
    nodes: nodes.map(({ name, peer }) => ({ of: name, host: hostOf(peer) })),
    floating: floating.sort((a, b) => a.of < b.of ? -1 : 1).slice(0, FLOATING_MAX),
    others: nodes.flatMap(({ name, links }) => [name, ...links.map(hostOf)]),
  };
}

/** Returns the new text of the settings file. */
export function changedSettings(text: string, change: ConsoleChange, hosts: Hosts): string {
  const old = usableSettings(encodeText(text));
  const names = change.names ?? old?.names ?? [];
  const settings: ConsoleSettings = {
    port: change.port ?? old?.port ?? DEFAULT_PORT,
    listen: change.listen ?? old?.listen ?? "all",
    names,
    ...givenPair(change) ?? keptOrNewPair(change.new_certificate ? null : old, names, hosts),
  };
  if (!settings.own && change.names !== undefined) {
    const why = "names can be added only to pentad's own certificate, and this one is yours";
    throw new ProblemError("console.bad-certificate", why);
  }
  return JSON.stringify(settings, null, 2) + "\n";
}

type OwnedPair = KeyPair & Pick<ConsoleSettings, "own">;

function givenPair({ certificate, key, new_certificate }: ConsoleChange): OwnedPair | null {
  if (certificate === undefined && key === undefined) return null;
  if (certificate === undefined || key === undefined || new_certificate === true) {
    const why = '"certificate" and "key" go together, and not with "new_certificate"';
    throw new ProblemError("api.bad-request", why);
  }
  // One file may hold both, and the certificate is shown later.
  const pair = {
    certificate: blocksIn(certificate, "CERTIFICATE"),
    key: blocksIn(key, "PRIVATE KEY"),
  };
  const why = pairFault(pair, Date.now()) ?? listenFault(pair);
  if (why !== null) throw new ProblemError("console.bad-certificate", why);
  return { ...pair, own: false };
}

/** Returns those blocks of a PEM text whose label ends with `label`. */
function blocksIn(pem: string, label: string): string {
  const block = new RegExp(
    `-----BEGIN [A-Z ]{0,20}${label}-----[^-]+-----END [A-Z ]{1,40}-----`,
    "g",
  );
  return (pem.replaceAll("\r", "").match(block) ?? []).map((each) => `${each}\n`).join("");
}

/** The TLS library refuses some valid keys, such as short ones, but only when it is to listen. */
function listenFault({ certificate: cert, key }: KeyPair): string | null {
  try {
    Deno.listenTls({ hostname: "127.0.0.1", port: 0, cert, key }).close();
    return null;
  } catch (error) {
    return `the key must be RSA of at least 2048 bits, P-256, P-384 or Ed25519: ${
      messageOf(error)
    }`;
  }
}

/** Each browser must accept a new certificate again, so the old one stays while it will do. */
function keptOrNewPair(old: OwnedPair | null, names: readonly string[], hosts: Hosts): OwnedPair {
  const places = [...hosts.nodes, ...hosts.floating].map(({ host }) => host);
  const wanted = [...new Set(["localhost", ...names, ...places, ...hosts.others])].filter(isHost);
  if (old !== null) {
    const { certificate, key, own } = old;
    const { covers, expires } = factsOf(certificate);
    const willDo = wanted.every(covers) && expires - Date.now() > RENEW_MS;
    if (!own || willDo) return { certificate, key, own };
  }
  return { ...makeCertificate(`pentad ${hosts.cluster}`, wanted, Date.now()), own: true };
}

/** `file` is the content of the settings file. */
export async function consoleDocument(
  node: RunningNode,
  file: Uint8Array | null,
): Promise<ConsoleDocument> {
  const settings = usableSettings(file);
  const logins = parseLogins(node.read(CONSOLE_LOGINS_FILE));
  return {
    schema: "pentad.console/1",
    serving: settings && servingOf(settings, await hostsOf(node)),
    logins: logins.map(({ name, role }) => ({ name, role })),
  };
}

function servingOf(settings: ConsoleSettings, hosts: Hosts): ConsoleDocument["serving"] {
  const { port, listen, own, certificate: pem } = settings;
  const { fingerprint, expires, covers } = factsOf(pem);
  const places = listen === "all" ? [...hosts.nodes, ...hosts.floating] : hosts.nodes;
  return {
    port,
    listen,
    urls: places.map(({ of, host }) => ({
      of,
      url: `https://${formatHost(host)}:${port}/`,
      covered: covers(host),
    })),
    certificate: { own, fingerprint, expires_at: new Date(expires).toISOString(), pem },
  };
}

/** Null also if the file has been damaged, so that enabling the console repairs it. */
function usableSettings(file: Uint8Array | null): ConsoleSettings | null {
  const settings = parseSettings(file);
  return settings !== null && pairFault(settings, 0) === null ? settings : null;
}
