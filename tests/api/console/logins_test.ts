/** Logging in to the console: passwords, attempts, and every way in which a session ends. */
// deno-lint-ignore-file no-await-in-loop -- one request at a time
import assert from "node:assert/strict";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { CONSOLE_LOGINS_FILE } from "../../../mod/base/tree_paths.ts";
import { Attempts, BURST, REFILL_MS } from "../../../mod/console/server/attempts.ts";
import { SESSION_MS } from "../../../mod/console/server/login_gate.ts";
import { FRESH_MS, SharedReads } from "../../../mod/console/server/shared_reads.ts";
import { ENDED_MAX, type Login, withSessionEnded } from "../../../mod/console/state/logins.ts";
import { HASHES_MAX, hashPassword, isPassword } from "../../../mod/console/state/password.ts";
import { outcomeOf, PASSWORD, putLogins, setUp } from "./world.ts";

const REQUIRED = "console.login-required";
const CHEAP = { log2N: 4, r: 1, p: 1 };

Deno.test("a session is valid on every node with the cluster key, and on no other", async () => {
  const { node, logIn } = setUp();
  const token = await logIn("alice");
  const session = await (await setUp({ node }).ask("GET /session", { token })).json();
  assert.deepEqual([session.name, session.role], ["alice", "change"]);
  const renewed = setUp({ node, key: new Uint8Array(32).fill(1) });
  assert.equal(await outcomeOf(renewed.ask("GET /session", { token })), REQUIRED);
});

Deno.test("a token with any part changed is refused", async () => {
  const { ask, logIn } = setUp();
  const real = await logIn("victor");
  const changed = [...real].map((each, at) => {
    return real.slice(0, at) + (each === "1" ? "2" : "1") + real.slice(at + 1);
  });
  for (const token of [...changed, real.replace("victor", "alice"), real.slice(0, -1)]) {
    assert.equal(await outcomeOf(ask("GET /session", { token })), REQUIRED, token);
  }
});

Deno.test("a session ends on every node when it expires or is revoked in any way", async () => {
  type World = ReturnType<typeof setUp>;
  const ends: Readonly<Record<string, (world: World, token: string) => Promise<Response>>> = {
    logout: ({ ask }, token) => ask("DELETE /session", { token }),
    revocation: ({ root }) => root("POST /v1/console/logins/alice/revoke"),
    removal: ({ root }) => root("DELETE /v1/console/logins/alice"),
    password: ({ root }) => root("PATCH /v1/console/logins/alice", { password: `${PASSWORD}!` }),
  };
  for (const [name, end] of Object.entries(ends)) {
    const world = setUp();
    const [token, other] = [await world.logIn("alice"), await world.logIn("alice")];
    assert.equal(await outcomeOf(end(world, token)), "200", name);
    const { ask } = setUp({ node: world.node });
    assert.equal(await outcomeOf(ask("GET /session", { token })), REQUIRED, name);
    const left = await outcomeOf(ask("GET /session", { token: other }));
    assert.equal(left, name === "logout" ? "200" : REQUIRED, name);
  }
  const { ask, logIn, clock } = setUp();
  const token = await logIn("alice");
  clock.ms += SESSION_MS - 1;
  assert.equal(await outcomeOf(ask("GET /session", { token })), "200");
  clock.ms++;
  assert.equal(await outcomeOf(ask("GET /session", { token })), REQUIRED);
});

Deno.test("a change is checked against the majority's logins, not this node's copy", async () => {
  const { node, ask, logIn, forwarded } = setUp();
  const token = await logIn("alice");
  node.barrier = () => Promise.resolve(putLogins(node, { alice: "view" }));
  assert.equal(await outcomeOf(ask("POST /v1/ha/arm", { token })), "console.view-only");
  assert.deepEqual(forwarded, []);
});

Deno.test("without a quorum, a login can log in, view and log out, but change nothing", async () => {
  const { node, ask, logIn } = setUp();
  node.barrier = () => Promise.reject(new ProblemError("config.no-quorum", "it is alone"));
  const token = await logIn("alice");
  assert.equal(await outcomeOf(ask("GET /v1/status", { token })), "200");
  assert.equal(await outcomeOf(ask("POST /v1/join/tickets", { token })), "config.no-quorum");
  assert.equal(await outcomeOf(ask("DELETE /session", { token })), "config.no-quorum");
  assert.equal(await outcomeOf(ask("GET /v1/status", { token })), REQUIRED);
});

Deno.test("wrong passwords are limited and logged, and an unknown name gets the same answer", async () => {
  const { ask, logIn, clock, told } = setUp();
  const guess = (name: string, password: string) =>
    ask("POST /session", { json: { name, password } });
  const unknown = await (await guess("nobody", PASSWORD)).text();
  assert.equal(await (await guess("alice", "wrong")).text(), unknown);
  const guesses = await Promise.all(
    Array.from({ length: 6 }, () => outcomeOf(guess("alice", "x"))),
  );
  assert.deepEqual(guesses.toSorted(), [
    ...Array(3).fill("console.bad-login"),
    ...Array(3).fill("console.too-many-attempts"),
  ]);
  const refused = await guess("alice", PASSWORD);
  assert.equal(refused.headers.get("Retry-After"), "30");
  assert.equal(await outcomeOf(refused), "console.too-many-attempts");
  clock.ms += REFILL_MS;
  await logIn("alice");
  assert.deepEqual(told, [
    "the console refused a wrong login from 127.0.0.1",
    "alice logged in to the console from 127.0.0.1",
  ]);
  assert.equal(await outcomeOf(guess("alice", "x".repeat(5000))), "api.too-large");
  assert.equal(await outcomeOf(ask("POST /session", { json: [] })), "api.bad-request");
});

