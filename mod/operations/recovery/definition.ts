/** Collects from the cluster's files what a new pair must know about a service. Pure. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import {
  DEFINITION_FORMAT,
  NAMES_MAX,
  PLAIN_WORD,
  type ProgramDefinition,
  type ServerDefinition,
  type ServiceDefinition,
} from "../../base/recovery/definition.ts";
import type { StaticNetwork } from "../../base/server/boot.ts";
import { NO_TRAITS } from "../../base/server/source/traits.ts";
import { readServerExpectations } from "../../ha/agents/server/expectations.ts";
import { readServer } from "../../ha/agents/server/server.ts";
import { CHECKS_FILE, parseSections, propertiesOf, readChecks } from "../../ha/mod.ts";
import { readBackupConfig } from "../backups/stored.ts";
import type { Draft } from "../draft.ts";
import { resourceIn } from "../files/definitions.ts";
import { listServiceEntries } from "../protect/cluster_file.ts";
import { partsOfService } from "../protect/group/members.ts";
import { readRequirements } from "../protect/outline.ts";
import { isServer, type Plan } from "../protect/plan.ts";
import { keepsLease, planTrialBoot } from "../protect/server/plan.ts";
import {
  isCopiedServer,
  NEW_SERVER_PLAN,
  RESTORED_SERVER_PLAN,
  SERVER_PLAN,
} from "../protect/server/plan_types.ts";
import { pickSettings } from "../snapshots/settings.ts";

/** Returns the definition for a backup. The host that makes the backup adds what it sees itself. */
export function describeForBackup(plan: Plan, files: Draft): ServiceDefinition {
  const { name, resource } = plan.service;
  const kind = isServer(plan.request)
    ? { server: describeServer(plan, files) }
    : { program: describeProgram(plan, files) };
  return {
    version: DEFINITION_FORMAT,
    name,
    disk: { size: plan.disk?.size ?? 0, bytes: 0, files: 0 },
    ...kind,
    checks: listChecks(plan, files),
    waived: readRequirements(files, resource).waived.slice(0, NAMES_MAX),
    backups: readBackupConfig(files, name)?.settings,
    snapshots: pickSettings(plan.request),
  };
}

function describeServer(plan: Plan, files: Draft): ServerDefinition {
  const { service, request } = plan;
  const properties = Object.fromEntries(resourceIn({ files }, `server:${service.name}`) ?? []);
  const { ports = [], addresses = [] } = readServerExpectations(service, request) ?? {};
  const { network } = SERVER_PLAN.findDetails(plan);
  const gateway = NEW_SERVER_PLAN.findDetails(plan).gateway ??
    RESTORED_SERVER_PLAN.findDetails(plan).gateway;
  const gateways: readonly string[] = [properties.gateway ?? gateway ?? [], network?.gateways ?? []]
    .flat();
  const isOfSameFamily = (each: string) => each.includes(":") === properties.address?.includes(":");

  return {
    properties,
    addresses: [...addresses],
    gateway: gateways.find(isOfSameFamily) ?? null,
    workload: { units: [], ports: [...ports] },
    traits: { ...NO_TRAITS, mounts: [], devices: [] },
    trial: planTrial(plan, properties),
  };
}

function planTrial(plan: Plan, properties: Record<string, string>): ServerDefinition["trial"] {
  const server = readServer(plan.service.name, new Map(Object.entries(properties)));
  if (typeof server === "string") {
    throw new ProblemError("ha.bad-file", `server:${plan.service.name} is invalid: ${server}`);
  }

  const { address, mac, innerInterface } = server;
  const staticNetwork = server.staticNetwork ?? findLeasedNetwork(plan);
  const trial = { address, mac, innerInterface };
  return staticNetwork === undefined ? trial : { ...trial, staticNetwork };
}

/** Returns what a DHCP server gives the server; undefined if it asks none. */
function findLeasedNetwork(plan: Plan): StaticNetwork | undefined {
  if (!isCopiedServer(plan)) return RESTORED_SERVER_PLAN.findDetails(plan).leasedNetwork;
  return keepsLease(plan) ? planTrialBoot(plan).staticNetwork : undefined;
}

function describeProgram({ service, request }: Plan, files: Draft): ProgramDefinition {
  const { service: _, ...entry } = listServiceEntries(files).get(service.name) ?? {};
  const options = Object.entries(entry).map(([key, value]) => [key, [value].flat().map(String)]);
  const accounts = readRequirements(files, service.resource).requirements.flatMap((need) => {
    if (need.kind !== "account" || !/^\d+$/.test(need.id) || !PLAIN_WORD.test(need.name)) return [];
    const type = need.type === "group" ? "group" as const : "user" as const;
    return [{ type, name: need.name, id: Number(need.id) }];
  });

  return {
    service: request.service,
    options: Object.fromEntries(options),
    directories: service.directories.map(({ path }) => path),
    packages: service.packages.filter((each) => PLAIN_WORD.test(each)).slice(0, NAMES_MAX),
    accounts: accounts.slice(0, NAMES_MAX),
  };
}

/** Returns the health checks on which the service depends. Each names only this service. */
function listChecks({ service }: Plan, files: Draft): ServiceDefinition["checks"] {
  const text = files.text(CHECKS_FILE);
  const { values } = readChecks(text);
  const members = partsOfService({ files }, service.resource);

  return parseSections(text).sections.flatMap((section) => {
    const check = values.get(section.id);
    const resources = check?.resources.filter((id) => members.includes(id)) ?? [];
    const groups = check?.groups.filter((name) => name === service.name) ?? [];
    if (resources.length + groups.length === 0) return [];

    const properties = Object.fromEntries(propertiesOf(section));
    const subjects = { resources: resources.join(), groups: groups.join() };
    return [{ id: section.id, kind: section.type, properties: { ...properties, ...subjects } }];
  });
}
