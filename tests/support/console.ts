/** The always-on console of a local cluster. @module */
import assert from "node:assert/strict";
import type { LocalNode } from "./local_cluster.ts";

export const PASSWORD = "correct horse battery";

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
