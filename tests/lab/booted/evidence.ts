/** What the nodes of a booted site have to say after a failure. The site is removed next. @module */
import { stripVTControlCharacters } from "node:util";
import { type BootedSite, NODE_NAMES } from "./site.ts";

const EVIDENCE = "pentad status; cat /proc/drbd; journalctl --no-hostname -o short-precise -n 300";

/** Prints each node's console, which names the cause of a reset, and the logs of those that run. */
export async function printEvidence(site: BootedSite): Promise<void> {
  const resets = site.listResets();
  for (const name of NODE_NAMES) {
    const host = site.host(name);
    console.error(`--- ${name}\n${stripVTControlCharacters(host.console().slice(-2000))}`);
    if (host.pid() === null || resets.includes(name)) continue;
    console.error(await site.run(name, `set +e; ${EVIDENCE}`).catch(String));
  }
}
