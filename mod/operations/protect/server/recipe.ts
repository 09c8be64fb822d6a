/** The recipe for a whole machine, which becomes a system container. Pure. @module */
import { cannotHandOver } from "../handover/handover.ts";
import { isServer } from "../plan.ts";
import { recipe } from "../recipe.ts";
import { askDataWorker } from "../task.ts";
import { inspectSource } from "./inspection.ts";
import { planBoot } from "./plan.ts";
import { describeProtect, describeUnprotect } from "./plan_text.ts";
import { isGuestServer, SERVER_PLAN } from "./plan_types.ts";
import { listProtectTasks } from "./protect.ts";
import { checkGuestHost } from "./proxmox/planning.ts";
import { listUnprotectTasks } from "./unprotect.ts";
import { warnOfUnknownWaivers } from "./waivers.ts";

/** Refuses `service unmanage` and `service manage` for any server. */
export const NO_HANDOVER = {
  locate: refuseHandover,
  describeKept: refuseHandover,
  unmanage: refuseHandover,
  inspect: refuseHandover,
  manage: refuseHandover,
};

export const SERVER_RECIPE = recipe(SERVER_PLAN, {
  recognizes: (service) => isServer({ service }),
  inspect: inspectSource,
  *inspectHost(plan) {
    const lacks = yield* askDataWorker("check-server-host", planBoot(plan));
    return isGuestServer(plan) ? [...lacks, ...yield* checkGuestHost(plan)] : lacks;
  },
  describeAll: (plan, direction) =>
    direction === "protect"
      ? [...describeProtect(plan), ...warnOfUnknownWaivers(plan.request.waive)]
      : describeUnprotect(plan),
  protect: listProtectTasks,
  unprotect: listUnprotectTasks,
  handover: NO_HANDOVER,
});

function refuseHandover(): never {
  throw cannotHandOver("pentad does not manage the units in a server; log in, and work as usual");
}
