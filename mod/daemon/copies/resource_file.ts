/** Writes the DRBD configuration for a replicated disk: drbd.conf(5). Pure. @module */
import { isDevicePath } from "../../base/cluster/disk_place.ts";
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

/**
 * Extracts the device that holds this host's copy from a DRBD resource file. Returns an empty
 * string if pentad did not write the file.
 */
export function deviceIn(text: string): string {
  return text.split("\n").find((line) => line.startsWith(HERE))?.slice(HERE.length) ?? "";
}

/**
 * Returns an id for a disk and its two nodes, which serves as DRBD's shared secret although it is
 * not confidential. DRBD accepts a peer from any address, so without this id, a former peer could
 * reconnect and be mistaken for the node that replaced it.
 */
export function pairOf(name: string, { nodes }: Pick<ReplicatedDisk, "nodes">): string {
  return `pair-${crc32(encodeText([name, ...nodes].join()))}`;
}

/**
 * Extracts the id of the disk and its two nodes ({@link pairOf}) from a DRBD resource file; null if
 * pentad did not write the file.
 */
export function pairIn(text: string): string | null {
  return /^ +shared-secret "(pair-\d+)";$/m.exec(text)?.[1] ?? null;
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
}

/**
 * Returns the text of a disk's DRBD resource file.
 *
 * DRBD identifies the local node by its address, so host names do not matter. DRBD never resolves a
 * conflict between two copies automatically, because that would discard one of them.
 */
export function resourceText(
  name: string,
  { nodes, devices, minor, port }: Pick<ReplicatedDisk, "nodes" | "devices" | "minor" | "port">,
  { hosts, helper, self, device }: ResourceParts,
): string {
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
      "    meta-disk internal;",
      "  }",
    ];
  });
  return [
    `# pentad writes this file: see pentad disk --help. Changes are lost.`,
    `${HERE}${device}`,
    `resource ${name} {`,
    "  net {",
    "    protocol C;",
    "    after-sb-0pri disconnect;",
    "    after-sb-1pri disconnect;",
    "    after-sb-2pri disconnect;",
    "    cram-hmac-alg sha256;",
    `    shared-secret "${pairOf(name, { nodes })}";`,
    "    ping-int 2;",
    "    verify-alg crc32c;",
    "  }",
    "  disk {",
    "    fencing resource-and-stonith;",
    "    on-io-error detach;",
    "  }",
    "  handlers {",
    ...handlers,
    "  }",
    ...floating,
    "}",
    "",
  ].join("\n");
}
