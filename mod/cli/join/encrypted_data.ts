/** Finds out whether this host keeps a database on encrypted storage. @module */
import type { DatabaseNeed } from "../../api/node/membership_node.ts";
import { hasEncryptedData } from "../../base/replication/storage_traits.ts";
import { StorageStack } from "../../host/linux/disk/storage_stack.ts";

/** Returns the data directory if it is encrypted; otherwise null. */
export async function findEncryptedData(need: DatabaseNeed): Promise<string | null> {
  const directory = await locateData(need);
  return hasEncryptedData(await new StorageStack().inspectPath(directory)) ? directory : null;
}

async function locateData({ engine, parameters }: DatabaseNeed): Promise<string> {
  if (engine !== "redis") return parameters.datadir ?? parameters.pgdata ?? "/var/lib/mysql";
  const settings = await Deno.readTextFile(parameters.config ?? "/etc/redis/redis.conf")
    .catch(() => "");
  return [...settings.matchAll(/^dir +"?(\/[^"\n]*)/gm)].at(-1)?.[1] ?? "/var/lib/redis";
}
