/** Clusters of daemons for the duration of a test, and a way to write to them. */
import { LocalCluster, type LocalNode } from "../support/local_cluster.ts";

/** Runs a test on a cluster without disk and watchdog, and removes everything afterwards. */
export async function withCluster(
  names: string[],
  body: (cluster: LocalCluster) => Promise<void>,
): Promise<void> {
  const cluster = new LocalCluster({ names, disk: false, watchdog: "none" });
  try {
    await cluster.form();
    await body(cluster);
  } finally {
    await cluster.close();
  }
}

/** Creates a file, which must not exist yet. */
export async function put(node: LocalNode, path: string, text: string): Promise<Response> {
  return await node.api("PUT", `/v1/config/${path}`, {
    body: text,
    headers: { "If-None-Match": "*" },
  });
}

/** All encodings in which these bytes could appear in a text that was read as Latin-1. */
export function formsOf(hex: string): string[] {
  const bytes = Uint8Array.from(hex.match(/../g) ?? [], (pair) => parseInt(pair, 16));
  const raw = new TextDecoder("latin1").decode(bytes);
  const base64 = btoa(String.fromCharCode(...bytes)).replace(/=+$/, "");
  return [hex, hex.toUpperCase(), raw, base64, base64.replace(/\+/g, "-").replace(/\//g, "_")];
}
