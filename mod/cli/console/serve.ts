/** The two ways to serve the console: as `pentad page`, and as the process that a daemon starts. @module */
import { fromHex } from "../../base/codec/bytes.ts";
import { EXIT, ProblemError } from "../../base/problem/problem.ts";
import { CONSOLE_FILE } from "../../base/tree_paths.ts";
import { consoleAssets } from "../../console/assets.ts";
import { createConsole } from "../../console/server/app.ts";
import type { Api, Gate } from "../../console/server/gate.ts";
import { listen, type Listener, type ListenOptions } from "../../console/server/listener.ts";
import { LoginGate } from "../../console/server/login_gate.ts";
import { factsOf } from "../../console/state/certificate.ts";
import { type Launch, READY } from "../../console/state/launch.ts";
import { parseSettings } from "../../console/state/settings.ts";
import { leaveNoCore } from "../../host/ffi/core_dump.ts";
import type { Cli } from "../cli.ts";

/** Serves the console for the daemon that `cli` talks to. */
export async function serveConsole(cli: Cli, gate: Gate, place: ListenOptions): Promise<Listener> {
  const certificate = place.tls && factsOf(place.tls.cert);
  const isOwnName = (name: string) =>
    name === place.hostname?.toLowerCase() || certificate?.covers(name) === true;
  const assets = await consoleAssets();
  return await listen(createConsole({ api: apiOf(cli), gate, assets, isOwnName }), place);
}

function apiOf({ client }: Cli): Api {
  return ({ method, path, signal, headers = {}, body }) =>
    client.forward(method, path, { ask: { headers, ...(body && { body }) }, signal });
}

/** Serves until standard input closes. See `daemon/console/service.ts`. */
export async function runConsoleServer(cli: Cli): Promise<number> {
  // This process holds the key that signs sessions, and sees passwords.
  leaveNoCore();
  const input = Deno.stdin.readable.pipeThrough(new TextDecoderStream()).getReader();
  let line = "";
  while (!line.endsWith("\n")) {
    // deno-lint-ignore no-await-in-loop -- the line may arrive in parts
    const { done, value } = await input.read();
    if (done) return EXIT.failed;
    line += value;
  }
  try {
    await launch(cli, JSON.parse(line));
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    cli.io.err(`${error.problem.why}\n`);
    return EXIT.failed;
  }
  cli.io.out(`${READY}\n`);
  await input.read();
  return EXIT.ok;
}

async function launch(cli: Cli, { settings: file, key: keyText, peer }: Launch): Promise<void> {
  const [settings, key] = [parseSettings(fromHex(file)), fromHex(keyText)];
  if (settings === null || key === null) {
    throw new ProblemError("api.cannot-listen", `"${CONSOLE_FILE}" is damaged`);
  }
  const tell = (text: string) => cli.io.out(`${text}\n`);
  await serveConsole(cli, new LoginGate({ api: apiOf(cli), key, tell, now: Date.now }), {
    hostname: settings.listen === "peer" ? peer : null,
    port: settings.port,
    tls: { cert: settings.certificate, key: settings.key },
  });
}
