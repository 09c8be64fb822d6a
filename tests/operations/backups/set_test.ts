/** `backup set` on two played hosts. `tests/twin/stories/restic_test.ts` has the real ones. */
import assert from "node:assert/strict";
import { KEYS_FILE, parseBackupConfig } from "../../../mod/base/backups/config.ts";
import { isWithheld } from "../../../mod/daemon/history/archive.ts";
import { OPERATIONS } from "../../../mod/operations/all.ts";
import { openOperations, readOperation } from "../../../mod/operations/journal.ts";
import { setNode } from "../interrupted/manager.ts";
import { Pair } from "../interrupted/pair.ts";
import { CONFIG_FILE, HOST_KEY, RECORD_FILE, withBackups, withRepositories } from "./world.ts";

const PATH = "/v1/services/nginx/backup";
const SFTP = "sftp:backup@nas:/pentad";

/** Returns the code of the problem, or `done`. */
async function set(pair: Pair, body: Record<string, unknown>): Promise<string> {
  const answer = await (await pair.nodeA.request("PUT", PATH, body)).json();
  if (answer.code !== undefined) return answer.code;
  await pair.until(() => openOperations(pair.node).length === 0);
  return readOperation(pair.node, answer.id ?? "")?.problem?.code ?? "done";
}

function readConfig({ node }: Pair) {
  return node.read(CONFIG_FILE) && parseBackupConfig(node.text(CONFIG_FILE));
}

Deno.test("a new repository gets a password that is shown once, and the server's host key", async () => {
  using pair = new Pair();
  const { passwords } = withRepositories(pair.node);
  assert.equal(await set(pair, { every_s: 3600 }), "backup.not-set");
  assert.equal(await set(pair, { repository: SFTP }), "done");
  assert.deepEqual(readConfig(pair)?.repository.ssh, {
    privateKey: "private-key",
    hostKeys: HOST_KEY,
  });

  const ask = async () => await (await pair.nodeB.request("POST", `${PATH}/password`, {})).json();
  assert.equal((await ask()).result.password, passwords.get(SFTP));
  assert.equal((await ask()).code, "backup.password-shown");
  assert.equal(JSON.parse(pair.node.text(KEYS_FILE)).password, null);
});

Deno.test("only a repository on an SFTP server needs an SSH key", async () => {
  using pair = new Pair();
  withRepositories(pair.node);
  pair.node.tree.delete(KEYS_FILE);

  assert.equal(await set(pair, { repository: "/mnt/nas" }), "done");
  assert.deepEqual(JSON.parse(pair.node.text(KEYS_FILE)), { password: null });
  assert.equal(await set(pair, { repository: SFTP }), "done");
  assert.equal(readConfig(pair)?.repository.ssh?.privateKey, "made-key");
});

Deno.test("another repository on the same server gets the stored host key", async () => {
  using pair = new Pair();
  withRepositories(pair.node);
  const readKeys = () => readConfig(pair)?.repository.ssh?.hostKeys;
  await set(pair, { repository: SFTP, host_keys: "stored" });
  await set(pair, { repository: "sftp://other@nas:22//second" });
  assert.equal(readKeys(), "stored");
  await set(pair, { repository: "sftp://other@nas:2222//second" });
  assert.equal(readKeys(), HOST_KEY);
});

Deno.test("the stored digest of a password cannot be computed without the cluster's key", async () => {
  const findDigest = async (clusterKey: string, password: string) => {
    using pair = new Pair();
    withRepositories(pair.node);
    pair.node.clusterKey = clusterKey;
    const { id } = await (await pair.nodeA.request("PUT", PATH, { repository: SFTP, password }))
      .json();
    await pair.until(() => openOperations(pair.node).length === 0);
    return readOperation(pair.node, id)?.digest ?? assert.fail();
  };
  const digest = await findDigest("key", "secret");
  assert.equal(await findDigest("key", "secret"), digest);
  assert.notEqual(await findDigest("key", "another"), digest);
  assert.notEqual(await findDigest("a guess", "secret"), digest);
});

Deno.test("each operation that takes a password says so", () => {
  const kinds = OPERATIONS.filter((kind) => kind.steps !== undefined && "password" in kind.input());
  assert.notEqual(kinds.length, 0);
  assert.deepEqual(kinds.filter((kind) => !kind.hasSecrets).map(({ name }) => name), []);
});

Deno.test("no repository counts unless both hosts find the same one", async () => {
  using pair = new Pair();
  const world = withRepositories(pair.node);
  world.cutOff = "nodeB";
  assert.equal(await set(pair, { repository: SFTP }), "backup.unreachable");
  assert.equal(world.passwords.size, 0, "nothing is created before both hosts have answered");

  world.cutOff = null;
  assert.equal(await set(pair, { repository: "/local/usb" }), "backup.one-host");
  assert.deepEqual([...world.passwords, ...world.probes], [], "a refusal leaves nothing behind");
  world.passwords.set("nodeA:/local/usb", "made-0");
  assert.equal(await set(pair, { repository: "/local/usb" }), "backup.one-host");
  world.passwords.set("nodeB:/local/usb", "made-0");
  assert.equal(await set(pair, { repository: "/local/usb" }), "backup.one-host");
  setNode(pair.node, "nodeB", { state: "down" });
  assert.equal(await set(pair, { repository: SFTP }), "ha.node-silent");
  assert.equal(readConfig(pair), null);

  assert.equal(await set(pair, { repository: "/local/usb", without_standby: true }), "done");
});

