/** A server without a source has no plain form, so `unprotect` can only end it. That needs `--remove`. Pure. @module */
import { ProblemError } from "../../../../base/problem/problem.ts";
import { usage } from "../../../disks/stored.ts";
import { rootOf } from "../../group/members.ts";
import type { Plan } from "../../plan.ts";
import { isCreatedServer, RESTORED_SERVER_PLAN } from "../plan_types.ts";

/** Throws unless `--remove` is given for such a server, and for nothing else. A guest has no plan. */
export function mustAgreeToRemoval(plan: Plan | null, isRemoval: boolean): void {
  if (plan === null || !isCreatedServer(plan)) {
    if (isRemoval) {
      throw usage(
        "--remove is only for a server that was made with --create, or restored from a backup",
      );
    }
    return;
  }
  if (isRemoval) return;

  const { name } = plan.service;
  const origin = RESTORED_SERVER_PLAN.matches(plan)
    ? "restored from a backup"
    : "made with --create";
  throw new ProblemError(
    "ha.cannot-unprotect",
    `${name} was ${origin}, so there is no machine to which it could return\n` +
      `while it runs, its files are in ${rootOf(plan)}/rootfs on its host; save what you need\n` +
      `to shut it down for good, run pentad unprotect ${name} --remove; both hosts keep its disk`,
  );
}
