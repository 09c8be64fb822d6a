/** The replicated data of a cluster, whatever replicates it, in one form. @module */
import type { StatusDocument } from "../../../node/view.ts";
import { durationText } from "../ui/format.ts";
import type { Shown } from "../ui/states.ts";

export interface Copies {
  /** The resource that the data belongs to. */
  readonly id: string;
  readonly kind: string;
  readonly summary: Shown;
  readonly hosts: readonly (Shown & { readonly node: string })[];
}

export function copiesOf(status: StatusDocument): Copies[] {
  const { disks = [], databases = [], scheduled_copies: scheduled = [], replicas = [] } = status;
  // The ages use the node's clock, because the browser's may differ.
  const ageOf = (at: string) => durationText((Date.parse(status.at) - Date.parse(at)) / 1000);
  const aged = (node: string, at: string | null, fault: string | null) => {
    if (fault !== null || at === null) {
      return { node, tone: "warn" as const, text: fault ?? "no copy yet" };
    }
    return { node, tone: "good" as const, text: `${ageOf(at)} old` };
  };
  return [
    ...disks.map((disk) => {
      const work = disk.work && `${disk.work.doing}, ${Math.floor(disk.work.percent)} %`;
      return mirrored({ id: `disk:${disk.name}`, kind: "Mirrored disk", work }, disk);
    }),
    ...databases.map((each) =>
      mirrored({ id: `ocf:${each.name}`, kind: "Database", work: null }, each)
    ),
    ...scheduled.map(({ name, copies }) =>
      delayed(
        `disk:${name}`,
        "Scheduled copy",
        copies.map((each) => aged(each.node, each.as_of, each.fault)),
      )
    ),
    ...[...Map.groupBy(replicas, ({ id }) => id)].map(([id, own]) =>
      delayed(id, "Replica", own.map((each) => aged(each.node, each.as_of, null)))
    ),
  ];
}

interface Mirror {
  readonly nodes: readonly string[];
  readonly current: readonly string[];
  readonly writer: string | null;
  readonly faults: readonly { readonly node: string; readonly why: string }[];
}

function mirrored(
  { id, kind, work }: Pick<Copies, "id" | "kind"> & { readonly work: string | null },
  { nodes, current, writer, faults }: Mirror,
): Copies {
  const hosts = nodes.map((node): Copies["hosts"][number] => {
    const fault = faults.find((each) => each.node === node);
    if (fault !== undefined) return { node, tone: "bad", text: fault.why };
    if (!current.includes(node)) return { node, tone: "warn", text: work ?? "out of date" };
    return { node, tone: "good", text: node === writer ? "current, writes" : "current" };
  });
  const good = hosts.filter(({ tone }) => tone === "good").length;
  const tone = good === nodes.length ? "good" : good === 0 ? "bad" : "warn";
  return { id, kind, hosts, summary: { tone, text: `${good} of ${nodes.length} current` } };
}

function delayed(id: string, kind: string, hosts: Copies["hosts"]): Copies {
  const [first = { tone: "warn" as const, text: "no copy" }] = hosts;
  const { tone, text } = hosts.find((each) => each.tone !== "good") ?? first;
  return { id, kind, hosts, summary: { tone, text: tone === "good" ? text : "no recent copy" } };
}
