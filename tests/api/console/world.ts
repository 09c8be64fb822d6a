/** The console's server in front of a fake node's API, without sockets and with a clock of its own. */
import assert from "node:assert/strict";
import { createApp } from "../../../mod/api/app.ts";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { CONSOLE_LOGINS_FILE } from "../../../mod/base/tree_paths.ts";
import { createConsole } from "../../../mod/console/server/app.ts";
import type { Api, ApiRequest } from "../../../mod/console/server/gate.ts";
import { LoginGate } from "../../../mod/console/server/login_gate.ts";
import { printLogins, type Role } from "../../../mod/console/state/logins.ts";
import { hashPassword } from "../../../mod/console/state/password.ts";
import { FakeNode } from "../fakes/fake_node.ts";

export const PASSWORD = "correct horse battery";
export const ORIGIN = "https://console.test:8845";
const HASH = await hashPassword(PASSWORD, { log2N: 4, r: 1, p: 1 });
const ASSETS = new Map([["/", { type: "text/html", bytes: encodeText("<title>pentad</title>") }]]);

/** Gives a node these logins, all with {@link PASSWORD}. */
export function putLogins(node: FakeNode, roles: Readonly<Record<string, Role>>): void {
  const logins = Object.entries(roles)
    .map(([name, role]) => ({ name, role, hash: HASH, stamp: "first", ended: [] }));
  node.put(CONSOLE_LOGINS_FILE, printLogins(logins));
}

export interface Sent {
  readonly token?: string;
  readonly json?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly from?: string;
  readonly origin?: string;
}

/** `alice` may change, and `victor` may view. Another console of the same node takes `node`. */
export function setUp({ node = newNode(), key = new Uint8Array(32) } = {}) {
  const daemon = createApp(node);
  const clock = { ms: Date.now() };
  /** The requests that reached the daemon, apart from those for the logins. */
  const forwarded: ApiRequest[] = [];
  const told: string[] = [];
  const send: Api = async ({ method, path, headers = {}, body, signal }) =>
    await daemon.request(path, { method, headers, signal, body: body?.slice() ?? null });
  const api: Api = (request) => {
    forwarded.push(request);
    return send(request);
  };
  const tell = (text: string) => void told.push(text);
  const gate = new LoginGate({ api: send, key, tell, now: () => clock.ms });
  const isOwnName = (name: string) => name === "console.test";
  const app = createConsole({ api, gate, assets: ASSETS, isOwnName });
  const ask = (route: string, sent: Sent = {}) => {
    const { token, json, headers = {}, from = "127.0.0.1", origin = ORIGIN } = sent;
    const [method = "", path = ""] = route.split(" ");
    const request = new Request(origin + path, {
      method,
      headers: { ...(token !== undefined && { Authorization: `Bearer ${token}` }), ...headers },
      body: json === undefined ? null : JSON.stringify(json),
    });
    return app(request, { address: from, trust() {} });
  };
  const logIn = async (name: string, password = PASSWORD): Promise<string> => {
    const response = await ask("POST /session", { json: { name, password } });
    assert.equal(response.status, 201);
    return (await response.json()).token;
  };
  /** Sends a request as root on the node. */
  const root = async (route: string, json: unknown = {}) => {
    const [method = "", path = ""] = route.split(" ");
    const body = method === "GET" ? null : JSON.stringify(json);
    return await daemon.request(path, { method, body });
  };
  return { node, app, ask, logIn, root, clock, forwarded, told };
}

function newNode(): FakeNode {
  const node = new FakeNode();
  putLogins(node, { alice: "change", victor: "view" });
  return node;
}

/** The code of a refusal, or else the status. Discards the body. */
export async function outcomeOf(pending: Response | Promise<Response>): Promise<string> {
  const response = await pending;
  await response.body?.cancel();
  return response.headers.get("Pentad-Problem") ?? String(response.status);
}
