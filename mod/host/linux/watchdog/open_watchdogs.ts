/** The watchdog devices that one thread has open. @module */
import { WatchdogFile } from "../../ffi/watchdog.ts";
import { deviceFiles, type WatchdogFacts } from "./watchdog_choice.ts";

/** A device stays here until it has been stopped, because it would otherwise reset the host. */
export class OpenWatchdogs {
  readonly #files = new Map<string, WatchdogFile>();
  readonly #openFile: typeof openDevice;

  constructor(openFile = openDevice) {
    this.#openFile = openFile;
  }

  get files(): readonly WatchdogFile[] {
    return [...this.#files.values()];
  }

  /** Opens a device, which usually arms it. Returns null if another program has it open. */
  open(device: WatchdogFacts): WatchdogFile | null {
    const file = this.#files.get(device.name) ?? this.#openFile(device);
    if (file !== null) this.#files.set(device.name, file);
    return file;
  }

  /** Stops and closes a device, also if only an earlier daemon has left it counting down. */
  release(device: WatchdogFacts): void {
    if (device.active !== false) this.open(device);
    this.#close(device.name);
  }

  /** Stops and closes every device that can be stopped. */
  releaseAll(): void {
    for (const name of [...this.#files.keys()]) this.#close(name);
  }

  #close(name: string): void {
    const file = this.#files.get(name);
    if (file === undefined || !file.stop()) return;
    file.close();
    this.#files.delete(name);
  }
}

function openDevice(device: WatchdogFacts): WatchdogFile | null {
  let file: WatchdogFile | null = null;
  for (const path of deviceFiles(device)) file ??= WatchdogFile.open(path);
  return file;
}
