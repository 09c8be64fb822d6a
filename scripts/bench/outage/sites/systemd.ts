/** A pair with a witness, in namespaces with systemd. A power cut loses unflushed writes. @module */
import { Rack } from "../../../../tests/support/rack.ts";
import { type Executable, Site } from "../site.ts";
import { UnitHost } from "./unit_host.ts";

const NAMES = ["nodeA", "nodeB", "witness", "client"];
const PREPARE = "mount --make-rshared /";

export class SystemdSite extends Site<UnitHost> {
  readonly client: readonly string[];
  readonly nodes: readonly [UnitHost, UnitHost];
  readonly witness: UnitHost;
  readonly floating: string;
  readonly #rack: Rack;

  private constructor(rack: Rack) {
    super();
    const host = (name: string) =>
      new UnitHost(name, rack.address(name), {
        command: (words) => [...rack.host(name).prefix, "LC_ALL=C.UTF-8", ...words],
        reach: (path) => Promise.resolve(rack.host(name).resolvePath(path)),
        shared: { outside: rack.given, inside: "/given" },
      });
    this.#rack = rack;
    this.client = rack.enterNetwork("client");
    this.nodes = [host("nodeA"), host("nodeB")];
    this.witness = host("witness");
    this.floating = rack.spareAddress(0);
  }

  static async make(): Promise<SystemdSite> {
    return new SystemdSite(await Rack.make({ names: NAMES }));
  }

  async open(): Promise<void> {
    for (const host of this.hosts) {
      await this.powerOn(host);
      // These would come from this machine's own servers.
      await host.shell("rm -rf /etc/postgresql/* /var/lib/postgresql/* /var/lib/etcd");
    }
  }

  powerOn({ name }: UnitHost): Promise<void> {
    return this.#rack.boot(name, PREPARE);
  }

  powerCut({ name }: UnitHost): Promise<void> {
    return this.#rack.cutPower(name);
  }

  async shutDown({ name }: UnitHost): Promise<void> {
    await this.#rack.host(name).shutDown("reboot");
    await this.#rack.cutPower(name);
  }

  async providePentad({ file }: Executable): Promise<readonly string[]> {
    await Deno.copyFile(file, `${this.#rack.given}/pentad`);
    return ["env", "PENTAD_CACHE=/given/cache", "/given/pentad"];
  }

  close(): Promise<void> {
    return this.#rack.close();
  }
}
