/**
 * The console's server as a function from request to response. It authenticates, authorizes and
 * forwards; all that it knows about the cluster is who may log in.
 *
 * @module
 */
import { readBody } from "../../api/http/body.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { fieldsIn } from "../state/settings.ts";
import { accessTo } from "./access.ts";
import { Forwarder } from "./forwarder.ts";
import type { Api, Credentials, Gate, Session } from "./gate.ts";
import { mustBeSameOrigin, mustNameServer } from "./origin.ts";
import { errorResponse, Reply, SECURITY_HEADERS } from "./responses.ts";
import type { SessionDocument } from "./session_document.ts";

const SESSION_PATH = "/session";
/** Anybody may send this much, to log in. */
export const LOGIN_BYTES_MAX = 4096;
const LOGIN_BODY_MS = 10_000;

export interface ConsoleParts {
  readonly api: Api;
  readonly gate: Gate;
  /** The page's files, by their paths. They are public, and say nothing about the cluster. */
  readonly assets: ReadonlyMap<string, { readonly type: string; readonly bytes: Uint8Array }>;
  /** True for a host name by which browsers may address this server. */
  isOwnName(name: string): boolean;
}

/** The other end of a connection. */
export interface Peer {
  readonly address: string;
  /** Called when it has shown a valid token. */
  trust(): void;
}

export type ConsoleApp = (request: Request, peer: Peer) => Promise<Response>;

export function createConsole({ api, gate, assets, isOwnName }: ConsoleParts): ConsoleApp {
  const forwarder = new Forwarder(api);
  const files = new Map([...assets].map(([path, { type, bytes }]) => {
    return [path, new Reply(bytes, 200, { "Content-Type": type })];
  }));

  async function answer(request: Request, peer: Peer): Promise<Response> {
    const { method } = request;
    const url = new URL(request.url);
    mustNameServer(url, isOwnName);
    // A link on another site may lead to the page.
    const file = method === "GET" || method === "HEAD" ? files.get(url.pathname) : undefined;
    if (file !== undefined) return await file.responseTo(request);
    mustBeSameOrigin(request, url);
    const route = `${method} ${url.pathname}`;
    if (route === `POST ${SESSION_PATH}`) {
      const session = await gate.logIn(await credentialsIn(request), peer.address);
      return Response.json({ ...documentOf(session), token: session.token }, { status: 201 });
    }
    const token = /^Bearer +(\S+)$/i.exec(request.headers.get("Authorization") ?? "")?.[1] ?? "";
    const access = accessTo(method, url.pathname);
    const session = await gate.sessionOf(token, access === "change" && method !== "GET");
    peer.trust();
    if (route === `GET ${SESSION_PATH}`) return Response.json(documentOf(session));
    if (route === `DELETE ${SESSION_PATH}`) {
      await gate.logOut(token);
      return Response.json({ schema: "pentad.done/1", done: true });
    }
    if (access === "closed") throw new ProblemError("console.closed-route", route.slice(0, 200));
    if (access === "change" && session.role !== "change") {
      throw new ProblemError("console.view-only", route.slice(0, 200));
    }
    const recheck = async () => {
      const { role } = await gate.sessionOf(token, false);
      if (role !== session.role) throw new ProblemError("console.login-required", "new role");
    };
    return await forwarder.forward({ request, url, session, isView: access === "view", recheck });
  }

  return async (request, peer) => {
    const response = await answer(request, peer).catch(errorResponse);
    for (const [name, value] of Object.entries(SECURITY_HEADERS)) response.headers.set(name, value);
    return response;
  };
}

async function credentialsIn(request: Request): Promise<Credentials> {
  const { name, password } = fieldsIn(await readBody(request, LOGIN_BODY_MS, LOGIN_BYTES_MAX));
  if (typeof name === "string" && typeof password === "string") return { name, password };
  throw new ProblemError("api.bad-request", 'the body must be JSON with "name" and "password"');
}

function documentOf({ name, role, expires }: Session): SessionDocument {
  const expiresAt = expires === null ? null : new Date(expires).toISOString();
  return { schema: "pentad.session/1", name, role, expires_at: expiresAt };
}
