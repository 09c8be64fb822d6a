/** Asks the local daemon for the services and their names. It needs no quorum. @module */
import { decodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { readProtectedRecord } from "../../base/requirements/protected_record.ts";
import { findServerAt } from "../../base/server/guest.ts";
import { PROTECTED_FILE } from "../../base/tree_paths.ts";
import type { ResourceStatus, StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { configAddress } from "../client/client.ts";
import { FIND_SERVICE, withRemedy } from "../remedy.ts";
import {
  dropKind,
  isGuest,
  kindIn,
  listNamedServices,
  type NamedService,
} from "../../explain/services/names.ts";
import { selectService } from "./names.ts";

export interface Catalog {
  readonly status: StatusDocument;
  readonly services: readonly NamedService[];
  readonly plans: readonly ProtectPlan[];
}

/** The part of a plan of `protect` that the everyday commands read. */
export interface ProtectPlan {
  readonly request: { readonly service: string };
  readonly service: {
    readonly name: string;
    readonly resource: string;
    readonly units: readonly string[];
    readonly directories: readonly { readonly path: string; readonly role: string }[];
    readonly details?: { readonly data?: unknown };
  };
}

/** One service, with the state of the cluster when its name was looked up. */
export interface FoundService extends Catalog {
  readonly service: NamedService;
}

export async function readCatalog(cli: Cli): Promise<Catalog> {
  const status = await cli.client.get<StatusDocument>("/v1/status");
  const guests = status.resources.filter(({ id }) => isGuest(id));
  const files = [PROTECTED_FILE, ...guests.length > 0 ? await listServerPlans(cli) : []];
  const plans: ProtectPlan[] = [];
  for (const path of files) plans.push(...parsePlans(await readText(cli, path) ?? ""));

  const aliases = new Map<string, string[]>();
  const add = (id: string, words: readonly string[]) =>
    aliases.set(id, [...aliases.get(id) ?? [], ...words]);
  for (const { request, service } of plans) add(service.resource, [service.name, request.service]);
  for (const guest of guests) add(guest.id, await readGuestName(cli, guest, status));
  return { status, plans, services: listNamedServices(status, aliases) };
}

/** Returns the service that `word` means. Throws unless there is exactly one. */
export async function findService(cli: Cli, word: string): Promise<FoundService> {
  const catalog = await readCatalog(cli);
  try {
    return { ...catalog, service: selectService(catalog.services, word) };
  } catch (error) {
    if (!(error instanceof ProblemError) || error.problem.code !== "ha.no-such-resource") {
      throw error;
    }
    throw explainCopy(catalog.status, word) ?? withRemedy(error, FIND_SERVICE);
  }
}

/** Returns the error for the name of a copy from `restore --as`; null for any other word. */
function explainCopy(
  { restored_copies: copies = [] }: StatusDocument,
  word: string,
): ProblemError | null {
  const hosts = copies.filter(({ name }) => name === word).map(({ node }) => node);
  if (hosts.length === 0) return null;

  const why = `${word} is no service, but a restored copy on ${hosts.join(" and ")}`;
  const remedy =
    `there, pentad shell ${word} enters it, and pentad restore ${word} --discard removes it`;
  return withRemedy(new ProblemError("ha.no-such-resource", why), remedy);
}

function parsePlans(text: string): readonly ProtectPlan[] {
  const { entries, isDamaged } = readProtectedRecord(text);
  return isDamaged ? [] : entries as readonly ProtectPlan[];
}

/** A whole server in Proxmox VE is a guest, and has its plan in a file of its own. */
async function listServerPlans(cli: Cli): Promise<string[]> {
  const text = await readText(cli, "priv") ?? "{}";
  const { entries = [] }: { entries?: readonly { readonly path: string }[] } = JSON.parse(text);
  return entries.map(({ path }) => path).filter((path) => findServerAt(path) !== null);
}

/** A guest's definition is in the directory of the node that owns it, also while it is stopped. */
async function readGuestName(
  cli: Cli,
  { id, node }: ResourceStatus,
  { nodes }: StatusDocument,
): Promise<string[]> {
  const folder = kindIn(id) === "vm" ? "qemu-server" : "lxc";
  const owners = new Set([node ?? [], nodes.map(({ name }) => name)].flat());
  for (const owner of owners) {
    const text = await readText(cli, `nodes/${owner}/${folder}/${dropKind(id)}.conf`);
    if (text === null) continue;

    // The sections that follow belong to snapshots.
    const [current = ""] = text.split(/^\[/m);
    return /^(?:host)?name:[ \t]*([\w.-]{1,255})\s*$/m.exec(current)?.slice(1) ?? [];
  }
  return [];
}

/** Returns null if the file is missing, or if this user or this source of data cannot read it. */
async function readText(cli: Cli, path: string): Promise<string | null> {
  try {
    return decodeText((await cli.client.send("GET", configAddress(path))).bytes);
  } catch (error) {
    const code = error instanceof ProblemError ? error.problem.code : "";
    if (
      /^(config\.not-found|api\.(unauthorized|read-only|socket-only|no-such-route)|node\.offline|join\.not-a-member)/
        .test(code)
    ) return null;
    throw error;
  }
}
