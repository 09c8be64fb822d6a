/** `pentad shadow`: watches another cluster manager, and writes what it sees into a journal. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import type { Millis } from "../../base/time.ts";
import type { Cli } from "../cli.ts";
import { type Entry, JournalWriter, type ShadowedConfig } from "./journal.ts";
import type { Observer, Sight } from "./observe/observer.ts";
import { giveUpPowers } from "./drop_permissions.ts";
import { sleep } from "../../host/waiting.ts";

/** The polling interval. */
const LOOK_MS: Millis = 1000;
const BOOT_ID = "/proc/sys/kernel/random/boot_id";

/** The cluster manager to watch, and the journal in which to record what it does. */
export interface Shadowing {
  readonly node: string;
  readonly config: ShadowedConfig;
  readonly observer: Observer;
  readonly journal: string;
}

/** Watches the other cluster manager until the user stops the command. */
export async function shadow(
  cli: Cli,
  { node, config, observer, journal }: Shadowing,
): Promise<void> {
  const boot = (await Deno.readTextFile(BOOT_ID)).trim();
  const start = { form: 1, node, boot, config } as const;
  const writer = await JournalWriter.open(journal, start, Date.now());
  const ended = endedByPerson(cli.unwanted);
  await giveUpPowers({ programs: observer.needsPrograms });
  cli.print.note(`watching ${config.origin} as ${node} until Ctrl-C; journal: ${journal}`);
  let last = "";
  let isSilent = false;
  while (!ended.signal.aborted) {
    // deno-lint-ignore no-await-in-loop -- polls run sequentially
    const sight = await observer.look().catch((error) => {
      if (!isSilent) cli.print.note(`${config.origin} is not responding: ${String(error)}`);
      return null;
    });
    isSilent = sight === null;
    const text = JSON.stringify(sight);
    const at = Date.now();
    const entry: Entry = sight === null || text === last ? { at, alive: true } : { at, sight };
    if ("sight" in entry) print(cli, entry);
    last = sight === null ? last : text;
    // deno-lint-ignore no-await-in-loop
    await written(writer, entry, journal);
    // deno-lint-ignore no-await-in-loop
    await sleep(LOOK_MS, ended.signal);
  }
  await written(writer, { at: Date.now(), ended: true }, journal);
  writer.close();
}

async function written(writer: JournalWriter, entry: Entry, path: string): Promise<void> {
  try {
    await writer.add(entry);
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new ProblemError("shadow.journal", `"${path}": ${why}`, { cause: error });
  }
}

function print(cli: Cli, { at, sight }: { readonly at: Millis; readonly sight: Sight }): void {
  if (cli.print.format === "json") return cli.print.json({ at, ...sight });
  const nodes = Object.entries(sight.nodes).map(([node, state]) => `${node}=${state}`);
  const services = Object.entries(sight.services)
    .map(([id, on]) => `${id}: ${on.length === 0 ? "not here" : on.join()}`);
  cli.print.line(`${new Date(at).toISOString()} ${[...nodes, ...services].join(", ")}`);
}

/** Aborts when the process is asked to terminate, so that the journal records a deliberate stop. */
function endedByPerson(outer: AbortSignal): AbortController {
  const ended = new AbortController();
  const end = () => ended.abort();
  for (const name of ["SIGINT", "SIGTERM"] as const) Deno.addSignalListener(name, end);
  outer.addEventListener("abort", end);
  return ended;
}
