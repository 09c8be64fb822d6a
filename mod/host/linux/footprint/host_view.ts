/** Looks up what this host has of some requirements. @module */
import { encodeText, toHex } from "../../../base/codec/bytes.ts";
import { hmac } from "../../../base/codec/seal.ts";
import { describeNeeds, type HostView, UNHASHED } from "../../../base/requirements/compare.ts";
import type { Usage } from "../../../base/requirements/inspector_calls.ts";
import {
  isGenerated,
  isHarmless,
  isPackagePath,
  isWithin,
} from "../../../base/requirements/places.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { listed, type Shown } from "../../../base/requirements/unit_properties.ts";
import { mountAt, readMounts } from "../fuse/mountinfo.ts";
import { hasLocale } from "./values/locale.ts";
import { indexAccounts, readTable } from "./accounts.ts";
import { packRequirements, unpackRequirements } from "./values/bundles.ts";
import { listSettingsFiles } from "./configuration.ts";
import { hashPath } from "./values/digests.ts";
import { readDistribution } from "./distribution.ts";
import { attempt, readLink, statFile } from "./files.ts";
import { needHostNames, readFirewall, readSetting } from "./values/host_settings.ts";
import { readOffers } from "./values/offers.ts";
import { markFetchable } from "./fetch.ts";
import type { Packages } from "./packages.ts";
import { isPortTaken, listListeners } from "./sockets.ts";
import { nameUnit } from "./units.ts";

export interface Tools {
  readonly packages: Packages;
  /** All nodes know it, but no reader of the record, who could otherwise guess a file's password. */
  readonly key: Uint8Array;
}

/** Asks for the content of the administrator's own files, and for the host names in them. */
export function listUsageNeeds({ needs, commands = "", shared, mayDiffer }: Usage): Requirement[] {
  if (mayDiffer) return [...needs];
  const travels = (path: string) => shared !== undefined && isWithin(path, shared);
  const all = needs.flatMap((need): Requirement[] => {
    if (need.kind !== "file") return [need];
    const real = attempt(() => Deno.realPathSync(need.path)) ?? need.path;
    if (travels(real)) return [];

    // A link travels too, but not what it leads to.
    const target = travels(need.path) ? readLink(need.path) : "";
    const path = target.startsWith("/") ? target : need.path;
    const isOwn = !isPackagePath(real) && !isGenerated(real) && !isHarmless(real);
    return [{ ...need, path, ...isOwn && statFile(real)?.isFile && { digest: "" } }];
  });

  const files = all.flatMap((need) => need.kind === "file" && "digest" in need ? need.path : []);
  const settings = shared === undefined ? [] : listSettingsFiles(shared);
  return [...all, ...needHostNames(commands, [...files, ...settings])];
}

/** Turns needs into the requirements that are recorded, with this host's values. */
export async function describeHere(
  given: readonly Requirement[],
  units: readonly Shown[],
  tools: Tools,
): Promise<readonly Requirement[]> {
  const needs = unpackRequirements(given);
  const described = describeNeeds(needs, await viewHost(needs, units, tools));
  return packRequirements(await Array.fromAsync(described, markFetchable));
}

/** `units` are those that the requirements name. */
export async function viewHost(
  needs: readonly Requirement[],
  units: readonly Shown[],
  { packages, key }: Tools,
): Promise<HostView> {
  const has = (kind: Requirement["kind"]) => needs.some((need) => need.kind === kind);
  const installed = has("package") ? await packages.listInstalled() : null;
  const passwords = new Map(has("password") ? readTable("shadow").map(([a, b]) => [a, b]) : []);
  const locales = new Map<string, boolean>();
  for (const { name } of needs.filter((need) => need.kind === "locale")) {
    locales.set(name, locales.get(name) ?? await hasLocale(name));
  }
  const firewall = needs.some((need) => need.kind === "setting" && need.type === "firewall")
    ? await readFirewall()
    : { chains: [], addresses: new Set<string>() };

  // Otherwise the service itself has its ports.
  const isDown = units.every((unit) => /^(inactive|failed)$/.test(unit("ActiveState").join()));
  const listeners = has("port") && isDown ? await listListeners() : [];
  const mounts = readMounts();
  return {
    distribution: await readDistribution(),
    exists: (path) => statFile(path) !== null,
    addresses: firewall.addresses,
    hasLocale: (name) => locales.get(name) ?? false,
    readSetting: (need) => readSetting(need, firewall),
    digestFile: (path, like) => conceal(hashPath(path), key, like),
    digestPassword(user, like) {
      const hash = passwords.get(user);
      return conceal(hash?.startsWith("$") ? hash : null, key, like);
    },
    isOffered: await readOffers(
      needs.flatMap((need) =>
        need.kind === "package" && !installed?.has(need.name) ? need.name : []
      ),
    ),
    findVersion: (name) => installed?.get(name)?.version ?? null,
    findAccount: await indexAccounts(needs.filter((need) => need.kind === "account")),
    listDropIns(name) {
      const unit = units.find((each) => nameUnit(each) === name);
      if (!unit?.("LoadState").includes("loaded")) return null;
      return listed(unit, "DropInPaths").filter((path) => !isWithin(path, "/run"));
    },
    readLink: (path) => readLink(path) || null,
    findMountSource: (path) => mountAt(mounts, path)?.source ?? null,
    isPortTaken: (name) => isPortTaken(listeners, name),
  };
}

/**
 * A digest begins with a tag of its key. While the cluster's key is renewed, digests cannot be
 * compared, and count as equal. One without a tag is for an operation with version 0.2.0.
 */
function conceal(hash: string | null, key: Uint8Array, like: string): string | null {
  if (hash === null || hash === UNHASHED || /^[0-9a-f]{64}$/.test(like)) return hash;
  const tag = `${toHex(hmac(key, encodeText("tag"))).slice(0, 8)}:`;
  if (like !== "" && !like.startsWith(tag)) return like;
  return tag + toHex(hmac(key, encodeText(hash))).slice(0, 24);
}
