/**
 * Runs one seed of `tests/config/fuse/fsx.ts` on a mounted file, in a worker because its calls
 * block the whole thread.
 *
 * @module
 */
import { type Descriptor, Fsx, type Open } from "../../config/fuse/fsx.ts";

/** The request to the worker. */
export interface FsxAsk {
  readonly path: string;
  readonly seed: number;
  readonly operations: number;
}

const SYNC_TRIES_MAX = 5;

const scope = globalThis as unknown as {
  onmessage: ((event: MessageEvent<FsxAsk>) => void) | null;
  postMessage(failure: string | null): void;
};

scope.onmessage = ({ data: { path, seed, operations } }) => {
  try {
    new Fsx(seed, opener(path)).run(operations);
    scope.postMessage(null);
  } catch (error) {
    scope.postMessage(error instanceof Error ? error.stack ?? error.message : String(error));
  }
};

function opener(path: string): Open {
  return ({ append, empty }): Descriptor => {
    // Deno cannot open a file with both O_APPEND and O_TRUNC.
    const truncate = empty && !append;
    const file = Deno.openSync(path, { read: true, write: true, create: true, truncate, append });
    if (empty && append) file.truncateSync(0);
    return {
      write: (offset, data) => {
        file.seekSync(offset, Deno.SeekMode.Start);
        for (let at = 0; at < data.length;) at += file.writeSync(data.subarray(at));
      },
      read: (offset, size) => {
        file.seekSync(offset, Deno.SeekMode.Start);
        const data = new Uint8Array(size);
        let at = 0;
        for (let count: number | null = 1; count !== null && at < size; at += count ?? 0) {
          count = file.readSync(data.subarray(at));
        }
        return data.subarray(0, at);
      },
      truncate: (size) => file.truncateSync(size),
      sync: () => synced(file),
      close: () => file.close(),
    };
  };
}

/**
 * Retries fsync(2): if the host stalls, the mount returns an error to programs that cannot wait
 * longer.
 */
function synced(file: Deno.FsFile): void {
  for (let tries = 1;; tries++) {
    try {
      return file.syncSync();
    } catch (error) {
      if (!(error instanceof Deno.errors.TimedOut) || tries === SYNC_TRIES_MAX) throw error;
    }
  }
}
