/** A compose project on the lab's hosts, in one of the shapes of popular applications. @module */
import { shellWord } from "../../../mod/base/text/shell_word.ts";
import { ran } from "../../../scripts/lab/shell.ts";
import { BUILD_IMAGES, IDLE, type Shape } from "../../host/compose/shapes.ts";
import { shellBlocks } from "../../support/manual.ts";
import { Client } from "./case.ts";
import type { Site } from "./site.ts";

export type Engine = "docker" | "podman";

/** A lab host's kernel has no IPv4 tables for nftables. */
const LEGACY_TABLES = `for each in iptables ip6tables; do
  ln -sf /usr/sbin/$each-legacy /etc/alternatives/$each
  ln -sf /usr/sbin/$each-legacy-save /etc/alternatives/$each-save
  ln -sf /usr/sbin/$each-legacy-restore /etc/alternatives/$each-restore
done`;
/**
 * A lab host's root is an overlay already, so the engines keep their data elsewhere. If docker has to
 * enable forwarding itself, it drops the packets for podman's containers.
 */
export const SET_UP: Readonly<Record<Engine, string>> = {
  docker: `${LEGACY_TABLES}
mkdir -p /etc/docker /etc/systemd/system/docker.service.d
echo '{"data-root": "/disk/docker"}' >/etc/docker/daemon.json
printf '%s\\n' '[Service]' 'ExecStartPre=sysctl -w net.ipv4.ip_forward=1' \\
  >/etc/systemd/system/docker.service.d/lab.conf
systemctl daemon-reload
systemctl --quiet enable --now docker`,
  podman: `${LEGACY_TABLES}
printf '%s\\n' '[storage]' 'driver="overlay"' 'runroot="/run/containers/storage"' \\
  'graphroot="/disk/podman"' >/etc/containers/storage.conf`,
};

/** A lab host takes seconds for each container, so the large project has fewer here. */
const LATER_WORKERS = /^ {2}worker-([2-9]|\d\d): .*\n/gm;

/** Builds the images that all projects of an engine share. */
export function buildImages(engine: Engine, version: string): string {
  return `docker() { command ${engine} "$@"; }; set -- ${version}\n${BUILD_IMAGES}`;
}

export class Project {
  readonly name: string;
  readonly engine: Engine;
  readonly address: string;
  readonly client: Client;
  readonly #site: Site;
  readonly #shape: Shape;
  readonly #ports: ReadonlyMap<string, number>;

  constructor(site: Site, shape: Shape, engine: Engine, number: number) {
    this.name = shape.name;
    this.engine = engine;
    this.address = `10.77.1.${110 + number}`;
    this.#site = site;
    this.#shape = shape;
    const services = new Set(shape.data.map((place) => place.split(":")[0] ?? ""));
    this.#ports = new Map([...services].map((service, at) => [service, 8100 + 10 * number + at]));
    this.client = new Client(site, {
      write: async (_, address, line) => !(await this.#logs(address, line)).includes(null),
      read: async (_, address) => {
        const logs = (await this.#logs(address, "")).map((log) => log?.split("\n") ?? []);
        return (logs[0] ?? []).filter((line) => logs.every((log) => log.includes(line))).map(
          Number,
        );
      },
    });
  }

  /** Writes the files, and starts the project as its user would. */
  get install(): string {
    const files = Object.entries(this.#shape.files).map(([given, text]) => {
      const path = shellWord(`/srv/${given.replace(/^project/, this.name)}`);
      return `mkdir -p "$(dirname ${path})"; printf %s ${shellWord(this.#served(text))} >${path}`;
    });
    const compose = this.engine === "podman"
      ? 'podman-compose "$@"'
      : 'if command -v docker-compose; then docker-compose "$@"; else docker compose "$@"; fi';
    return `${files.join("\n")}
docker() { command ${this.engine} "$@"; }; compose() { ${compose}; }
cd /srv/${this.name}; ${this.#shape.up}`;
  }

  /** The manual's command, with this project's file and address. */
  get protect(): string {
    const [block = ""] = shellBlocks("protect.md", "A compose project");
    const file = Object.keys(this.#shape.files).find((path) => /compose\.ya?ml$/.test(path)) ?? "";
    const command = block.replace(/192\.0\.2\.\d+/, this.address)
      .replace("compose.yaml", file.replace("project/", ""));
    return `cd /srv/${this.name}; ${command.trim()} --yes --size 32M`;
  }

  get update(): string {
    const [block = ""] = shellBlocks("compose.md", "Updating the application");
    return block.replace("shop", this.name).trim();
  }

  get unprotect(): string {
    const [block = ""] = shellBlocks("protect.md", "The way back");
    return `${block.replace("nginx", this.name).trim()} --yes`;
  }

  /** Lists its containers that run. */
  get running(): string {
    return `${this.engine} ps --quiet --filter label=com.docker.compose.project=${this.name}`;
  }

  /** The version of the image that the service `web` runs. */
  async version(address: string): Promise<string | null> {
    return (await this.#get(address, "web", "version"))?.trim() ?? null;
  }

  /** Gives each service with data a web server and a port. */
  #served(text: string): string {
    if (!text.includes(IDLE)) return text;
    return text.replaceAll(IDLE, "httpd -f -h /").replace(LATER_WORKERS, "")
      .replace(/^ {2}(\w+):\n(?= {4})/gm, (line, service) => {
        const port = this.#ports.get(service);
        return port === undefined ? line : `${line}    ports: ["${port}:80"]\n`;
      });
  }

  /** Adds the line to each place with data, and returns what each has. */
  #logs(address: string, line: number | ""): Promise<(string | null)[]> {
    return Promise.all(this.#shape.data.map((place) => {
      const [service = "", path] = place.split(":");
      return this.#get(address, service, `cgi-bin/log?${path}=${line}`);
    }));
  }

  async #get(address: string, service: string, path: string): Promise<string | null> {
    const options = ["--noproxy", "*", "-sf", "--connect-timeout", "5", "--max-time", "60"];
    const url = `http://${address}:${this.#ports.get(service)}/${path}`;
    const { code, out } = await ran([...this.#site.lab.network.prefix, "curl", ...options, url]);
    return code === 0 ? out : null;
  }
}
