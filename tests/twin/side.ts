/** One service on one side of the twin, as its administrator and its clients reach it. @module */
import { type Bed, COMMAND_LIMIT_S, findPeer, NODES } from "./bed/bed.ts";
import type { Login, Reply, Request } from "./bed/client.ts";
import { FACTS, PG_CONFIG, type Service } from "./services.ts";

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
  /** Until then, the pair's first node is a plain server too. */
  isProtected = false;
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
    return await this.#run(await this.#findHost(), script);
  }

  /** Runs a script on the host that serves. It flushes, or one server could lose its files too. */
  shell(script: string): Promise<string> {
    return this.inspect(`${script}\nsync -f /`);
  }

  /** Runs a script on each host, on the standby first. */
  async everywhere(script: string): Promise<void> {
    const active = await this.#findHost();
    for (const host of active === "plain" ? [active] : [findPeer(active), active]) {
      await this.#run(host, `${script}\nsync -f /`);
    }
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
    await this.inspect(this.isProtected ? `pentad ha ${verb} ${id}` : plain);
  }

  /** Sends statements as a client. The reply does not name the address, which differs by side. */
  async ask(
    statements: string | readonly string[],
    options: Partial<Pick<Request, "login" | "session" | "isPassive" | "awaitsClose">> = {},
  ): Promise<Reply> {
    const { service } = this;
    const address = this.isProtected
      ? this.#bed.address(service)
      : this.#bed.rack.address(await this.#findHost());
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

  async #findHost(): Promise<"plain" | typeof NODES[number]> {
    if (this.name === "plain") return "plain";
    return this.isProtected ? await this.#bed.findActive(this.service) : "nodeA";
  }

  #run(host: string, script: string): Promise<string> {
    const variable = { postgresql: "PGPASSWORD", mariadb: "MYSQL_PWD", redis: "REDISCLI_AUTH" };
    const login = this.service === "nginx" || this.password === ""
      ? ""
      : `export ${variable[this.service]}='${this.password}'; `;
    return this.#bed.rack.must(host, login + script, COMMAND_LIMIT_S);
  }
}
