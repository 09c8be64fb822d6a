/** Checks the options of `protect server:NAME`, before any machine is asked. Pure. @module */
import { ProblemError } from "../../../base/problem/problem.ts";
import type { SourceLogin } from "../../../base/server/source/verbs.ts";
import { checkName, usage } from "../../disks/stored.ts";
import { IN_PROXMOX } from "../../snapshots/stored.ts";
import { isServer, type Plan, type ProtectRequest } from "../plan.ts";
import { cannotProtect } from "../recipe.ts";
import { listServerOptions } from "./options.ts";

/** A host cannot begin with a dash, so ssh never takes it for an option. */
const LOGIN = /^(?:root@)?(?:(\w[\w.-]*)|\[([\da-f:]+)\])(?::([1-9]\d{0,4}))?$/i;
const PORT_MAX = 65_535;
/** A repeated command cannot change these for a server that Proxmox VE runs. */
const FIXED_OPTIONS = [
  "privileged",
  "source",
  "create",
  "release",
  "address",
  "size",
  "place",
  "standby",
  "link",
] as const;

/** Throws if an option is not for a server, or only for one. */
export function checkServerOptions(request: ProtectRequest): void {
  if (!isServer(request)) {
    const option = listServerOptions().find((key) => request[key]);
    if (option === undefined) return;
    throw usage(`${flagOf(option)} is for a whole machine, so call the service server:NAME`);
  }
  checkCreation(request);
  if (request.keep_mac && request.source === undefined) {
    throw usage("only a copy of another machine can keep its MAC; leave out --keep-mac");
  }

  const { with: units = [], jobs = [], data, config } = request;
  if ([units, jobs, data, config].some((list) => list.length > 0)) {
    throw usage(
      "a server moves with all its units, files and jobs; " +
        "leave out further units, --data, --config and --job",
    );
  }
  if (request.interface !== undefined || request.provider !== undefined) {
    throw usage("a server must be in a subnet of its hosts; leave out --interface and --provider");
  }
  if (request.recover_on === "storage") {
    throw usage("a hung host would keep the server's address; leave out --recover-on storage");
  }
}

function checkCreation({ create, release, source, address }: ProtectRequest): void {
  if (!create) {
    if (release !== undefined) throw usage("--release is for a new server; add --create");
    return;
  }
  if (source !== undefined) throw usage("a new server is no copy; leave out --create or --source");
  if (address === undefined) {
    throw usage("a new server needs an unused --address, such as 192.0.2.20/24");
  }
}

/** Throws if a repeated command would change a server that Proxmox VE runs. */
export function mustAskForSame({ request: first, service }: Plan, request: ProtectRequest): void {
  if (request.snapshots) throw cannotProtect(`it has become ${service.resource}; ${IN_PROXMOX}`);
  const other = FIXED_OPTIONS.find((key) => request[key] && request[key] !== first[key]);
  if (other === undefined) return;
  const why = `${first.service} has become ${service.resource}, without this ${flagOf(other)}; ` +
    "change it in Proxmox VE, or choose another name";
  throw new ProblemError("ha.exists", why);
}

function flagOf(option: keyof ProtectRequest): string {
  return `--${option.replaceAll("_", "-")}`;
}

/** Returns the NAME of `server:NAME`. */
export function readServerName({ service, name: given }: ProtectRequest): string {
  const name = service.slice("server:".length);
  checkName(name);
  if ((given ?? name) !== name) throw usage(`${service} has its name already; leave out --name`);
  return name;
}

/** Returns the login of the source, which is null for this node's own host. */
export function readLogin({ source, address }: ProtectRequest): SourceLogin {
  if (source === undefined) {
    if (address !== undefined) return null;
    throw usage(
      "name the machine to copy with --source root@HOST; " +
        "or, to copy this host, give the server an --address; or make a new one with --create",
    );
  }
  if (address !== undefined) {
    throw usage("a server keeps the address of its source; leave out --address");
  }

  const [, name, ip, port] = LOGIN.exec(source) ?? [];
  const host = name ?? ip;
  if (host === undefined || Number(port) > PORT_MAX) {
    throw usage(
      `"${source}" is not a login as root (for example, root@office or root@office:2222)`,
    );
  }
  return { host, port: port === undefined ? null : Number(port) };
}
