/** The manual's commands for protecting a database, with their checks, for any pair of hosts. */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import { shellBlocks } from "../../support/manual.ts";
import { type Application, whileWriting } from "./application.ts";
import { LIMIT_S, type Pair } from "./debian_pair.ts";

export const [A, B] = [0, 1];
export const [PROTECT = "", UNPROTECT = ""] = shellBlocks(
  "reference/databases.md",
  "Protect a database",
);

export function untilProtectedOn(pair: Pair, at: number): Promise<void> {
  const name = pair.names[at];
  return pair.until(
    at,
    `all are protected on ${name}`,
    ({ databases = [], resources }) =>
      databases.every(({ writer, current }) => writer === name && current.length === 2) &&
      resources.every(({ state, node, protection }) =>
        state === "started" && node === name && protection?.code === "ha.protected"
      ),
  );
}

/** Returns what a failed command must leave as it was. Redis keeps the log that it has begun. */
export function stateOfHosts({ pair, server }: Application): Promise<string[]> {
  const { unit, config, data } = server;
  const script = `systemctl show -p UnitFileState,ActiveState ${unit}; ls -d ${data}*
    find ${config} -printf '%p %m %u\\n' | sort
    find ${config} -type f | sort | xargs grep -Ev '^(#|$|append(only|fsync) )' | sha256sum`;
  return Promise.all([A, B].map((at) => pair.on(at, script)));
}

/** Returns the message of a `protect` that must fail. */
export async function refusal(application: Application, options = ""): Promise<string> {
  const { code, err } = await application.pair.run(A, `${application.command(PROTECT)} ${options}`);
  assert.notEqual(code, 0);
  return err.replace(/\s+/g, " ");
}

export async function protect(application: Application, at = A, options = ""): Promise<void> {
  const { pair, server } = application;
  await whileWriting([application], async () => {
    const { code, out, err } = await pair.run(at, `${application.command(PROTECT)} ${options}`);
    console.log(`${err}${out}`);
    assert.equal(code, 0);
  });
  await useAddress(application, at);
  assert.notEqual((await application.ask(server.intrude, "")).code, 0, "it needs a password");
}

/** Points the application at the address of a database whose writer is on `at`. */
export async function useAddress(application: Application, at: number): Promise<void> {
  await application.learnPassword(at);
  [application.local, application.copies] = [null, 1];
  await application.check();
}

export async function editSettings(pair: Pair, all: readonly Application[]): Promise<void> {
  for (const { server } of all) await pair.on(A, server.edit);
  for (const { server: { name, edited: [script, output] } } of all) {
    await until(`the follower of ${name} has the new settings`, LIMIT_S, async () => {
      return (await pair.run(B, `sleep 1\n${script}`)).out === output;
    });
  }
}

/** The first host loses power under load, and returns as the follower. */
export async function loseWriter(pair: Pair, all: readonly Application[]): Promise<void> {
  await untilProtectedOn(pair, A);
  await whileWriting(all, async () => {
    for (const each of all) await until("it writes", LIMIT_S, () => each.write());
    await pair.powerCut(A);
  });
  await goOnAlone(all);
  await pair.boot(A);
  await untilProtectedOn(pair, B);
}

/** The first host, a follower, is off for so long that the writers no longer have its log. */
export async function loseLog(pair: Pair, all: readonly Application[]): Promise<void> {
  await pair.powerCut(A);
  await goOnAlone(all);
  const withLog = all.map(({ server }) => server).filter(({ dropLog }) => dropLog !== null);
  for (const { dropLog } of withLog) await pair.on(B, dropLog ?? "");
  await pair.boot(A);
  await untilProtectedOn(pair, B);
  for (const { data } of withLog) await pair.on(A, `ls -d ${data}.before-pentad.*/*`);
}

async function goOnAlone(all: readonly Application[]): Promise<void> {
  for (const application of all) {
    application.copies = 0;
    await application.check();
  }
}

/** Releases a database whose writer is on `at`. */
export async function unprotect(application: Application, at: number): Promise<void> {
  const { pair, server: { unit, data } } = application;
  const other = at === A ? B : A;
  await whileWriting([application], () => pair.on(at, application.command(UNPROTECT)));
  [application.local, application.copies] = [at, 0];
  await application.check();
  assert.notEqual((await pair.run(other, `systemctl start ${unit}`)).code, 0);
  assert.equal(await pair.on(other, `ls ${data} | grep -v '^debian-' || :`), "");
  assert.notEqual(await pair.on(other, `ls ${data}.unprotected.*`), "");
}

/** The plain servers on the second host start at boot, with all their data. */
export async function rebootPlain(pair: Pair, all: readonly Application[]): Promise<void> {
  await pair.powerCut(B);
  await pair.boot(B);
  for (const application of all) await application.check();
}
