/**
 * A replicated disk of two nodes on this host: one loop device in place of DRBD's two, and programs in
 * place of DRBD's and pentad's own, which are stricter than theirs. A node gets the disk only if no
 * node is writing to it, and releases it only if no process has it open.
 *
 * @module
 */
import { ALREADY_WRITER } from "../../mod/base/cluster/replicated_disk.ts";
import { runPaths } from "../../mod/host/linux/process/run_directory.ts";
import { must } from "./agent_world.ts";

const SECTOR = 512;
const BYTES = 8 * 1024 * 1024;

/** `$1` is the request; $folder, $device, $self and $peer are set beforehand. */
const DRBDADM = `
echo "$self $1" >> "$folder/log"
open() { ls -l /proc/[0-9]*/fd 2>/dev/null | grep -q -- "-> $device$"; }
case $1 in
role) cat "$folder/$self" ;;
sh-dev) echo "$device" ;;
dstate) cat "$folder/dstate" ;;
primary)
  [ "$(cat "$folder/$peer")" = Secondary ] || { echo "Multiple primaries not allowed"; exit 11; }
  ! open || { echo "somebody has it open"; exit 1; }
  echo Primary > "$folder/$self" ;;
secondary)
  [ "$(cat "$folder/$self")" = Secondary ] || ! open || { echo "held open by someone"; exit 11; }
  echo Secondary > "$folder/$self" ;;
*) exit 20 ;;
esac
`;
const COPY = `
grep -q "$self" "$folder/current" || exit 6
[ "$(cat "$folder/$self")" = Secondary ] || exit ${ALREADY_WRITER}
`;

export class DrbdWorld {
  readonly #folder = Deno.makeTempDirSync({ prefix: "pentad-drbd-" });
  readonly names: readonly [string, string];
  device = "";

  constructor(names: readonly [string, string]) {
    this.names = names;
    for (const name of names) this.#write(name, "Secondary");
    this.current = names;
    this.dstate = "UpToDate/UpToDate";
  }

  /** Creates the disk, starting with this content. */
  async open(content: Uint8Array): Promise<void> {
    const disk = new Uint8Array(BYTES);
    disk.set(content);
    Deno.writeFileSync(`${this.#folder}/disk`, disk);
    this.device = (await must("losetup", "--find", "--show", `${this.#folder}/disk`)).trim();
  }

  /** Puts the programs where the drivers of a node find them. */
  install(name: string, runDirectory: string): void {
    const peer = this.names.find((each) => each !== name);
    const ground =
      `#!/bin/sh\nfolder=${this.#folder} device=${this.device} self=${name} peer=${peer}\n`;
    const { standIns } = runPaths(runDirectory);
    Deno.mkdirSync(standIns, { recursive: true });
    for (const [program, text] of [["drbdadm", DRBDADM], ["pentad-copy", COPY]] as const) {
      Deno.writeTextFileSync(`${standIns}/${program}`, `${ground}${text}`, { mode: 0o700 });
    }
  }

  /** The nodes whose copies are current, according to the daemon. */
  set current(names: readonly string[]) {
    this.#write("current", names.join(" "));
  }

  /** The state of both copies, as DRBD reports it. */
  set dstate(words: string) {
    this.#write("dstate", words);
  }

  /** The nodes that may write. */
  get writers(): readonly string[] {
    return this.names.filter((name) => this.#read(name) === "Primary");
  }

  /** The numbers that a guest has written to the disk's blocks, up to the first empty one. */
  async numbers(): Promise<readonly number[]> {
    using disk = await Deno.open(this.device);
    const found: number[] = [];
    const block = new Uint8Array(SECTOR);
    for (let at = 1; at < BYTES / SECTOR; at++) {
      await disk.seek(at * SECTOR, Deno.SeekMode.Start);
      await disk.read(block);
      const number = new DataView(block.buffer).getUint32(0, true);
      if (number === 0) break;
      found.push(number);
    }
    return found;
  }

  async close(): Promise<void> {
    if (this.device !== "") await must("losetup", "--detach", this.device);
    Deno.removeSync(this.#folder, { recursive: true });
  }

  #read(file: string): string {
    return Deno.readTextFileSync(`${this.#folder}/${file}`).trim();
  }

  #write(file: string, text: string): void {
    Deno.writeTextFileSync(`${this.#folder}/${file}`, `${text}\n`);
  }
}
