/** The commands `thin_dump`, `thin_restore` and `thin_check`. @module */
import { parseArgs } from "node:util";
import { SECTOR } from "./blocks.ts";
import type { Call } from "./dmsetup.ts";
import { type Chunk, ThinMetadata } from "./thin_metadata.ts";

export function runThinDump(call: Call): string {
  const { values, positionals: [device = ""] } = parseArgs({
    args: [...call.words],
    options: { "metadata-snap": { type: "boolean" }, "dev-id": { type: "string", multiple: true } },
    allowPositionals: true,
  });
  const isLive = values["metadata-snap"] === true;
  const metadata = readMetadata(call, device, isLive);
  const volumes = isLive ? metadata.reserved : metadata.volumes;
  if (volumes === null) throw new Error("No current metadata snap");

  const devices = [...volumes].sort(([a], [b]) => a - b)
    .filter(([id]) => values["dev-id"]?.includes(String(id)) ?? true)
    .flatMap(([id, chunks]) => [
      `  <device dev_id="${id}" mapped_blocks="${chunks.size}">`,
      ...formatMappings(chunks),
      "  </device>",
    ]);
  const head = `<superblock data_block_size="${metadata.chunkBytes / SECTOR}">`;
  return [head, ...devices, "</superblock>"].join("\n");
}

/** Like the real one, it needs an output file that exists. */
export function runThinRestore({ caller, words, input }: Call): string {
  const { values: { input: source = "", output = "" } } = parseArgs({
    args: [...words],
    options: {
      quiet: { type: "boolean", short: "q" },
      input: { type: "string", short: "i" },
      output: { type: "string", short: "o" },
    },
  });
  const xml = source === "/dev/stdin" ? input : Deno.readTextFileSync(caller.resolvePath(source));
  using file = Deno.openSync(caller.resolvePath(output), { write: true });
  if (!file.statSync().isFile) throw new Error("The stand-in for thin_restore writes only files");

  file.writeSync(parseMetadata(xml).makeSuperblock());
  return "";
}

/** The stand-in's metadata is either whole or absent. */
export function runThinCheck(call: Call): string {
  readMetadata(call, call.words.at(-1) ?? "", false);
  return "";
}

function readMetadata({ kernel, caller }: Call, name: string, mayBeInUse: boolean): ThinMetadata {
  const device = kernel.open(name, caller);
  if (!mayBeInUse && kernel.listUsers(device).length > 0) {
    throw new Error("Device or resource busy");
  }
  const metadata = ThinMetadata.readFrom(device);
  if (metadata === null) throw new Error("Bad checksum in superblock");
  return metadata;
}

function formatMappings(chunks: ReadonlyMap<number, Chunk>): string[] {
  const runs: { origin: number; data: number; length: number }[] = [];
  for (const [position, { physical }] of [...chunks].sort(([a], [b]) => a - b)) {
    const last = runs.at(-1);
    if (last && last.origin + last.length === position && last.data + last.length === physical) {
      last.length++;
    } else runs.push({ origin: position, data: physical, length: 1 });
  }
  return runs.map(({ origin, data, length }) =>
    length === 1
      ? `    <single_mapping origin_block="${origin}" data_block="${data}" time="0"/>`
      : `    <range_mapping origin_begin="${origin}" data_begin="${data}" length="${length}" time="0"/>`
  );
}

function parseMetadata(xml: string): ThinMetadata {
  const [superblock = "", ...elements] = xml.match(/<\w[^>]*>/g) ?? [];
  const chunkBytes = readAttribute(superblock, "data_block_size") * SECTOR;
  const metadata = new ThinMetadata(chunkBytes, readAttribute(superblock, "nr_data_blocks"));
  metadata.transaction = readAttribute(superblock, "transaction");

  let id = NaN;
  for (const element of elements) {
    if (element.startsWith("<device")) {
      id = readAttribute(element, "dev_id");
      metadata.create(id);
      continue;
    }
    const origin = readAttribute(element, "origin_\\w+");
    const data = readAttribute(element, "data_\\w+");
    const length = element.startsWith("<single") ? 1 : readAttribute(element, "length");
    if (data + length > metadata.chunkCount) throw new Error("Mapping beyond end of data device");
    for (let at = 0; at < length; at++) {
      metadata.map(id, origin + at, { physical: data + at, isShared: false });
    }
  }
  return metadata;
}

function readAttribute(element: string, name: string): number {
  const [, value] = new RegExp(` ${name}="(\\d+)"`).exec(element) ?? [];
  if (value === undefined) throw new Error(`Could not find attribute: ${name}`);
  return Number(value);
}
