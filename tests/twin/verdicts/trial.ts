/**
 * Puts verdicts to the test. Each host installs the packages itself. An administrator protects each
 * service, and follows the printed remedies. Then its host loses power. A service may be refused or
 * doubted, but one that "survives" must give its real client the same answer as before.
 *
 * @module
 */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import { isSkipped } from "../../support/skip.ts";
import { Bed, COMMAND_LIMIT_S, findMissing, finishAll, type Node, NODES } from "../bed/bed.ts";
import { provideDebianRoot } from "../bed/debian_root.ts";
import { buildPackage } from "../packages.ts";
import { ADD_TUN, ADD_USER } from "../servers/services/clients.ts";
import type { OfficeService } from "../servers/services/services.ts";
import { poll } from "../twin.ts";

export interface UnitService extends OfficeService {
  readonly unit: string;
  /** The client's packages. */
  readonly clients?: string;
  /** What configuration management has done on both hosts. */
  readonly everywhere?: string;
  /** What its administrator does on each node, instead of any printed command, unless it survives. */
  readonly byHand?: Readonly<Partial<Record<Node, string>>>;
  /** True if one command must protect it, without a warning. */
  readonly isEffortless?: true;
}

type Services = Readonly<Record<string, UnitService>>;

const MISSING = await findMissing();
const COMMON_PACKAGES = "openssh-server nftables iputils-ping nodejs git";
const APT = "apt-get install -qqy --no-download --no-install-recommends";
const OWN_NETWORK =
  "mount --bind /proc/sys/net /proc/sys/net; mount -o remount,rw,bind /proc/sys/net";
/** The client logs in to whichever host has the service. The nodes cannot log in to each other. */
const REDIRECT_SSH = `export GIT_SSH_COMMAND="ssh -o StrictHostKeyChecking=no -o HostName=$SERVER"
  ssh() { command $GIT_SSH_COMMAND "$@"; }`;
const SURVIVES = /survives the loss of any one host/;
const REMEDY = /(?:on (node.), |on its host, |fix:? +|; then )run ([^;\n]+)/g;
const ALTERNATIVE = /(; or |protect the whole server).*/g;
/** An administrator gives up after so many rounds of remedies. */
const ROUNDS_MAX = 3;
const CLIENT_LIMIT_S = 30;

/** Turns a service of the whole server's tests into one that is protected as a unit. */
export function adaptService(
  service: OfficeService | undefined,
  own: Partial<UnitService> & Pick<UnitService, "unit">,
): UnitService {
  return { ...service ?? assert.fail(`${own.unit} has no such service`), ...own };
}

/** Returns a root that has the services and their clients only in apt's cache. */
export function provideRoot(name: string, services: Services): Promise<string> {
  const cached = Object.values(services).flatMap(({ packages, clients }) => [packages, clients]);
  return provideDebianRoot(COMMON_PACKAGES, `verdicts-${name}`, cached.filter(Boolean).join(" "));
}

export function testVerdicts(
  name: string,
  services: Services,
  prepare?: (bed: Bed) => Promise<void>,
): void {
  const title = `of ${name} services, each one that survives by its verdict really does`;
  Deno.test({ name: title, ignore: isSkipped(title, MISSING) }, async () => {
    await using cleanup = new AsyncDisposableStack();
    const folder = Deno.makeTempDirSync({ prefix: "pentad-twin-" });
    cleanup.defer(() => Deno.remove(folder, { recursive: true }));
    const bed = await Bed.make({
      root: await provideRoot(name, services),
      disks: Object.keys(services).length,
      diskMib: 1024,
      hostDiskGib: 20,
      prepareBoot: () => `${ADD_TUN}\n${OWN_NETWORK}`,
    });
    cleanup.defer(() => bed.close());
    await bed.open(await buildPackage(folder), []);
    await prepare?.(bed);
    await installPackages(bed, Object.values(services));

    const trials = Object.entries(services).map(([name, service], at) =>
      new Trial(bed, { ...service, name, address: bed.rack.spareAddress(at) })
    );
    for (const trial of trials) await trial.install();
    await finishAll(trials.map((trial) => trial.fill()));
    for (const trial of trials) await trial.protect();
    await finishAll(trials.map((trial) => trial.use()));
    console.log((await bed.run("nodeB", "pentad status -o table")).out);

    // Several services confirm a write without a flush, on any machine.
    await bed.shell("nodeA", "sync -f /var/lib/pentad-services/*");
    await bed.cutPower("nodeA");
    await finishAll(trials.map((trial) => trial.judge()));
    assert.ok(trials.some(({ isPromised }) => isPromised), "no verdict was put to the test");
  });
}

/** With the same order on both hosts, accounts get the same IDs, so few services are refused. */
async function installPackages(bed: Bed, services: readonly UnitService[]): Promise<void> {
  const list = (field: "packages" | "clients") => services.map((each) => each[field]).join(" ");
  await bed.shell(
    "client",
    "ssh-keygen -qt ed25519 -N '' -f ~/.ssh/id_ed25519; cp ~/.ssh/id_ed25519.pub /given/keys",
  );
  const script = `rm -f /etc/rc?.d/*; ${APT} ${list("packages")}; ${ADD_USER}
    ${services.map(({ everywhere }) => everywhere).join("\n")}
    install -Dm 600 /given/keys /root/.ssh/authorized_keys; systemctl -q enable --now ssh`;
  await finishAll([
    bed.rack.must("client", `${APT} ${list("clients")}`),
    ...NODES.map((node) => bed.rack.must(node, script)),
  ]);
}

