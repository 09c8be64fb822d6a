/** One kind of service in the lab test of `pentad protect`, and a client that writes to it. @module */
import { until } from "../../../scripts/lab/shell.ts";
import { pause } from "../../support/local_cluster.ts";
import { promised } from "../../support/promised.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import type { LabNode } from "../lab_node.ts";
import type { Site } from "./site.ts";

const PAUSE_MS = 1000;

/** What a client needs of a site. */
export type ClientSite = Pick<Site, "lab">;

export interface Case {
  /** What `pentad unprotect` is given. */
  readonly name: string;
  /** The section of docs/protect.md whose first `sh` block protects the service. */
  readonly heading: string;
  /** Replaces the address in that block; no two cases share one. */
  readonly address: string;
  /** Is added to that command, such as a size that the lab can synchronize quickly. */
  readonly options?: string;
  /** Why this machine cannot run the case; null if it can. */
  readonly missing: string | null;
  /** The unit that runs, and starts at boot, after `unprotect`. */
  readonly unit: string;
  /** Leaves both hosts as the package does, and gives the service on h1 its data. */
  install(site: Site): Promise<void>;
  /** A script that leaves a new host as the package does. With it, the dead host is replaced. */
  readonly equipment?: string;
  /** True if the client also writes to h1's own address while `protect` runs. */
  readonly writesDuringProtect: boolean;
  /** Returns true if the service has confirmed the write. */
  write(site: ClientSite, address: string, number: number): Promise<boolean>;
  /** Returns the numbers that the service has. */
  read(site: ClientSite, address: string): Promise<readonly number[]>;
  /** Runs on the protected service before the power cut, while the client rests. */
  beforeCut?(site: Site, active: LabNode): Promise<void>;
  /** More checks of the host that serves, after the takeover and after `unprotect`. */
  check?(site: Site, active: LabNode): Promise<void>;
  beforeUnprotect?(site: Site): Promise<void>;
}

export class Client {
  readonly #site: ClientSite;
  readonly #case: Pick<Case, "write" | "read">;
  readonly #confirmed: number[] = [];
  #next = 1;

  constructor(site: ClientSite, served: Pick<Case, "write" | "read">) {
    this.#site = site;
    this.#case = served;
  }

  get count(): number {
    return this.#confirmed.length;
  }

  /** Keeps writing to `address` until `work` has ended. */
  async writeDuring<Result>(address: string, work: Promise<Result>): Promise<Result> {
    let hasEnded = false;
    const end = () => hasEnded = true;
    work.then(end, end);
    while (!hasEnded) {
      await this.#write(address);
      await pause(PAUSE_MS);
    }
    return await work;
  }

  /** Waits for a confirmed write, and fails unless all confirmed ones are there. */
  async goOn(address: string): Promise<void> {
    await until(`${address} confirms a write`, BEGIN_SECONDS, async () => {
      return await this.#write(address) || await pause(PAUSE_MS).then(() => false);
    });
    const found = await this.#case.read(this.#site, address);
    const lost = this.#confirmed.filter((number) => !found.includes(number));
    promised(lost.length === 0, `every confirmed write is there, but not ${lost.join()}`);
  }

  async #write(address: string): Promise<boolean> {
    const number = this.#next++;
    const isConfirmed = await this.#case.write(this.#site, address, number);
    if (isConfirmed) this.#confirmed.push(number);
    return isConfirmed;
  }
}
