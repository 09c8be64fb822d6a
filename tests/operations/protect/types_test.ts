/**
 * The types of plans and tasks. The type check fails if `accept` gets a value that its type refuses, or
 * `refuse` one that its type accepts. The two values of a pair differ only in one mistake.
 */
import assert from "node:assert/strict";
import type { Plan, ProtectRequest } from "../../../mod/operations/protect/plan.ts";
import type { CreationTask } from "../../../mod/operations/protect/server/create/tasks.ts";
import { locateFiles, nameSource } from "../../../mod/operations/protect/server/plan.ts";
import {
  isCopiedServer,
  isGuestServer,
  SERVER_PLAN,
  type ServerDetails,
  type ServerPlan,
} from "../../../mod/operations/protect/server/plan_types.ts";
import type { ProtectTask } from "../../../mod/operations/protect/server/protect.ts";
import type { enterHa } from "../../../mod/operations/protect/server/proxmox/tasks.ts";
import { callSource } from "../../../mod/operations/protect/server/source_tasks.ts";
import type { UnprotectTask } from "../../../mod/operations/protect/server/unprotect.ts";
import { DONE } from "../../../mod/operations/protect/task.ts";
import type { Replacement, RestoreTask } from "../../../mod/operations/restore/tasks.ts";

type TaskInput = Parameters<typeof callSource>[2];

declare function accept<Type>(): (value: Type) => void;
declare function refuse<Type>(): <const Value>(
  value: Value,
  ...unexpected: Value extends Type ? [theTypeAcceptsIt: never] : []
) => void;

function _checkTaskNames(plan: ServerPlan): void {
  const run = () => DONE;
  accept<ProtectTask>()({ name: "starting the server", run });
  refuse<ProtectTask>()({ name: "starting the sevrer", run });

  accept<ProtectTask>()({ name: "creating the disk", run });
  refuse<ProtectTask>()({ name: "creating the dsik", run });

  accept<UnprotectTask>()({ name: "stopping the server", run });
  refuse<CreationTask>()({ name: "stopping the server", run });

  const call = { verb: "park-source", request: locateFiles(plan) } as const;
  const parking = callSource(plan, `parking ${nameSource(plan)}`, call);
  const misspelled = callSource(plan, `praking ${nameSource(plan)}`, call);
  accept<ProtectTask>()(parking);
  refuse<ProtectTask>()(misspelled);
}

function _checkFields(plan: ServerPlan): void {
  const { login, ...others } = plan.service.details;
  accept<ServerDetails>()({ ...others, login });
  refuse<ServerDetails>()({ ...others });

  const files = locateFiles(plan);
  accept<TaskInput>()({ verb: "copy-from-source", request: { ...files, pass: "last" } });
  refuse<TaskInput>()({ verb: "copy-from-source", request: { ...files } });

  const name = "returning to the snapshot";
  accept<RestoreTask<Replacement>>()({ name, run: () => ({ ...DONE, output: { replaced: 7 } }) });
  refuse<RestoreTask<Replacement>>()({ name, run: () => ({ ...DONE, output: {} }) });

  accept<keyof ProtectRequest>()("keep_mac");
  refuse<keyof ProtectRequest>()("keepMac");
}

function _checkStoredPlans(stored: Plan, plan: ServerPlan): void {
  if (SERVER_PLAN.matches(stored)) accept<ServerPlan>()(stored);
  refuse<ServerPlan>()(stored);

  if (isGuestServer(plan)) accept<Parameters<typeof enterHa>[0]>()(plan);
  refuse<Parameters<typeof enterHa>[0]>()(plan);

  const details = SERVER_PLAN.findDetails(stored);
  accept<keyof typeof details>()("login");
  refuse<keyof typeof details>()("release");
}

function buildPlan(recipe: string, details: unknown): Plan {
  const lists = { units: [], packages: [], users: [], directories: [] };
  return {
    recipe,
    request: { service: "server:office", data: [], config: [] },
    service: { name: "office", resource: "ct:100", ...lists, details },
    address: null,
    source: "nodeA",
    standby: "nodeB",
    hosts: {},
    disk: null,
  };
}

Deno.test("a stored plan has the type of its own recipe, with the fields of a later version", () => {
  const details = { guest: { vmid: 100 }, later: true };
  const [copied, created] = [buildPlan("server", details), buildPlan("created-server", details)];

  assert.deepEqual([copied, created].map(isCopiedServer), [true, false]);
  assert.deepEqual([copied, created].map(isGuestServer), [true, false]);
  assert.deepEqual([copied, created].map(SERVER_PLAN.findDetails), [details, {}]);
});

Deno.test("a plan that has lost its details can still be asked for one", () => {
  assert.equal(SERVER_PLAN.findDetails(buildPlan("server", null)).guest, undefined);
});