class Trial {
  /** True if pentad has ever said that the service survives. */
  isPromised = false;
  readonly #bed: Bed;
  readonly #service: UnitService & { readonly name: string; readonly address: string };
  #commands = 0;
  #wasUsable = false;
  #answer: string | null = null;
  /** Null if the service was refused. */
  #verdict: string | null = null;

  constructor(bed: Bed, service: UnitService & { name: string; address: string }) {
    this.#bed = bed;
    this.#service = service;
  }

  async install(): Promise<void> {
    const { unit, install } = this.#service;
    const host = this.#bed.rack.address("nodeA");
    const script =
      `systemctl stop ${unit} || :; systemctl reset-failed\n${install}\nsystemctl -q enable --now ${unit}`;
    await this.#bed.shell("nodeA", withVariables(host, script));
  }

  /** The service has data and a working client before pentad hears of it. */
  async fill(): Promise<void> {
    this.#answer = await this.#visit(this.#bed.rack.address("nodeA"), "early");
    assert.notEqual(this.#answer, null, `${this.#service.name} does not work on one server`);
  }

  async protect(): Promise<void> {
    const { name, unit, address, isEffortless, byHand = {} } = this.#service;
    let command = `pentad protect ${unit} --name ${name} --address ${address}`;
    let said = await this.#type("nodeA", command);
    if (isEffortless) assert.match(said, SURVIVES);

    for (const [node, script] of Object.entries(byHand)) {
      if (this.isPromised) return;
      await this.#type(node, `SERVER=${address}; ${script}`);
      if (!this.isPromised) said = await this.#type("nodeA", command);
    }

    for (let round = 0; round < ROUNDS_MAX && !this.isPromised; round++) {
      const remedies = [...said.replace(ALTERNATIVE, "").matchAll(REMEDY)];
      const options = /repeat the command with( [^;\n]+)/.exec(said)?.[1] ?? "";
      if (remedies.length === 0 && options === "") break;
      command += options;
      for (const [, node = "nodeA", remedy = ""] of remedies) await this.#type(node, remedy);
      if (!this.isPromised) said = await this.#type("nodeA", command);
    }
  }

  /** Lets the client work at the service's address, and reads the verdict before and after that. */
  async use(): Promise<void> {
    const { name, address, isEffortless } = this.#service;
    await this.#readVerdict();
    if (this.#verdict === null) return;

    const answer = await this.#visit(address, "late");
    await this.#readVerdict();
    this.#wasUsable = answer !== null;
    this.#answer = answer ?? this.#answer;

    if (!isEffortless) return;
    const { advice = [] } = await this.#bed.readStatus("nodeB") ?? {};
    assert.deepEqual(
      advice.filter(({ grade, what }) => grade !== "note" && what.includes(name)),
      [],
    );
  }

  async judge(): Promise<void> {
    const { name, address, read } = this.#service;
    if (this.#verdict === null) return console.log(`RESULT ${name}: refused`);

    await until(`nodeB has the address of ${name}`, COMMAND_LIMIT_S, async () => {
      return (await this.#bed.rack.run("client", `ping -c1 -w2 ${address}`)).code === 0;
    });
    const answer = await this.#ask(address, read);
    const outcome = answer === this.#answer ? "the same answer" : JSON.stringify(answer);
    console.log(
      `RESULT ${name}: after ${this.#commands} commands, ${this.#verdict}; the client gets ${outcome}`,
    );
    if (!this.isPromised) return;
    assert.ok(this.#wasUsable, `no client could use ${name} at its address`);
    assert.equal(answer, this.#answer, `${name} does not survive`);
  }

  async #readVerdict(): Promise<void> {
    const { resources } = await this.#bed.readStatus("nodeB") ?? assert.fail("no status");
    const protection = resources.find(({ id }) => id === `ip:${this.#service.name}`)?.protection;
    const survives = protection?.code === "ha.protected";
    this.isPromised ||= survives;
    this.#verdict = survives ? "survives" : protection?.reason ?? null;
  }

  async #type(node: string, command: string): Promise<string> {
    const agreed = command.replace(
      /\b(pentad (un)?protect|pentad service fetch|apt-get install)/g,
      "$& --yes",
    );
    const { code, out } = await this.#bed.run(node, `exec 2>&1; ${agreed}`, 2 * COMMAND_LIMIT_S);
    console.log(`${node}# ${agreed}\n${out}\n[exit ${code}]`);
    this.#commands++;
    this.isPromised ||= SURVIVES.test(out);
    return out;
  }

  /** Stores a word. Returns the next answer, or null unless that has all the words. */
  async #visit(server: string, mark: string): Promise<string | null> {
    const { read, write } = this.#service;
    if (write === undefined) return await this.#ask(server, read);
    if (await this.#ask(server, `MARK=${mark}; ${write}`) === null) return null;
    const answer = await this.#ask(server, read);
    return answer?.includes(mark) && answer.includes("early") ? answer : null;
  }

  /** Returns a client's first answer, or null. It cannot connect until its service has started. */
  async #ask(server: string, script: string): Promise<string | null> {
    const whole = withVariables(server, `${REDIRECT_SSH}\n${script}`);
    let answer: string | null = null;
    const [failure] = await poll(COMMAND_LIMIT_S / 2, async () => {
      const { code, out, err } = await this.#bed.rack.run("client", whole, CLIENT_LIMIT_S);
      answer = code === 0 ? out : null;
      return code === 0 ? [] : [`${this.#service.name}: exit ${code}: ${(out + err).slice(-400)}`];
    });
    if (failure !== undefined) console.log(failure);
    return answer;
  }
}

function withVariables(server: string, script: string): string {
  return `cd /root; SERVER=${server}; NET=\${SERVER%.*}\n${script}`;
}
