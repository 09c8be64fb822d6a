/**
 * The plans of the three recipes for a whole server: a copy, a new one, and one from a backup. They are
 * stored, and an older node may have written them, so a new field is optional. Pure.
 *
 * @module
 */
import type { ServerDefinition } from "../../../base/recovery/definition.ts";
import { type BackupParts, RESTORED_SERVER } from "../../../base/recovery/verbs.ts";
import type { StaticNetwork } from "../../../base/server/boot.ts";
import { CREATED_SERVER, type NewServerSettings } from "../../../base/server/create/verbs.ts";
import type { RootVolume } from "../../../base/server/guest.ts";
import type { SourceLogin, SourceNetwork, Workload } from "../../../base/server/source/verbs.ts";
import { isServer, type Plan, planType, type Service } from "../plan.ts";

export interface ServerDetails {
  readonly login: SourceLogin;
  /** The node whose host is the source; null if the source is another machine. */
  readonly sourceNode: string | null;
  /** See `SourceSurvey`. */
  readonly machineHash?: string | undefined;
  readonly fileSystems: readonly string[];
  readonly network: SourceNetwork;
  readonly workload: Workload;
  /** What the plan has named as lost, as sentences for `status`. 0.4.0 does not store this. */
  readonly differences?: readonly string[];
  /** The keys of the waived obstacles, with which `differences` begins. */
  readonly acceptedKeys?: readonly string[];
  /** During `unprotect`: the address of the resource, if that has been changed since `protect`. */
  readonly changedAddress?: string;
  /** Present if Proxmox VE runs the server. */
  readonly guest?: GuestDetails;
  /** During the last copy back: the version of the definitions with which the server has stopped. */
  readonly stoppedAt?: number | undefined;
}

/** The container that a server becomes on hosts of Proxmox VE. */
export interface GuestDetails extends RootVolume {
  /** The options of `net0` that connect it. */
  readonly bridge: string;
  readonly hostname: string;
  readonly memoryMib: number;
  readonly devices: readonly string[];
}

/** The manager finds `workload` and `network` where the plan of a copied server has them. */
export interface RestoredServerDetails extends Pick<ServerDefinition, "gateway"> {
  readonly backup: BackupParts & { readonly takenAt: number };
  /** The time zone in which the plan names that backup. */
  readonly zone: string;
  readonly workload: { readonly ports: readonly string[] };
  readonly network: { readonly addresses: readonly string[] };
  /** What a DHCP server gave the original, and what its trials need instead. */
  readonly leasedNetwork?: StaticNetwork | undefined;
}

/** As in any plan, `source` is the node that runs the service. The copied machine is in the details. */
export type ServerPlan = Plan<ServerDetails>;

/** The plan of a copy that Proxmox VE runs. */
export interface GuestServerPlan extends ServerPlan {
  readonly service: Service<ServerDetails & { readonly guest: GuestDetails }> & {
    readonly resource: `ct:${number}`;
  };
}

/** The details are what it has got on its first day. Its administrator may have changed them since. */
export type NewServerPlan = Plan<NewServerSettings>;
export type RestoredServerPlan = Plan<RestoredServerDetails>;

export const SERVER_PLAN = planType<ServerDetails>("server");
export const NEW_SERVER_PLAN = planType<NewServerSettings>(CREATED_SERVER);
export const RESTORED_SERVER_PLAN = planType<RestoredServerDetails>(RESTORED_SERVER);

/** Returns true for a server that `--create` or a restore has made, which has no source. */
export function isCreatedServer(plan: Plan): boolean {
  return NEW_SERVER_PLAN.matches(plan) || RESTORED_SERVER_PLAN.matches(plan);
}

/** Returns true for a server that is the copy of a machine, or for a change that names one as a server. */
export function isCopiedServer(plan: Plan): plan is ServerPlan {
  return isServer(plan.request) && SERVER_PLAN.matches(plan);
}

/** Returns true for a server that is a container of Proxmox VE, whose storage provides its disk. */
export function isGuestServer(plan: Plan): plan is GuestServerPlan {
  return SERVER_PLAN.findDetails(plan).guest !== undefined;
}
