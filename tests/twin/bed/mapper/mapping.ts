/** One mapped device: its table, its suspension, and the loop device through which a host uses it. @module */
import { type Blocks, KernelError, MustWait } from "./blocks.ts";
import { Helper } from "./helper.ts";
import { makeErrorTable, type Table } from "./table.ts";

const LOOP_SCRIPT = new URL("loop.pl", import.meta.url).pathname;
/** It thaws when its input ends, so that nothing stays frozen after the server's death. */
const FREEZE = `trap '' INT TERM PIPE; cd "$0" && fsfreeze -f . || exit
  echo frozen; read -r _; fsfreeze -u .`;

export class Mapping implements Blocks {
  readonly name: string;
  readonly isReadOnly: boolean;
  table: Table;
  /** The table that the next resume takes into use. */
  loaded: Table | null = null;
  isSuspended = false;
  /** The loop device's path on this machine, and its number. */
  device = { path: "", number: 0 };
  #loop: Helper | null = null;
  #freezer: Helper | null = null;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(name: string, table: Table, isReadOnly: boolean) {
    this.name = name;
    this.table = table;
    this.isReadOnly = isReadOnly;
  }

  get bytes(): number {
    return this.table.blocks.bytes;
  }

  read(offset: number, into: Uint8Array): void {
    this.#enter().read(offset, into);
  }

  write(offset: number, data: Uint8Array): void {
    this.#enter().write(offset, data);
  }

  flush(): void {
    this.#enter().flush();
  }

  discard(offset: number, bytes: number): void {
    const blocks = this.#enter();
    if (blocks.discard === undefined) throw new KernelError("EOPNOTSUPP");
    blocks.discard(offset, bytes);
  }

  /** Waits for the earlier changes of this mapping, as the kernel's lock does. */
  inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#turn.then(work);
    this.#turn = result.catch(() => {});
    return result;
  }

  async attach(file: string): Promise<void> {
    this.#loop = new Helper("perl", LOOP_SCRIPT, file, this.isReadOnly ? "ro" : "rw");
    const path = await this.#loop.readLine();
    this.device = { path, number: Deno.statSync(path).rdev ?? 0 };
  }

  /** Freezes the file system at `mount`, if there is one, and then keeps all requests waiting. */
  async suspend(mount: string | null): Promise<void> {
    if (this.isSuspended) return;
    if (mount !== null) {
      this.#freezer = new Helper("sh", "-c", FREEZE, mount);
      if (await this.#freezer.readLine() !== "frozen") throw new KernelError("EBUSY");
    }
    this.table.pool?.commit();
    this.isSuspended = true;
  }

  /** `proceed` lets the waiting requests go on. */
  async resume(proceed: () => void): Promise<void> {
    const { bytes } = this;
    this.loaded?.activate?.();
    this.table = this.loaded ?? this.table;
    this.loaded = null;
    this.isSuspended = false;
    proceed();

    if (this.bytes !== bytes) await this.#loop?.ask("resize");
    await this.#freezer?.close();
    this.#freezer = null;
  }

  /** Throws if any process has it open. */
  async detach(): Promise<void> {
    if (await this.#loop?.ask("detach") === "busy") throw new KernelError("EBUSY");
    if (this.isSuspended) this.fail();
    await this.close();
    this.table.pool?.commit();
  }

  /** Fails all waiting and later requests. */
  fail(): void {
    this.table = makeErrorTable(this.bytes);
    this.loaded = null;
    this.isSuspended = false;
  }

  /** The loop device goes with its last user. */
  async close(): Promise<void> {
    await Promise.all([this.#freezer?.close(), this.#loop?.close()]);
  }

  #enter(): Blocks {
    if (this.isSuspended) throw new MustWait();
    return this.table.blocks;
  }
}
