/**
 * `pentad data-worker VERB ARGUMENT…`, through which every script moves a user's data. It is a
 * process of its own because it waits for disks and for other processes, and must die with its job.
 *
 * @module
 */
import { messageOf } from "../../../base/problem/message_of.ts";
import { NO_ROOM, TRY_AGAIN } from "../../../base/shell/data_worker.ts";
import { mustFitInto, mustHaveRoom, NoRoomError } from "./room.ts";
import {
  displace,
  mustBeUnused,
  putInPlace,
  reuseVolume,
  setAside,
  setEntriesAside,
} from "./set_aside.ts";
import { findUsers } from "./users.ts";
import { StillMountedError } from "./volumes.ts";

const VERBS: Readonly<Record<string, (...args: string[]) => Promise<void> | void>> = {
  "set-aside": setAside,
  "set-entries-aside": (directory, folder, ...tests) => setEntriesAside(directory, folder, tests),
  "reuse-volume": reuseVolume,
  "displace": displace,
  "put-in-place": putInPlace,
  "check-room": (place, bytes, what) => mustHaveRoom(place, Number(bytes), what),
  "check-move": (folder, ...paths) => mustFitInto(folder, paths),
  "check-writers": (...paths) => mustBeUnused(paths, ({ usage }) => usage === "writes"),
  async "list-users"(scope, ...paths) {
    for (const user of await findUsers(paths, { scope: JSON.parse(scope) })) {
      console.log(JSON.stringify(user));
    }
  },
};

/** Returns the exit status. The cause of a failure is one line on the standard error. */
export async function runDataWorker([verb = "", ...args]: readonly string[]): Promise<number> {
  try {
    const work = Object.hasOwn(VERBS, verb) ? VERBS[verb] : undefined;
    if (work === undefined || args.length < work.length) {
      throw new Error(`invalid call of "${verb}"`);
    }
    await work(...args);
    return 0;
  } catch (error) {
    console.error(messageOf(error));
    return error instanceof NoRoomError
      ? NO_ROOM
      : error instanceof StillMountedError
      ? TRY_AGAIN
      : 1;
  }
}
