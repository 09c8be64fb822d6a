/** A pair with a witness, each with systemd on a kernel of its own, which DRBD needs. @module */
import { shellWord } from "../../../../mod/base/text/shell_word.ts";
import type { LabHost } from "../../../lab/host.ts";
import { Lab } from "../../../lab/lab.ts";
import { type Executable, Site } from "../site.ts";
import { UnitHost } from "./unit_host.ts";

const SHUTDOWN_LIMIT_S = 240;
const REBOOT = "systemctl start --no-block --job-mode=replace-irreversibly reboot.target";

export class LabSite extends Site<UnitHost> {
  readonly client: readonly string[];
  readonly nodes: readonly [UnitHost, UnitHost];
  readonly witness: UnitHost;
  readonly floating = "10.77.1.100";
  readonly #lab: Lab;
  /** Each host has one forwarded socket, which lasts until it goes down. */
  readonly #sockets = new Map<string, string>();

  private constructor(lab: Lab) {
    super();
    const host = (own: LabHost) =>
      new UnitHost(own.name, lab.network.address(own.name, 1), {
        command: (words) => [...own.remote, "--", ...words.map(shellWord)],
        reach: (path) => this.#forward(own, path),
        shared: { outside: lab.share, inside: "/lab" },
      });
    this.#lab = lab;
    this.client = lab.network.prefix;
    this.nodes = [host(lab.host(1)), host(lab.host(2))];
    this.witness = host(lab.host(3));
  }

  static async make(): Promise<LabSite> {
    const options = { hosts: 3, memory: "768M", diskBytes: 4 * 1024 ** 3, systemd: [1, 2, 3] };
    return new LabSite(await Lab.make(options));
  }

  /** A lab has booted when it is made. */
  open(): Promise<void> {
    return Promise.resolve();
  }

  powerOn(host: UnitHost): Promise<void> {
    this.#sockets.delete(host.name);
    return this.#find(host).boot();
  }

  powerCut(host: UnitHost): Promise<void> {
    return this.#find(host).cut();
  }

  async shutDown(host: UnitHost): Promise<void> {
    await this.#find(host).run(REBOOT);
    await this.#find(host).gone(SHUTDOWN_LIMIT_S);
  }

  providePentad({ file }: Executable): Promise<readonly string[]> {
    return this.#lab.pentad(file);
  }

  close(): Promise<void> {
    return this.#lab.close();
  }

  #find(host: UnitHost): LabHost {
    return this.#lab.host(this.hosts.indexOf(host) + 1);
  }

  async #forward(host: LabHost, path: string): Promise<string> {
    const socket = this.#sockets.get(host.name) ?? await host.forward(path);
    this.#sockets.set(host.name, socket);
    return socket;
  }
}
