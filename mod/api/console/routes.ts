/** `/v1/console`: turns the web console on and off, and manages its logins. @module */
import * as z from "zod";
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { CONSOLE_FILE, CONSOLE_LOGINS_FILE } from "../../base/tree_paths.ts";
import {
  type Login,
  LOGIN_NAME,
  LOGINS_MAX,
  parseLogins,
  printLogins,
  ROLES,
  withNetwork,
  withSessionEnded,
} from "../../console/state/logins.ts";
import { hashPassword } from "../../console/state/password.ts";
import { type Call, DONE, done, json, type Route, route } from "../route.ts";
import { mustHaveQuorum, propose, removeOnce, updateFile } from "../transact.ts";
import { CONSOLE, CONSOLE_CHANGE } from "./schemas.ts";
import { changedSettings, consoleDocument, hostsOf } from "./serving.ts";

type AnyCall = Call<unknown, unknown>;

const PASSWORD_CHARACTERS = { min: 12, max: 256 };
const PROBLEMS = ["config.no-quorum", "join.not-a-member"] as const;

function loginFields() {
  const { min, max } = PASSWORD_CHARACTERS;
  return {
    role: z.enum(ROLES).meta({ description: "change amounts to root on all hosts" }),
    password: z.string().min(min, `must have at least ${min} characters`).max(max),
  };
}

export const consoleRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/console",
    summary: "Returns whether and where the web console is served, its certificate and its logins",
    answer: { status: 200, content: CONSOLE },
    problems: ["join.not-a-member"],
    async handle({ node }) {
      return json(await consoleDocument(node, node.read(CONSOLE_FILE)));
    },
  }),
  route({
    method: "PUT",
    path: "/v1/console",
    summary: "Serves the web console on every node; a field that is left out keeps its value",
    body: CONSOLE_CHANGE,
    answer: { status: 200, content: CONSOLE },
    problems: ["console.bad-certificate", ...PROBLEMS],
    async handle(call) {
      const hosts = await hostsOf(call.node);
      let next = "";
      await updateFile(
        call,
        CONSOLE_FILE,
        (text) => next = changedSettings(text, call.body, hosts),
      );
      return json(await consoleDocument(call.node, encodeText(next)));
    },
  }),
  route({
    method: "DELETE",
    path: "/v1/console",
    summary: "Stops serving the web console, and deletes its certificate; the logins are kept",
    answer: { status: 200, content: DONE },
    problems: PROBLEMS,
    async handle(call) {
      await mustHaveQuorum(call);
      await call.node.barrier();
      call.effect.changed = call.node.entry(CONSOLE_FILE) !== null;
      if (call.effect.changed) {
        await propose(call, { expect: [], operations: [{ op: "remove", path: CONSOLE_FILE }] });
      }
      return done();
    },
  }),
  route({
    method: "POST",
    path: "/v1/console/logins",
    summary: "Adds a login to the web console",
    body: z.lazy(() =>
      z.strictObject({
        name: z.string().regex(
          LOGIN_NAME,
          "must be at most 64 characters from A-Z a-z 0-9 _ . @ -",
        ),
        ...loginFields(),
      })
    ),
    answer: { status: 201, content: DONE },
    problems: ["console.cannot-add-login", "api.busy", ...PROBLEMS],
    async handle(call) {
      const { name, role, password } = call.body;
      const added = { name, role, ...await newPassword(password) };
      await editLogins(call, (logins) => {
        const isTaken = logins.some((each) => each.name === name);
        if (!isTaken && logins.length < LOGINS_MAX) return [...logins, added];
        const why = isTaken ? `"${name}" exists already` : `there are ${LOGINS_MAX} logins already`;
        throw new ProblemError("console.cannot-add-login", why);
      });
      return done(201);
    },
  }),
  route({
    method: "PATCH",
    path: "/v1/console/logins/{name}",
    summary: "Changes the role or the password of a login; a new password ends its sessions",
    body: z.lazy(() => z.strictObject(loginFields()).partial()),
    answer: { status: 200, content: DONE },
    problems: ["console.no-such-login", "api.busy", ...PROBLEMS],
    async handle(call) {
      const { role, password } = call.body;
      const secret = password === undefined ? {} : await newPassword(password);
      await editLogin(call, (login) => ({ ...login, role: role ?? login.role, ...secret }));
      return done();
    },
  }),
  route({
    method: "DELETE",
    path: "/v1/console/logins/{name}",
    summary: "Removes a login, and ends its sessions",
    answer: { status: 200, content: DONE },
    problems: ["console.no-such-login", ...PROBLEMS],
    async handle(call) {
      await editLogins(call, (logins) => {
        const gone = removeOnce(call, "console.no-such-login", () => loginIn(call, logins));
        return logins.filter((each) => each !== gone);
      });
      return done();
    },
  }),
  route({
    method: "POST",
    path: "/v1/console/logins/{name}/revoke",
    summary: "Ends the sessions of a login; its password stays valid",
    body: z.lazy(() =>
      z.strictObject({
        session: z.strictObject({ id: z.string().regex(/^[0-9a-f]{16}$/), expires: z.int().min(0) })
          .optional().meta({ description: "Only this one, as its token names it; default: all" }),
      })
    ),
    answer: { status: 200, content: DONE },
    problems: ["console.no-such-login", ...PROBLEMS],
    async handle(call) {
      const fresh = { now: Date.now(), stamp: newStamp() };
      await editLogin(call, (login) => withSessionEnded(login, call.body.session ?? null, fresh));
      return done();
    },
  }),
  route({
    method: "POST",
    path: "/v1/console/logins/{name}/networks",
    summary:
      "Notes where a login has been used, so that guesses from elsewhere do not block it there",
    body: z.lazy(() =>
      z.strictObject({
        network: z.string().regex(/^([0-9a-f]{8}){1,2}$/)
          .meta({ description: "An IPv4 address, or the /64 of an IPv6 address, in hex" }),
      })
    ),
    answer: { status: 200, content: DONE },
    problems: ["console.no-such-login", ...PROBLEMS],
    async handle(call) {
      await editLogin(call, (login) => withNetwork(login, call.body.network));
      return done();
    },
  }),
];

async function newPassword(password: string): Promise<Pick<Login, "hash" | "stamp" | "ended">> {
  return { hash: await hashPassword(password), stamp: newStamp(), ended: [] };
}

function newStamp(): string {
  return toHex(crypto.getRandomValues(new Uint8Array(16)));
}

async function editLogins(
  call: AnyCall,
  edit: (logins: readonly Login[]) => readonly Login[],
): Promise<void> {
  await mustHaveQuorum(call);
  // A login that another node has just added must not be reported as missing.
  await call.node.barrier();
  await updateFile(call, CONSOLE_LOGINS_FILE, (text) => {
    return printLogins(edit(parseLogins(encodeText(text))));
  });
}

function editLogin(call: AnyCall, edit: (login: Login) => Login): Promise<void> {
  return editLogins(call, (logins) => {
    const named = loginIn(call, logins);
    return logins.map((each) => each === named ? edit(each) : each);
  });
}

function loginIn({ parameters: { name = "" } }: AnyCall, logins: readonly Login[]): Login {
  const found = logins.find((each) => each.name === name);
  if (found !== undefined) return found;
  throw new ProblemError("console.no-such-login", `there is no login "${name.slice(0, 80)}"`);
}
