/** Writes the DRBD configuration for a replicated disk: drbd.conf(5). Pure. @module */
import { isDevicePath } from "../../base/cluster/disk_place.ts";
import { DEFAULT_TUNING, FIXED_OPTIONS, TUNABLE } from "../../base/cluster/disk_tuning.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { crc32 } from "../../base/codec/checksum.ts";
import { HANDLERS } from "./helper.ts";

/**
 * Placeholder device for a peer whose copy is in a file: DRBD requires a device name, but does not
 * use it.
 */
const ELSEWHERE = "/dev/null";

const HERE = "# The copy of this host: ";
const PAIR = "# The nodes: ";

/**
 * Extracts the device that holds this host's copy from a DRBD resource file. Returns an empty
 * string if pentad did not write the file.
 */
export function deviceIn(text: string): string {
  return text.split("\n").find((line) => line.startsWith(HERE))?.slice(HERE.length) ?? "";
}

/**
 * Returns an id for a disk and its two nodes. Toward a peer that knows no better one, it serves as
 * DRBD's shared secret although it is not confidential. DRBD accepts a peer from any address, so
 * without it, a former peer could reconnect and be mistaken for the node that replaced it.
 */
export function pairOf(name: string, { nodes }: Pick<ReplicatedDisk, "nodes">): string {
  return `pair-${crc32(encodeText([name, ...nodes].join()))}`;
}

/**
 * Extracts the id of the disk and its two nodes ({@link pairOf}) from a DRBD resource file; null if
 * pentad did not write the file.
 */
export function pairIn(text: string): string | null {
  const named = text.split("\n").find((line) => line.startsWith(PAIR))?.slice(PAIR.length);
  return named ?? /^ +shared-secret "(pair-\d+)";$/m.exec(text)?.[1] ?? null;
}

/** Extracts the device with this host's metadata from such a file, if that is external. */
export function metadataIn(text: string): string | undefined {
  return /^ +meta-disk (\/\S+);$/m.exec(text)?.[1];
}

/** Extracts the shared secret from a resource file that pentad wrote. */
export function secretIn(text: string): string | null {
  return /^ +shared-secret "([\w-]+)";$/m.exec(text)?.[1] ?? null;
}

/** Extracts the IP addresses from a resource file that pentad wrote, in the order of the nodes. */
export function hostsIn(text: string): readonly string[] {
  return [...text.matchAll(/^ +floating ipv[46] \[?(\S+?)\]?:\d+ \{$/gm)]
    .map(([, host = ""]) => host);
}

/** What is needed to write a DRBD resource file, besides the disk's description. */
export interface ResourceParts {
  /** The IP address of each node. */
  readonly hosts: Readonly<Record<string, string>>;
  /** The helper program that queries pentad. */
  readonly helper: string;
  /** The name of the node for which the resource file is written. */
  readonly self: string;
  readonly device: string;
  /** The device for this node's metadata, if that is external. */
  readonly metadata?: string | undefined;
  /** DRBD's shared secret; by default, the id of the pair. */
  readonly secret?: string | undefined;
}

/**
 * Returns the text of a disk's DRBD resource file.
 *
 * DRBD identifies the local node by its address, so host names do not matter. DRBD never resolves a
 * conflict between two copies automatically, because that would discard one of them.
 */
export function resourceText(
  name: string,
  { nodes, devices, minor, port, tuning }: Pick<
    ReplicatedDisk,
    "nodes" | "devices" | "minor" | "port" | "tuning"
  >,
  { hosts, helper, self, device, metadata = "internal", secret = pairOf(name, { nodes }) }:
    ResourceParts,
): string {
  const values = { ...DEFAULT_TUNING, ...tuning };
  const optionsOf = (section: "net" | "disk") => {
    const tuned = TUNABLE[section].filter((each) => each in values).map((
      each,
    ) => [each, values[each]]);
    return [...Object.entries(FIXED_OPTIONS[section]), ...tuned].map((words) =>
      `    ${words.join(" ")};`
    );
  };
  const handlers = HANDLERS.map((event) => `    ${event} "${helper} ${event} ${name}";`);
  const floating = nodes.flatMap((node) => {
    const host = hosts[node] ?? "";
    const address = host.includes(":") ? `ipv6 [${host}]:${port}` : `ipv4 ${host}:${port}`;
    const place = devices[node] ?? "";
    const disk = node === self ? device : isDevicePath(place) ? place : ELSEWHERE;
    return [
      `  floating ${address} {`,
      `    device /dev/drbd${minor};`,
      `    disk ${disk};`,
      `    meta-disk ${node === self ? metadata : "internal"};`,
      "  }",
    ];
  });
  return [
    `# pentad writes this file: see pentad disk --help. Changes are lost.`,
    `${HERE}${device}`,
    `${PAIR}${pairOf(name, { nodes })}`,
    `resource ${name} {`,
    "  net {",
    ...optionsOf("net"),
    `    shared-secret "${secret}";`,
    "  }",
    "  disk {",
    ...optionsOf("disk"),
    "  }",
    "  handlers {",
    ...handlers,
    "  }",
    ...floating,
    "}",
    "",
  ].join("\n");
}
