/** A host whose daemons are units of systemd, so that it can shut down in order. @module */
import { readableText } from "../../../../mod/host/linux/fs/readable.ts";
import { Host } from "../host.ts";

export interface HostAccess {
  command(words: readonly string[]): readonly string[];
  reach(path: string): Promise<string>;
  /** A folder that outlives the host's boots, as this machine and as the host see it. */
  readonly shared: { readonly outside: string; readonly inside: string };
}

export class UnitHost extends Host {
  readonly #access: HostAccess;
  #daemons = 0;

  constructor(name: string, address: string, access: HostAccess) {
    super(name, address);
    this.#access = access;
  }

  /** Where a unit must write, so that {@link log} has its output. */
  get output(): string {
    return `append:${this.#access.shared.inside}/${this.name}.log`;
  }

  command(...words: readonly string[]): readonly string[] {
    return this.#access.command(words);
  }

  /** As with the packages' own units, a shutdown stops the daemons in reverse, each by itself. */
  async start(...words: readonly string[]): Promise<void> {
    const properties = [
      `After=daemon${this.#daemons}.service`,
      "KillMode=process",
      `StandardOutput=${this.output}`,
    ].map((each) => `--property=${each}`);
    await this.run("systemd-run", `--unit=daemon${++this.#daemons}`, ...properties, ...words);
  }

  reach(path: string): Promise<string> {
    return this.#access.reach(path);
  }

  log(): string {
    return readableText(`${this.#access.shared.outside}/${this.name}.log`) ?? "";
  }
}
