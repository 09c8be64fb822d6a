/** Everything that the hosts of a simulated cluster share. @module */
import { SimDisks } from "./disks/disk.ts";
import { SimHost, type Surroundings } from "./host/host.ts";
import { SimNetwork } from "./network/network.ts";
import { SimPlant } from "./plant.ts";
import { SimPower } from "./host/power.ts";
import { TcpWorld } from "./network/tcp.ts";
import { UdpSockets } from "./network/udp.ts";
import type { World } from "./world.ts";

/** Network, disks, resources, and the hosts that use them. */
export class SimSite implements Surroundings {
  readonly world: World;
  readonly network: SimNetwork;
  readonly udp: UdpSockets;
  readonly tcp: TcpWorld;
  readonly disks: SimDisks;
  readonly plant: SimPlant;
  readonly power: SimPower;
  readonly hosts: SimHost[] = [];

  constructor(world: World) {
    this.world = world;
    this.network = new SimNetwork(world);
    this.udp = new UdpSockets(this.network);
    this.tcp = new TcpWorld(this.network);
    this.disks = new SimDisks(world);
    this.plant = new SimPlant(world);
    this.power = new SimPower(world, (name) => this.hosts.find((host) => host.name === name));
  }

  /**
   * Adds a host that is powered on but has no daemon yet. `links` holds its address on each link.
   */
  addHost(name: string, links: readonly string[]): SimHost {
    const host = new SimHost(this, { index: this.hosts.length, name, links });
    this.hosts.push(host);
    return host;
  }
}
