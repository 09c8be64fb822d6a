/** Decides whether twins differ. Each function returns one sentence for each difference. Pure. @module */
import { listDrives } from "../../mod/base/proxmox/drives.ts";
import { formatBytes } from "../../mod/base/size.ts";
import { BASE_SNAPSHOT } from "../../mod/base/volumes/volume.ts";
import { mapSides, type Twins } from "./cluster.ts";
import type { CommandResult } from "./host.ts";
import type { Content, Observation, ObservedVolume } from "./observation.ts";

/** The writes that a guest has seen confirmed, by volume. */
export type Ledger = Readonly<Record<string, Content>>;

/** LVM rounds each size up to a multiple of this. */
const EXTENT_BYTES = 4 * 1024 ** 2;
const ALLOCATION_RATIO_MAX = 1.2;
/** The move of a running drive leaves out zeros only in pieces of this size. */
const MOVED_BYTES = 256 * 1024;
/** DRBD's metadata, and what is left of it after a growth. */
const METADATA_BYTES = 512 * 1024;
/** ext4 zeroes its inode tables in the background, and fills its journal as time passes. */
const FILE_SYSTEM_SHARE = 0.15;
/** Only the candidate's boot sector counts, in this sector. */
const COUNTER_OFFSET = "512";
const UNIQUE_LINE = /^(#|(smbios1|vmgenid|meta|snaptime):|$)/;

/** Some commands exit with 0 although their task has failed, so some errors count too. */
export function hasFailed({ code, output }: CommandResult): boolean {
  return code !== 0 || /\. Fix: |^start failed|^startup for .* failed/m.test(output);
}

/** Perl exits with whatever `errno` was last, so all failures count as equal. */
export function compareResults(results: Twins<CommandResult>): string[] {
  return compareSets("a", mapSides((side) => hasFailed(results[side]) ? ["failure"] : []));
}

/** Compares the output of `pvesm list`, without the storage and the VMID. */
export function compareListings(results: Twins<CommandResult>): string[] {
  return compareSets(
    "the listed volume",
    mapSides((side) =>
      [...results[side].output.matchAll(/^\S+:vm-(\d+)-(.*?) +\1$/gm)].map(([, , row = ""]) =>
        row.replace(/ +/g, " ")
      )
    ),
  );
}

export function compareTwins(twins: Twins<Observation>): string[] {
  return [
    ...compareSets("the line", mapSides((side) => normalizeDefinition(twins[side]))),
    ...compareSets("a", mapSides((side) => twins[side].guest?.isRunning ? ["running guest"] : [])),
    ...compareSets("a volume for", mapSides((side) => twins[side].volumes.map(({ role }) => role))),
    ...twins.candidate.volumes.flatMap((candidate) => {
      const reference = twins.reference.volumes.find(({ role }) => role === candidate.role);
      return reference
        ? compareVolumes({ reference, candidate }).map((each) => `${candidate.id}: ${each}`)
        : [];
    }),
  ];
}

/** Checks that each of `nodes` has a copy, with the same blocks and every confirmed write. */
export function checkCopies(
  { volumes }: Observation,
  nodes: readonly string[],
  ledger: Ledger,
): string[] {
  return volumes.flatMap(({ id, copies }) => {
    const [first, second] = copies;
    const confirmed = ledger[id] ?? {};
    return [
      ...nodes.filter((node) => !copies.some((copy) => copy.node === node)).map((node) =>
        `${node} has no current copy`
      ),
      ...first && second
        ? describePlaces("the copies differ", findUnequal(first.blocks, second.blocks))
        : [],
      ...copies.flatMap(({ node, content }) =>
        describePlaces(
          `${node} has LOST confirmed writes`,
          findUnequal(confirmed, content).filter((key) => key in confirmed),
        )
      ),
    ].map((each) => `${id}: ${each}`);
  });
}

function compareVolumes(twins: Twins<ObservedVolume>): string[] {
  const { reference, candidate } = twins;
  // ZFS and pentad make linked clones from a hidden snapshot; LVM needs none.
  const found = compareSets(
    "the snapshot",
    mapSides((side) => twins[side].snapshots.filter((name) => name !== BASE_SNAPSHOT)),
  );
  if (Math.ceil(candidate.bytes / EXTENT_BYTES) !== Math.ceil(reference.bytes / EXTENT_BYTES)) {
    found.push(`it has ${candidate.bytes} bytes, and its twin ${reference.bytes}`);
  }

  const [model] = reference.copies;
  if (model === undefined) return found;
  const overhead = METADATA_BYTES +
    (candidate.format === "files" ? FILE_SYSTEM_SHARE * candidate.bytes : 0);
  const pieces = new Set(Object.keys(model.blocks).map((at) => Math.floor(+at / MOVED_BYTES)));
  const modelBytes = Math.max(model.allocated ?? Infinity, pieces.size * MOVED_BYTES);
  for (const { node, content, allocated } of candidate.copies) {
    if (candidate.format !== "opaque") {
      const places = findUnequal(model.content, content).filter((key) => key !== COUNTER_OFFSET);
      found.push(...describePlaces(`the copy on ${node} differs from its twin`, places));
    } else if (Object.keys(content).length === 0 && Object.keys(model.content).length > 0) {
      found.push(`the copy on ${node} is empty, unlike its twin`);
    }
    if (allocated !== null && allocated > ALLOCATION_RATIO_MAX * modelBytes + overhead) {
      found.push(
        `it takes ${formatBytes(allocated)} on ${node}, and its twin ${formatBytes(modelBytes)}`,
      );
    }
  }
  return found;
}

/** Returns the lines, each with its section, without what must differ or is an accepted difference. */
function normalizeDefinition({ guest, vmid }: Observation): string[] {
  const text = guest?.definition ?? "";
  const lines = text.split("\n");
  for (const { key, value, source, line } of listDrives(text)) {
    const [, type = "", owner, suffix = ""] = /(\w+)-(\d+)-([^/:]+)$/.exec(source) ?? [];
    // Proxmox VE numbers the volumes of a container's clone in a random order.
    const name = [
      type.startsWith("base") ? "base" : "vm",
      Number(owner) - vmid,
      suffix.replace(/^disk-\d+/, "disk"),
    ].join("-");
    const options = value.replace(source, name).replace(/,(cache|aio)=\w+/g, "");
    lines[line] = `${key}: ${key === "efidisk0" ? options.replace(/,size=\w+/, "") : options}`;
  }

  let section = "";
  return lines.filter((line) => !UNIQUE_LINE.test(line)).map((line) => {
    if (line.startsWith("[")) section = line;
    return line === section ? line : `${section} ${line}`.trim();
  });
}

function compareSets(what: string, { reference, candidate }: Twins<readonly string[]>): string[] {
  return [
    ...reference.filter((each) => !candidate.includes(each)).map((each) =>
      `only the reference has ${what} ${each}`
    ),
    ...candidate.filter((each) => !reference.includes(each)).map((each) =>
      `only the candidate has ${what} ${each}`
    ),
  ];
}

function findUnequal(a: Content, b: Content): string[] {
  return Object.keys({ ...a, ...b }).filter((key) => a[key] !== b[key]);
}

function describePlaces(what: string, places: readonly string[]): string[] {
  if (places.length === 0) return [];
  return [`${what} at ${places.slice(0, 4).join(", ")} (${places.length} in all)`];
}
