/** One service on one side of the twin, as its administrator and its clients reach it. @module */
import { type Bed, COMMAND_LIMIT_S, findPeer, type Node, ONE_SERVER } from "./bed/bed.ts";
import type { Login, Reply, Request } from "./bed/client.ts";
import { DISK_MIB } from "./bed/shared_disk.ts";
import { FACTS, PG_CONFIG, type Service } from "./services/all.ts";

/** A server that has already gone has closed its connections by then, or never will. */
const CLOSE_LIMIT_MS = 20_000;

const CONSOLES: Readonly<Record<Service, string>> = {
  postgresql: "runuser -u postgres -- psql -XAtqw -v ON_ERROR_STOP=1 shop <<'END'\n%\nEND",
  mariadb: "mariadb -BN shop <<'END'\n%\nEND",
  redis: "xargs -L 1 redis-cli -e <<'END'\n%\nEND",
  nginx: "xargs -L 1 nginx <<'END'\n%\nEND",
};

export class Side {
  /** The administrator's password; for Redis, the application's too. */
  password: string;
  isProtected = false;
  isUnmanaged = false;
  /** While the pair's service is unprotected or unmanaged, this node is a plain server too. */
  home: Node = "nodeA";
  readonly #bed: Bed;
  readonly name: "plain" | "pair";
  readonly service: Service;

  constructor(bed: Bed, name: "plain" | "pair", service: Service) {
    this.#bed = bed;
    this.name = name;
    this.service = service;
    this.password = service === "redis" ? "secret" : "";
  }

  /** Runs statements in the service's own console, on the host that serves. */
  async admin(statements: string): Promise<string> {
    return await this.inspect(CONSOLES[this.service].replace("%", () => statements));
  }

  /** Runs a script on the host that serves, without flushing anything. */
  async inspect(script: string): Promise<string> {
    return await this.#bed.rack.must(...await this.route(this.#logIn(script)), COMMAND_LIMIT_S);
  }

  /** Runs a script on the host that serves. It flushes, or one server could lose its files too. */
  async shell(script: string): Promise<string> {
    return await this.#bed.shell(...await this.route(this.#logIn(script)));
  }

  /** Runs a script on each host, on the standby first. */
  async onEachHost(script: string): Promise<void> {
    const active = await this.findHost();
    for (const host of active === "plain" ? [active] : [findPeer(active), active]) {
      await this.#bed.shell(host, this.#logIn(script));
    }
  }

  /** Runs a script on each host, and later on any that replaces one. */
  async everywhere(script: string): Promise<void> {
    await this.onEachHost(script);
    if (this.name === "pair") this.#bed.provisioning.push(script);
  }

  /** Runs a recipe with commands of pentad. Only the manual's example address and size are replaced. */
  follow(recipe: string): Promise<string> {
    const script = recipe.replace("192.0.2.10", this.#bed.address(this.service))
      .replace("--size 1G", `--size ${DISK_MIB}M`);
    if (this.isProtected) return this.#bed.inTurn(() => this.shell(script));
    return this.shell(`PATH=${ONE_SERVER}:$PATH\n${script}`);
  }

  /** Adds lines to the configuration, where Debian wants local settings. */
  async configure(name: string, lines: string): Promise<void> {
    const file = {
      postgresql: `${PG_CONFIG}/conf.d/${name}.conf`,
      mariadb: `/etc/mysql/mariadb.conf.d/70-${name}.cnf`,
      redis: "/etc/redis/redis.conf",
      nginx: `/etc/nginx/shop.d/${name}.conf`,
    }[this.service];
    const section = this.service === "mariadb" ? "[mariadbd]\n" : "";
    await this.shell(`cat >> ${file} <<'END'\n${section}${lines}\nEND`);
  }

  async control(verb: "reload" | "restart"): Promise<void> {
    const { units: [, unit], resources: [, id] } = FACTS[this.service];
    // systemd would refuse several restarts in a few seconds, which no person makes.
    const plain = `systemctl reset-failed ${unit}; systemctl ${verb} ${unit}`;
    await this.inspect(this.#isManaged ? `pentad ha ${verb} ${id}` : plain);
  }

  /** Sends statements as a client. The reply does not name the address, which differs by side. */
  async ask(
    statements: string | readonly string[],
    options: Partial<Pick<Request, "login" | "session" | "isPassive" | "awaitsClose">> = {},
  ): Promise<Reply> {
    const { service } = this;
    const address = await this.findAddress();
    const usual: Login = service === "redis" ? { password: this.password } : {};
    const { isOk, text } = await this.#bed.client.send({
      ...options,
      service,
      address,
      statements: [statements].flat(),
      login: { ...usual, ...options.login },
      session: options.session && `${service} ${address} ${options.session}`,
    }, options.awaitsClose ? CLOSE_LIMIT_MS : undefined);
    return { isOk, text: text.replaceAll(address, "SERVER") };
  }

  async findHost(): Promise<"plain" | Node> {
    return this.name === "plain" ? "plain" : await this.findNode();
  }

  /** Returns the node that has the pair's service. */
  async findNode(): Promise<Node> {
    return this.#isManaged ? await this.#bed.findActive(this.service) : this.home;
  }

  /** Returns what to run where, so that a script runs beside the service. */
  protected async route(script: string): Promise<[host: string, script: string]> {
    return [await this.findHost(), script];
  }

  protected async findAddress(): Promise<string> {
    if (this.isProtected) return this.#bed.address(this.service);
    return this.#bed.rack.address(await this.findHost());
  }

  get #isManaged(): boolean {
    return this.isProtected && !this.isUnmanaged;
  }

  #logIn(script: string): string {
    const variable = { postgresql: "PGPASSWORD", mariadb: "MYSQL_PWD", redis: "REDISCLI_AUTH" };
    const login = this.service === "nginx" || this.password === ""
      ? ""
      : `export ${variable[this.service]}='${this.password}'; `;
    return login + script;
  }
}
