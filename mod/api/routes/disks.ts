/** Reads replicated disks and scheduled copies; their operations are in `operations/disks/`. @module */
import * as z from "zod";
import { isDiskName, withShownCopies } from "../../base/cluster/replicated_disk.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { definitionIn, definitionShape } from "../../operations/disks/definition.ts";
import {
  deviceOf,
  diskIn,
  diskNames,
  isScheduled,
  partsOf,
  readDisk,
  statusOfDisk,
} from "../../operations/disks/stored.ts";
import { SCHEDULED_KIND } from "../../operations/scheduled/kind.ts";
import { copyIn, readCopy } from "../../operations/scheduled/stored.ts";
import { groundOf } from "../operations/attempt.ts";
import { json, type Route, route } from "../route.ts";
import type { Ground } from "../../operations/operation.ts";
import { resolveDiskName } from "../volumes/disk_names.ts";

const DISK = z.lazy(() =>
  z.strictObject({
    name: z.string(),
    kind: z.enum(["replicated", "scheduled"]),
    resource: z.string().nullable().meta({ description: "Start, stop and move the disk as this" }),
    definition: z.strictObject(definitionShape()).meta({
      description: "What POST /v1/disks takes",
    }),
    device: z.string().nullable().meta({ description: "Null for a scheduled copy" }),
    size_bytes: z.int().nullable().meta({ description: "Null if this node does not know it" }),
    writer: z.string().nullable().meta({
      description: "Null if there is none, or if this node has no copy of a replicated disk",
    }),
    current: z.array(z.string()).meta({ description: "The nodes that have all the data" }),
    set_aside: z.array(z.string()).meta({
      description: "The nodes whose copies are neither used nor overwritten",
    }),
    copies: z.array(z.strictObject({
      node: z.string(),
      place: z.string(),
      as_of: z.string().nullable().meta({
        description: "The time of an old copy's data; null if the copy is current or unusable",
      }),
      fault: z.string().nullable(),
    })),
    work: z.strictObject({
      doing: z.enum(["copying", "comparing"]),
      percent: z.number(),
      left_ms: z.number().nullable(),
      left_bytes: z.int().optional(),
      bytes_per_second: z.int().optional(),
      waiting: z.boolean().optional(),
    }).nullable().meta({ description: "Known only to the nodes with a copy" }),
    comparison: z.strictObject({
      asked_at: z.string(),
      ended_at: z.string().nullable(),
      differed_bytes: z.int(),
    }).nullable().meta({ description: "The latest comparison of both copies" }),
  }).meta({ id: "Disk" })
);

export type DiskDocument = z.infer<typeof DISK>;
type DiskState = Omit<DiskDocument, "name" | "resource" | "definition">;

export const diskRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/disks",
    summary: "Lists the replicated disks and the scheduled copies",
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.disk-list/1"),
          disks: z.array(DISK),
          unreadable: z.array(z.string()).meta({ description: "Those with a damaged record" }),
        })
      ),
    },
    problems: ["join.not-a-member", "ha.bad-file"],
    async handle({ node }) {
      const ground = await groundOf(node);
      const names = diskNames(ground.files);
      const disks = names.filter((name) => isReadable(ground, name))
        .map((name) => shown(ground, name));
      const unreadable = names.filter((name) => !isReadable(ground, name));
      return json({ schema: "pentad.disk-list/1", disks, unreadable });
    },
  }),
  route({
    method: "GET",
    path: "/v1/disks/{name}",
    summary: "Returns one replicated disk or scheduled copy",
    answer: { status: 200, content: DISK },
    problems: ["storage.no-disk", "join.not-a-member", "ha.bad-file"],
    async handle({ node, parameters }) {
      const name = await resolveDiskName(node, parameters.name ?? "");
      if (isDiskName(name)) return json(shown(await groundOf(node), name));
      throw new ProblemError("storage.no-disk", `"${name}" is not a valid disk name`);
    },
  }),
];

function isReadable({ files }: Ground, name: string): boolean {
  return (isScheduled(files, name) ? readCopy : readDisk)(files, name) !== null;
}

function shown(ground: Ground, name: string): DiskDocument {
  const definition = definitionIn(ground, name);
  const resource = definition.resource === false ? null : partsOf(name).resource;
  const state = (isScheduled(ground.files, name) ? scheduledState : replicatedState)(ground, name);
  return { name, resource, definition, ...state };
}

function replicatedState(ground: Ground, name: string): DiskState {
  const disk = diskIn(ground.files, name);
  const status = statusOfDisk(ground, name);
  const { current, comparison } = withShownCopies(disk, status);
  const isOld = (node: string) =>
    !disk.isNew && current.length > 0 && !current.includes(node) &&
    !Object.hasOwn(disk.flaws, node) && !disk.rejected.includes(node);
  return {
    kind: "replicated",
    device: deviceOf(disk),
    size_bytes: status?.size_bytes ?? disk.size,
    writer: status?.writer ?? null,
    current: [...current],
    set_aside: [...disk.rejected],
    copies: disk.nodes.map((node) => ({
      node,
      place: disk.devices[node] ?? "",
      as_of: isOld(node) ? timeText(disk.at) : null,
      fault: disk.faults[node] ?? null,
    })),
    work: status?.work ?? null,
    comparison: comparison && {
      asked_at: timeText(comparison.asked),
      ended_at: comparison.ended === null ? null : timeText(comparison.ended),
      differed_bytes: comparison.differed,
    },
  };
}

function scheduledState({ files, status }: Ground, name: string): DiskState {
  const copy = copyIn(files, name);
  const current = SCHEDULED_KIND.current(copy);
  const running = status.resources.find(({ id, state }) =>
    id === partsOf(name).resource && state === "started"
  );
  return {
    kind: "scheduled",
    device: null,
    size_bytes: null,
    writer: running?.node ?? null,
    current: [...current],
    set_aside: [],
    copies: Object.entries(copy.snapshots).map(([node, held]) => ({
      node,
      place: copy.path,
      as_of: held === null || current.includes(node) ? null : timeText(held.at),
      fault: copy.faults[node] ?? null,
    })),
    work: null,
    comparison: null,
  };
}

function timeText(ms: number): string {
  return new Date(ms).toISOString();
}
