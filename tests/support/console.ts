/** The always-on console of a local cluster. @module */
import assert from "node:assert/strict";
import type { LocalCluster, LocalNode } from "./local_cluster.ts";

export const PASSWORD = "correct horse battery";

/**
 * Turns the console on, each node at its own address, and waits until all of them serve it. Returns
 * their URLs without a final slash, in the order of the nodes. The cluster must be `direct`.
 */
export async function enableConsole(cluster: LocalCluster): Promise<readonly string[]> {
  const words = ["console", "enable", "--listen", "peer", "--wait", "120", "--json"];
  const urls: readonly { of: string; url: string; answers: boolean }[] =
    JSON.parse(await cluster.node(0).run(...words)).serving.urls;
  return cluster.nodes.map((node) => {
    const found = urls.find(({ of }) => of === node.name);
    assert.ok(found?.answers, `${node.name} does not serve the console:\n${node.log()}`);
    return found.url.replace(/\/$/, "");
  });
}

/** Adds a login with {@link PASSWORD}. */
export async function addLogin(node: LocalNode, name: string, role: "view" | "change") {
  const body = JSON.stringify({ name, role, password: PASSWORD });
  const response = await node.api("POST", "/v1/console/logins", { body });
  assert.equal(response.status, 201, await response.text());
}

/** The certificate that all nodes present, as PEM. */
export async function certificateOf(node: LocalNode): Promise<string> {
  return (await (await node.api("GET", "/v1/console")).json()).serving.certificate.pem;
}
