/** What follows from the plan of a new server. Pure. @module */
import { deriveMac, type ServerBoot } from "../../../../base/server/boot.ts";
import {
  NEW_INTERFACE,
  type NewServerRequest,
  type NewServerSettings,
} from "../../../../base/server/create/verbs.ts";
import { type Member, rootOf } from "../../group/members.ts";
import type { Plan } from "../../plan.ts";
import { planConfinement } from "../plan.ts";
import type { NewServerPlan } from "../plan_types.ts";

/** Returns what the data worker is told about the server. */
export function planRequest({ service, address }: NewServerPlan): NewServerRequest {
  return { name: service.name, address: address ?? "", release: service.details.release };
}

/** Returns the resource that runs the server. It has its own MAC, which outlasts a change of address. */
export function planResource(plan: Plan): Member {
  const { name, mac, innerInterface } = planBoot(plan);
  const properties = { address: plan.address ?? "", mac, inner_interface: innerInterface };
  return { id: `server:${name}`, properties: { ...properties, ...planConfinement(plan) } };
}

/** Nobody answers at the new address, so the hosts try a second MAC on the router. */
export function planHostCheck(plan: Plan<Pick<NewServerSettings, "gateway">>): ServerBoot {
  const { gateway } = plan.service.details;
  const isInSubnet = gateway !== null && !gateway.startsWith("fe80:");
  return isInSubnet ? { ...planBoot(plan), address: gateway } : planBoot(plan);
}

/** Returns how a host boots the server. */
export function planBoot(plan: Plan): ServerBoot {
  const { name } = plan.service;
  const [address = ""] = plan.address?.split("/") ?? [];
  const mac = deriveMac(name, address);
  return { name, root: rootOf(plan), address, mac, innerInterface: NEW_INTERFACE };
}
