/** `recover`: a server returns from a backup, on a pair that does not have it. Pure. @module */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import { describeBackup } from "../../base/recovery/choice.ts";
import type { ServerDefinition } from "../../base/recovery/definition.ts";
import { type FoundBackup, RESTORED_SERVER } from "../../base/recovery/verbs.ts";
import { groupId } from "../../ha/mod.ts";
import { placeText } from "../disks/definition.ts";
import { checkName, nodeName } from "../disks/stored.ts";
import { linkText } from "../links/choice.ts";
import { type Cluster, type InputOf, operation } from "../operation.ts";
import { GIB, TABLE_BYTES_PER_FILE, USABLE } from "../protect/directories.ts";
import { checkAddress, firstLook } from "../protect/first_look.ts";
import { listLivePlans } from "../protect/outline.ts";
import { PROTECT_LOCK, type ProtectRequest, type Service } from "../protect/plan.ts";
import { outcomeSchema } from "../protect/plan_text.ts";
import { beginInspection, PROTECT_STEPS } from "../protect/protect.ts";
import { mustAllKnow } from "../protect/server/create/recipe.ts";
import type { RestoredServerDetails } from "../protect/server/plan_types.ts";
import { buildBackupShape, openBackup, PENDING_ACCESS_FILE } from "./pending_access.ts";
import { explainProgramSteps } from "./program_steps.ts";
import { mustBeSilent } from "./recipe.ts";
import { planRestoration, type Restoration } from "./restoration.ts";

type Input = InputOf<ReturnType<typeof buildInputShape>>;

export const RECOVER = operation({
  name: "recover",
  method: "POST",
  path: "/v1/services/{name}/recover",
  summary: "Restores a whole server that this pair does not have from a backup, and protects it",
  input: buildInputShape,
  result: outcomeSchema,
  problems: [
    "cli.usage",
    "backup.wrong-password",
    "backup.unreachable",
    "backup.denied",
    "backup.no-such-backup",
    "backup.bad-backup",
    "backup.damaged",
    "backup.cannot-restore",
    "backup.original-may-run",
    "backup.untrusted-definition",
    "ha.cannot-protect",
    "ha.hosts-unready",
    "ha.task-failed",
    "ha.exists",
    "storage.disk-exists",
  ],
  timeoutS: 600,
  hasSecrets: true,
  subject: ({ name }) => name,
  locks: () => [PROTECT_LOCK],
  *begin(input, cluster) {
    const { plan_only: isPlanOnly = false, plan_id: agreed = null } = input;
    mustBeRecoverable(input.name, cluster);
    const found = yield* planRecovery(input, yield* openBackup(input, cluster), cluster);
    return yield* beginInspection(found, { isPlanOnly, agreed }, cluster);
  },
  steps: {
    next: PROTECT_STEPS.next,
    *undo(state, cluster) {
      const step = yield* PROTECT_STEPS.undo(state, cluster);
      if ("isUndone" in step) cluster.files.remove(PENDING_ACCESS_FILE);
      return step;
    },
  },
});

function buildInputShape() {
  return {
    ...buildBackupShape(),
    original_is_gone: z.boolean().optional().meta({
      description: "Your word that the original server will never run again",
    }),
    trust_definition: z.boolean().optional().meta({
      description: "Without plan_id: accept the backup's commands and privileges unseen",
    }),
    size: z.string().max(64).optional().meta({ description: "Default: that of the former disk" }),
    place: placeText().optional(),
    link: linkText().optional(),
    standby: nodeName().optional(),
    waive: z.array(z.string().min(1).max(400)).max(64).optional(),
    plan_id: z.string().max(64).optional().meta({
      description: "Refuse unless the plan is still the one with this ID",
    }),
  };
}

function mustBeRecoverable(name: string, { files, status }: Cluster): void {
  checkName(name);
  mustAllKnow(status, "a restore");
  if (listLivePlans(files).some(({ service }) => service.name === name)) {
    throw new ProblemError("ha.exists", `this pair has ${name} already`);
  }
  if (status.serves_proxmox) {
    const why = "Proxmox VE makes containers itself; restore the server on a pair of plain hosts";
    throw new ProblemError("backup.cannot-restore", why);
  }
}

/** Throws unless the address is silent, and the user has said all that only the user can. */
function* planRecovery(input: Input, found: FoundBackup, cluster: Cluster) {
  const { name, size, place, link, standby, waive = [] } = input;
  const { definition, definition: { server, program } } = found;
  if (server === undefined) throw explainProgramSteps(name, program);

  const restoration = planRestoration(name, { ...definition, server }, cluster);
  const { address = "", privileges } = restoration.properties;
  checkAddress(address);
  yield* mustBeSilent(name, cluster.status.node?.name ?? "", address);
  if (!input.plan_only) mustHaveConsent(input, restoration);

  const request: ProtectRequest = {
    ...definition.snapshots,
    service: `server:${name}`,
    create: true,
    address,
    privileged: privileges === undefined ? undefined : true,
    waive: [...new Set([...restoration.waived, ...waive])],
    data: [],
    config: [],
    size,
    place,
    link,
    standby,
  };
  const given = { recipe: RESTORED_SERVER, service: describeService(input, found, server) };
  const { plan, needs } = yield* firstLook(request, listLivePlans(cluster.files), cluster, given);
  return { plan: { ...plan, restoration }, needs };
}

function mustHaveConsent(input: Input, { powers }: Restoration): void {
  if (!input.original_is_gone) {
    const why = `nothing answers at the address of ${input.name}, but it may only be cut off or ` +
      "switched off; if it is gone for good, add --original-is-gone";
    throw new ProblemError("backup.original-may-run", why);
  }
  // The ID of a plan covers the backup, and shows that somebody has been told.
  if (powers.length === 0 || input.plan_id !== undefined || input.trust_definition) return;
  throw new ProblemError("backup.untrusted-definition", powers.join("\n"));
}

function describeService(
  { name, time_zone: zone }: Input,
  { backup: { id, definitionId, takenAt }, definition: { disk }, namesakes }: FoundBackup,
  { gateway, workload: { ports }, addresses, properties, trial }: ServerDefinition,
): Service<RestoredServerDetails> {
  // A disk that was nearly full comes back larger, because a new one must have room to spare.
  const needed = (disk.bytes + disk.files * TABLE_BYTES_PER_FILE) / USABLE;
  const others = namesakes.map((each) => describeBackup(each, zone));
  return {
    name,
    resource: groupId(name),
    units: [],
    packages: [],
    users: [],
    directories: [],
    ports: ports.filter((port) => port.startsWith("tcp/")).map((port) => port.replace("/", "/*:")),
    extraBytes: Math.max(1, disk.bytes),
    extraFiles: disk.files,
    defaultSize: needed < disk.size ? disk.size : Math.ceil(needed / GIB) * GIB,
    notes: others.map((each) => `another pair has had a service ${name} too; its last is ${each}`),
    details: {
      backup: { id, definitionId, takenAt },
      zone,
      gateway,
      workload: { ports },
      network: { addresses },
      leasedNetwork: properties.addressing === "static" ? undefined : trial.staticNetwork,
    },
  };
}
