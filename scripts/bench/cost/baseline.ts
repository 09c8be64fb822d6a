/** Builds and starts a baseline cluster (`baseline_node.ts`) in the way of pentad's daemon. @module */
import type { ProfileName } from "../../../mod/base/timing.ts";
import {
  DAEMON_V8_FLAGS,
  UNCACHED_V8_FLAGS,
} from "../../../mod/host/linux/system/runtime_flags.ts";
import { ARENAS, EVENT_INTERVAL } from "../../../mod/host/linux/system/runtime_flags.ts";
import { type Measured, VALUE, type Writer } from "../commits.ts";
import { LeanHttp } from "../http_client.ts";

const ENTRIES = ["baseline_node.ts", "baseline_threads.ts"];
const RUN = [
  ...["run", "-A", "--no-config", "--unstable-net", "--no-code-cache"],
  `--v8-flags=${UNCACHED_V8_FLAGS},${DAEMON_V8_FLAGS}`,
];
const ENV = { MALLOC_ARENA_MAX: `${ARENAS}`, DENO_TOKIO_EVENT_INTERVAL: `${EVENT_INTERVAL}` };

/** Which baseline to run, and with the heartbeats of which profile. */
export interface BaselineOptions {
  readonly form: "empty" | "skeleton";
  readonly profile: ProfileName;
}

async function bundleInto(folder: string): Promise<void> {
  for (const entry of ENTRIES) {
    const output = `${folder}/${entry.replace(/\.ts$/, ".js")}`;
    const { success, stderr } = await new Deno.Command(Deno.execPath(), {
      args: ["bundle", "--platform", "deno", "--frozen", "--output", output, entry],
      cwd: new URL(".", import.meta.url),
    }).output();
    if (!success) throw new Error(`deno bundle: ${new TextDecoder().decode(stderr).trim()}`);
  }
}

/** Starts a baseline cluster of `count` nodes. */
export async function startBaseline(
  count: number,
  { form, profile }: BaselineOptions,
): Promise<Measured> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-empty-" });
  await bundleInto(folder);
  const nodes: Deno.ChildProcess[] = [];
  const start = async (...words: readonly string[]) => {
    const args = [...RUN, `${folder}/baseline_node.js`, folder, form, ...words];
    const node = new Deno.Command(Deno.execPath(), { args, env: ENV, stdout: "piped" }).spawn();
    nodes.push(node);
    const reader = node.stdout.getReader();
    const { value: ports } = await reader.read();
    await reader.cancel();
    return new TextDecoder().decode(ports).trim();
  };
  const followers = await Promise.all(Array.from({ length: count - 1 }, () => start(profile)));
  await start(profile, ...followers);
  return {
    pid: nodes.at(-1)?.pid ?? 0,
    connect(): Writer {
      const http = new LeanHttp({ transport: "unix", path: `${folder}/http` });
      const put = async () => await http.send("PUT /", { body: VALUE }) === 201;
      return { put, close: () => http.close() };
    },
    async close() {
      for (const node of nodes.toReversed()) {
        node.kill("SIGKILL");
        await node.status;
      }
      Deno.removeSync(folder, { recursive: true });
    },
  };
}