Deno.test("Attempts limits a name across networks, but not at its usual address", () => {
  const attempts = new Attempts();
  const isAllowed = (name: string, from: string) => attempts.begin(name, from, 0) === 0;
  const allowed = (name: string, from: (at: number) => string) =>
    Array.from({ length: 50 }, (_, at) => isAllowed(name, from(at))).filter(Boolean).length;
  assert.ok(isAllowed("alice", "198.51.100.1"));
  attempts.succeed("alice", "198.51.100.1");
  assert.equal(allowed("alice", (at) => `192.0.2.${at}`), BURST.name);
  assert.ok(isAllowed("alice", "198.51.100.1"));
  assert.equal(allowed("bob", (at) => `2001:db8::${at}`), BURST.network);
  // Logging in as oneself in between buys no guess.
  const guesses = Array.from({ length: 50 }, () => {
    if (isAllowed("victor", "203.0.113.1")) attempts.succeed("victor", "203.0.113.1");
    return isAllowed("carol", "203.0.113.1");
  });
  assert.equal(guesses.filter(Boolean).length, BURST.network);
});

Deno.test("passwords are stored as salted scrypt hashes, and only a few wait to be checked", async () => {
  const { node, root } = setUp();
  const bob = { name: "bob", role: "view", password: "caf\u00e9 au lait, please" };
  assert.equal(await outcomeOf(root("POST /v1/console/logins", bob)), "201");
  assert.match(node.text(CONSOLE_LOGINS_FILE), /"scrypt\$15\$8\$3\$[0-9a-f]{32}\$[0-9a-f]{64}"/);
  assert.doesNotMatch(node.text(CONSOLE_LOGINS_FILE), /lait/);
  const hash = await hashPassword(bob.password, CHEAP);
  assert.notEqual(hash, await hashPassword(bob.password, CHEAP));
  assert.ok(await isPassword(bob.password.normalize("NFD"), hash));
  for (const damaged of ["", bob.password, hash.replace("$4$1$", "$40$99$")]) {
    assert.ok(!await isPassword(bob.password, damaged), damaged);
  }
  const all = await Promise.allSettled(Array.from({ length: 20 }, () => isPassword("x", hash)));
  assert.equal(all.filter(({ status }) => status === "fulfilled").length, HASHES_MAX);
});

Deno.test("a damaged file of logins admits nobody", async () => {
  const { node, logIn } = setUp();
  const token = await logIn("alice");
  const whole = node.text(CONSOLE_LOGINS_FILE);
  for (const text of ["", "null", whole.slice(0, -9), whole.replace('"change"', '"root"')]) {
    node.put(CONSOLE_LOGINS_FILE, text);
    assert.equal(await outcomeOf(setUp({ node }).ask("GET /session", { token })), REQUIRED);
  }
});

Deno.test("withSessionEnded() forgets a session only after it has expired, or ends all", () => {
  const ended = Array.from({ length: ENDED_MAX }, (_, at) => ({ id: String(at), expires: 1000 }));
  const login: Login = { name: "a", role: "view", hash: "", stamp: "old", ended };
  const session = { id: "new", expires: 2e9 };
  const at = (now: number) => withSessionEnded(login, session, { now, stamp: "new" });
  assert.deepEqual(at(2000), { ...login, stamp: "new", ended: [] });
  assert.deepEqual(at(1e9), { ...login, ended: [session] });
});

Deno.test("SharedReads keeps no answer that is old, and no failure", async () => {
  let now = 0;
  const reads = new SharedReads<number>(() => now);
  const read = () => reads.get("status", () => Promise.resolve(now));
  await read();
  now = FRESH_MS - 1;
  assert.equal(await read(), 0);
  now = FRESH_MS;
  await assert.rejects(reads.get("status", () => Promise.reject(new Error("Gone"))));
  assert.equal(await read(), FRESH_MS);
});

Deno.test("guesses lock nobody out of their usual address, also on a console that is new to them", async () => {
  const first = setUp();
  await first.logIn("alice");
  const { ask, logIn } = setUp({ node: first.node });
  const attempt = (name: string, password: string, from: string) =>
    outcomeOf(ask("POST /session", { json: { name, password }, from }));
  for (let at = 0; at < BURST.name; at++) await attempt("alice", "x", `192.0.2.${at}`);
  assert.equal(await attempt("alice", PASSWORD, "192.0.2.99"), "console.too-many-attempts");
  // Behind a proxy, everybody has the same address.
  for (let at = 0; at < BURST.network; at++) await attempt("admin", "x", "127.0.0.1");
  await logIn("alice");
  for (let at = 0; at < BURST.network; at++) await attempt("alice", "x", "127.0.0.1");
  assert.equal(await attempt("alice", PASSWORD, "127.0.0.1"), "console.too-many-attempts");
});

Deno.test("a login remembers only its newest networks, and none of a wrong password", async () => {
  const { node, ask } = setUp();
  const attempt = (password: string, at: number) =>
    outcomeOf(ask("POST /session", { json: { name: "alice", password }, from: `192.0.2.${at}` }));
  for (let at = 0; at <= 16; at++) await attempt(PASSWORD, at);
  await attempt("x", 99);
  const { networks } = JSON.parse(node.text(CONSOLE_LOGINS_FILE)).logins[0];
  assert.deepEqual([networks.length, networks[0], networks.at(-1)], [16, "c0000201", "c0000210"]);
});