Deno.test("a directory that both hosts share gets a repository, and keeps no probe", async () => {
  using pair = new Pair();
  const { passwords, probes } = withRepositories(pair.node);
  assert.equal(await set(pair, { repository: "/mnt/nas" }), "done");
  assert.deepEqual([[...passwords.keys()], probes.size], [["/mnt/nas"], 0]);
});

Deno.test("a repository that a failure leaves behind is named, and a repetition opens it", async () => {
  using pair = new Pair();
  const world = withRepositories(pair.node);
  pair.onCommitted = () => world.cutOff = world.passwords.size > 0 ? "nodeB" : null;
  const { id } = await (await pair.nodeA.request("PUT", PATH, { repository: SFTP })).json();
  await pair.until(() => openOperations(pair.node).length === 0);
  const { problem, notes = [] } = readOperation(pair.node, id) ?? {};
  assert.equal(problem?.code, "backup.unreachable");
  assert.match(notes.join("\n"), /nodeA has created the empty repository sftp:backup@nas:\/pentad/);

  pair.onCommitted = () => {};
  world.cutOff = null;
  assert.equal(await set(pair, { repository: SFTP }), "done");
  assert.equal(readConfig(pair)?.isPasswordUnseen, true);
});

Deno.test("an existing repository needs its password, and a failed change keeps the old settings", async () => {
  using pair = new Pair();
  withRepositories(pair.node).passwords.set(SFTP, "theirs");
  assert.equal(await set(pair, { repository: SFTP }), "backup.wrong-password");
  assert.equal(await set(pair, { repository: SFTP, password: "theirs", keep_all: true }), "done");
  const before = readConfig(pair);
  assert.equal(before?.isPasswordUnseen, false);

  assert.equal(await set(pair, { password: "typo", every_s: 600 }), "backup.wrong-password");
  assert.deepEqual(readConfig(pair), before);
  assert.equal(await set(pair, { bandwidth: 20_000 }), "done");
  assert.deepEqual(readConfig(pair)?.settings, { ...before?.settings, bandwidth: 20_000 });
  assert.equal(await set(pair, { keep_daily: 3 }), "done");
  assert.deepEqual(readConfig(pair)?.settings.keep, { daily: 3, weekly: 8, monthly: 12 });
  assert.equal(readConfig(pair)?.since, before?.since);
});

Deno.test("secrets are only in files that no export shows", async () => {
  using pair = new Pair();
  withRepositories(pair.node);
  const leaks: string[] = [];
  pair.onCommitted = () => {
    const open = [...pair.node.tree.keys()].filter((path) => !isWithheld(path));
    leaks.push(...open.filter((path) => /s3cret|private-key/.test(pair.node.text(path))));
  };
  const variables = { AWS_SECRET_ACCESS_KEY: "s3cret-1" };
  const repository = "rest:https://ann:s3cret%402@nas/pentad";
  assert.equal(await set(pair, { repository, variables, password: "s3cret-3" }), "done");

  assert.deepEqual(leaks, []);
  assert.equal(readConfig(pair)?.repository.variables?.RESTIC_REST_PASSWORD, "s3cret@2");
  const shown = await (await pair.nodeB.request("GET", PATH)).text();
  assert.match(shown, /"rest:https:\/\/nas\/pentad".*AWS_SECRET_ACCESS_KEY/s);
  assert.doesNotMatch(shown, /s3cret/);
});

Deno.test("a location or a variable that is not restic's is refused", async () => {
  using pair = new Pair();
  withRepositories(pair.node);
  const bodies = [
    { repository: "backups" },
    { repository: "nas:/pentad" },
    { repository: "sftp:-v:/pentad" },
    { repository: "s3:https://key:secret@host/bucket" },
    { repository: SFTP, variables: { RESTIC_PASSWORD: "x" } },
    { repository: SFTP, variables: { PATH: "/tmp" } },
  ];
  for (const body of bodies) assert.equal(await set(pair, body), "backup.bad-repository");
});

Deno.test("a request ends with the failure that its host reports", async () => {
  using pair = new Pair();
  withBackups(pair.node);
  const { id } = await (await pair.nodeA.request("POST", `${PATH}/run`, {})).json();
  const record = JSON.parse(pair.node.text(RECORD_FILE));
  const failure = {
    node: "nodeB",
    at: 5,
    count: 1,
    code: "backup.of-a-later-version",
    why: "rain",
  };
  record.tasks.backup = { serial: 1, answered: 1, succeededAt: null, failure };
  pair.node.put(RECORD_FILE, JSON.stringify(record));

  await pair.until(() => openOperations(pair.node).length === 0);
  const { problem } = readOperation(pair.node, id) ?? {};
  assert.deepEqual(problem, { code: "backup.failed", why: "on nodeB: rain" });
});
