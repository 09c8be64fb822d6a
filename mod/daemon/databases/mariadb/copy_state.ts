/**
 * Remembers whether this host's copy of MariaDB is known to equal the other. Up to version 0.3.0, a
 * follower ran the writer's statements again in its own time zone, so the copies can differ although
 * their positions agree. The note lies with the data that it describes.
 *
 * @module
 */
import { DIFFERENCE_KEY } from "../../../base/cluster/replicated_database.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { COPY_STATE_FILE } from "../../../base/shell/mariadb.ts";
import { readSmallText } from "../../../host/linux/fs/off_thread.ts";
import { runScriptAs } from "../script.ts";
import type { Client } from "./client.ts";

/** A copy that is `condemned` differs, and its administrator has asked for a new one. */
const VERDICTS = ["equal", "suspect", "different", "condemned"] as const;
type CopyVerdict = typeof VERDICTS[number];

const WRITE = 'echo "$2" >"$1.new"; sync -d "$1.new"; mv -fT "$1.new" "$1"; sync -d "${1%/*}"';

export class CopyState {
  readonly #client: Client;
  readonly #path: string;

  constructor(client: Client) {
    this.#client = client;
    this.#path = `${client.parameters.datadir}/${COPY_STATE_FILE}`;
  }

  /** Returns null if nothing is known. */
  async read(): Promise<CopyVerdict | null> {
    const text = await readSmallText(this.#path);
    return VERDICTS.find((verdict) => verdict === text?.trim()) ?? null;
  }

  async write(verdict: CopyVerdict): Promise<void> {
    await runScriptAs(this.#client.parameters.user, WRITE, [this.#path, verdict]);
  }

  /** The advice outlasts the difference of the zones, because the rows do too. */
  async inspect(database: string, doZonesDiffer: boolean): Promise<readonly Requirement[]> {
    if (doZonesDiffer && await this.read() === null) await this.write("suspect");

    const verdict = await this.read();
    if (verdict === null || verdict === "equal") return [];
    const remedy = `run pentad database compare ${database}`;
    if (verdict === "suspect") {
      const what = "its copies may differ, because its hosts have had different time zones";
      return [{ kind: "advice", key: "compare", what, remedy }];
    }
    return [{
      kind: "unreplicated",
      key: DIFFERENCE_KEY,
      what: "its two copies hold different rows",
      remedy: `${remedy} --repair, which replaces the follower's`,
    }];
  }
}
