/** Gives simulated hosts databases that can have faults, which `pentad simulate` never needs. @module */
import { assert } from "../../../../mod/base/assert.ts";
import type {
  Database,
  DatabaseContent,
  DatabaseDamage,
  DatabaseOpened,
} from "../../../../mod/host/ports.ts";
import { OpenDatabase, SimDatabase } from "../../../../mod/sim/host/database_port.ts";
import type { SimHost } from "../../../../mod/sim/host/host.ts";
import type { SimSite } from "../../../../mod/sim/site.ts";
import { type DatabaseOwner, TailedDatabase } from "../tail/tail_port.ts";
import { FaultyStore } from "./faulty_store.ts";

/** Replaces the database of each host. None of them may have run a daemon yet. */
export function useFaultyStores({ world, hosts }: SimSite): void {
  for (const host of hosts) {
    assert(host.lives === 0, `Host "${host.name}" has not run a daemon yet`);
    const store = host.store = new FaultyStore(world, host.name);
    host.openDatabase = (incarnation) =>
      new FaultyDatabase({ store, incarnation, isPowered: () => host.powered });
  }
}

/** Returns the database of a host that has been through {@link useFaultyStores}. */
export function storeOf({ name, store }: SimHost): FaultyStore {
  assert(store instanceof FaultyStore, `The database of host "${name}" can have faults`);
  return store;
}

/** Opens a host's database, with its tail file if the world has such files. */
class FaultyDatabase extends SimDatabase {
  readonly #owner: DatabaseOwner;

  constructor(owner: DatabaseOwner) {
    super(owner.store, owner.incarnation);
    this.#owner = owner;
  }

  protected override connect(
    read: () => DatabaseContent | DatabaseDamage,
    done: DatabaseOpened,
  ): Database {
    const { store, incarnation } = this.#owner;
    const plain = new OpenDatabase(store, incarnation, () => {
      const content = read();
      if (!("damaged" in content)) tailed?.begin(content);
      done(content);
    });
    const { tailFileShare } = store.world.options;
    const tailed = tailFileShare > 0 ? new TailedDatabase(this.#owner, plain) : null;
    return tailed ?? plain;
  }
}
