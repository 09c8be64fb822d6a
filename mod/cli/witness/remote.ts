/** Installs the witness server on another machine over SSH, and gets a ticket from it. @module */
import type { WitnessPlace } from "../../api/node/storage_node.ts";
import { EXIT, ProblemError } from "../../base/problem/problem.ts";
import { smallText } from "../../host/linux/fs/files.ts";
import { BOOT_ID } from "../../host/witness/machine_mark.ts";
import { ADDRESSES_MAX } from "../../host/witness/server_ticket.ts";
import type { Cli } from "../cli.ts";
import { sshTarget } from "../commands/join/ssh.ts";
import { ticketOf } from "../commands/storage/witness_place.ts";
import { mustFitMachine, mustHaveFile, runThere, withCopy } from "../join/far_program.ts";
import { LOGIN_STEPS } from "../join/steps.ts";
import { type JoinOrder, JoinWork } from "../join/work.ts";
import { withRemedy } from "../remedy.ts";

/** The fingerprint of the machine's key, and the option that gives it. */
type KeyOption = Required<Pick<JoinOrder, "fingerprint" | "fingerprintOption">>;

/**
 * A pentad that the machine already has is never replaced: it may serve other clusters, or be built for
 * another processor.
 */
export class RemoteWitness implements Disposable {
  readonly login: JoinWork;
  /** Its line in a plan. */
  readonly does: string;
  readonly #host: string;

  private constructor(login: JoinWork) {
    this.login = login;
    this.#host = login.order.target.host;
    this.does =
      `install and start the witness server on "${this.#host}", and give it the third vote`;
  }

  /** Returns null unless `place` is `USER@HOST`. The user's name sets it apart from a disk's UUID. */
  static parse(cli: Cli, place: string, key: KeyOption): RemoteWitness | null {
    if (/^[^/@]+@/.test(place)) {
      const order = { ...key, target: sshTarget(place), remotePentad: ["pentad"], disk: null };
      return new RemoteWitness(new JoinWork(cli, order));
    }
    if (key.fingerprint === null) return null;
    throw new ProblemError("cli.usage", `${key.fingerprintOption} needs the witness root@HOST`);
  }

  /** Logs in, and throws if the machine cannot be the witness. `newcomer` is about to become a node. */
  async check(newcomer?: JoinWork): Promise<string> {
    const { login } = this;
    for (const step of LOGIN_STEPS) await step.run(login);
    if (await runThere(login, ["id", "-u"]) !== "0") throw this.#unfit("needs a login as root");
    if (!await this.#succeeds("test", "-d", "/run/systemd/system")) {
      throw this.#unfit("does not run systemd: run pentad witness serve there, and use a ticket");
    }

    const readBootId = (host: JoinWork) => runThere(host, ["cat", BOOT_ID]);
    const nodes = [smallText(BOOT_ID).trim(), newcomer && await readBootId(newcomer)];
    if (nodes.includes(await readBootId(login))) {
      throw this.#unfit("is a node, or a container on one, and would fail together with it");
    }

    if (await this.#hasPentad()) {
      await login.far(["witness", "install", "--dry-run"], undefined, [EXIT.ok, EXIT.changes]);
      return `"${this.#host}" keeps the pentad that it has`;
    }
    mustHaveFile(login.cli);
    const remedy = "copy the pentad for that processor there, run ./pentad witness install, and " +
      "repeat this command; nothing was changed";
    return `"${this.#host}" is ${await mustFitMachine(login, remedy)}`;
  }

  /** Returns a new ticket. It names the addresses that this host uses, which may be those of a NAT. */
  async install(): Promise<WitnessPlace> {
    const { login } = this;
    const install = (program: string) => runThere(login, [program, "--json", "witness", "install"]);
    if (await this.#hasPentad()) await install("pentad");
    else await withCopy(login, mustHaveFile(login.cli), install);

    const { lookup } = await import("node:dns/promises");
    const found = await lookup(this.#host, { all: true });
    const addresses = found.map(({ address }) => address).slice(0, ADDRESSES_MAX);
    const answer = await login.far(["witness", "ticket", "--address", ...addresses]);
    return ticketOf(String(Object(answer).ticket));
  }

  [Symbol.dispose](): void {
    this.login.close();
  }

  #hasPentad(): Promise<boolean> {
    return this.#succeeds("sh", "-c", "command -v pentad");
  }

  async #succeeds(...words: readonly string[]): Promise<boolean> {
    return (await this.login.ssh.run(words)).code === 0;
  }

  #unfit(why: string): ProblemError {
    const error = new ProblemError("storage.witness-unfit", `"${this.#host}" ${why}`);
    return withRemedy(error, "correct that, or choose another machine; nothing was changed");
  }
}
