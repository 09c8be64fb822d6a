/**
 * The steps that `pentad deploy --replace` adds to a deployment. The daemon decides whether the dead
 * member's copies may be given up; this module does what needs a login on the new host.
 *
 * @module
 */
import type { DatabaseNeed, HostNeed } from "../../api/node/membership_node.ts";
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { workerVariables } from "../../base/shell/data_worker.ts";
import { isThere } from "../../explain/mod.ts";
import { isHandedOver } from "../../host/linux/fs/pmxcfs.ts";
import type { ProgramResult } from "../../host/linux/net/ssh.ts";
import { commandOf } from "../../host/linux/system/command.ts";
import { type Description, hasMember, readDescription } from "../../join/mod.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { databaseScripts } from "./database_scripts.ts";
import { deployFault, mustHaveFile, runThere, withCopy } from "./far_program.ts";
import { REFUSED, script } from "./host_script.ts";
import type { JoinWork } from "./work.ts";
import { isExposureWaived, PLAIN_COPY } from "../../base/replication/storage_traits.ts";
import { findEncryptedData } from "./encrypted_data.ts";

const LOOK_MS = 500;
/** Time limit for the removal of the dead member, and again for the inspection of the new host. */
const REPLACE_MS = 120_000;

export interface ReplaceOrder {
  readonly name: string | null;
  readonly places: Readonly<Record<string, string>>;
  readonly waive?: readonly string[];
}

export class Replacement {
  readonly #cli: Cli;
  readonly #work: JoinWork;
  readonly #order: ReplaceOrder;
  /** The name of the new host, and so of the member that it replaces. */
  #node = "";
  /** True if an earlier run has made the host a member. Its copies are then its own. */
  #hasJoined = false;
  #needs: readonly HostNeed[] = [];

  constructor(work: JoinWork, order: ReplaceOrder) {
    this.#cli = work.cli;
    this.#work = work;
    this.#order = order;
  }

  /** Finds every reason to refuse, before pentad is installed on the host. */
  async check(): Promise<string> {
    const there = await this.#work.far(["join", "describe"]).then(readDescription, (error) => {
      // Usually, pentad is not installed there yet.
      if (error instanceof ProblemError) return null;
      throw error;
    });
    const named = there?.cluster ? there.node : this.#order.name ?? there?.node;
    const name = named ?? await runThere(this.#work, ["uname", "-n"]);
    return await this.#checkAs(name.replace(/\..*/, ""), there);
  }

  async #checkAs(node: string, there: Description | null): Promise<string> {
    const { client } = this.#cli;
    const here = await client.get<Description>("/v1/join/describe");
    this.#node = node;
    if (there?.cluster) {
      this.#hasJoined = there.cluster.id === here.cluster?.id && hasMember(here, there);
      if (this.#hasJoined) return `the host has already joined as "${node}"`;
      const why = `the host is still a member of "${there.cluster.name}": first log in to it and ` +
        "run pentad leave";
      throw new ProblemError("join.already-member", why);
    }
    const { nodes } = await client.get<StatusDocument>("/v1/status");
    if (nodes.some(({ name, self, state }) => name === node && (self || isThere(state)))) {
      throw deployFault(`the member "${node}" is alive: only a dead one can be replaced`);
    }
    this.#needs = await this.#ask({ dry_run: true });
    const refusals = await this.#checkStorage();
    for (const need of this.#needs.filter((each) => each.kind === "database")) {
      await this.#configurationOf(need, here.node);
      const refusal = await this.#runThere(need, databaseScripts(need).check);
      if (refusal !== null) refusals.push(refusal);
    }
    if (refusals.length > 0) throw new ProblemError("join.unfit-host", refusals.join("; "));
    if (this.#needs.length === 0) return `"${node}" has no copy of a disk or database`;
    return `the host is ready for ${this.#needs.map(titleOf).join(", ")}`;
  }

  /** Returns what the new host's storage must offer. A database asks only for encryption. */
  async #listStorageNeeds(): Promise<(HostNeed & { readonly encryptedData?: string })[]> {
    const isWaived = isExposureWaived(PLAIN_COPY, this.#order.waive);
    const needs = [];
    for (const need of this.#needs) {
      if (need.kind !== "database") {
        needs.push(isWaived && need.kind === "disk" ? { ...need, encrypted: undefined } : need);
        continue;
      }
      const encryptedData = isWaived ? null : await findEncryptedData(need);
      if (encryptedData !== null) needs.push({ ...need, encryptedData });
    }
    return needs;
  }

  /** Returns the refusals of this very program on the new host, where it leaves no file behind. */
  async #checkStorage(): Promise<string[]> {
    const needs = await this.#listStorageNeeds();
    if (needs.length === 0) return [];

    const asked = needs.map((need) => ({ ...need, getsTools: isHandedOver() }));
    const output = await withCopy(this.#work, mustHaveFile(this.#cli), (path) => {
      const words = ["env", `PENTAD_CACHE=${path}.cache`, path, "successor-check"];
      return runThere(this.#work, words, encodeText(JSON.stringify(asked)));
    });
    const refusals: readonly (string | null)[] = JSON.parse(lastLine(output));
    return needs.flatMap((need, at) => refusals[at] ? `for ${titleOf(need)}, ${refusals[at]}` : []);
  }

  /** Gives the host's database servers the configuration of this host's, and no data. */
  async prepare(there: Description): Promise<string> {
    // The host's own settings take precedence over `--name`.
    if (there.node !== this.#node || there.cluster !== null) await this.#checkAs(there.node, there);
    if (this.#hasJoined) return `the host has already joined as "${this.#node}"`;
    const here = await this.#cli.client.get<Description>("/v1/join/describe");
    const done: string[] = [];
    for (const need of this.#needs.filter((each) => each.kind === "database")) {
      const { setUp } = databaseScripts(need);
      const archive = await this.#configurationOf(need, here.node);
      const unpack = script(workerVariables(this.#work.order.remotePentad), setUp.unpack);
      const refusal = await this.#runThere(need, unpack, archive);
      if (refusal !== null) throw new ProblemError("join.unfit-host", refusal);
      done.push(need.name);
    }
    if (done.length === 0) return "there is nothing to configure";
    return `the host has the configuration of ${done.join(", ")} from "${here.node}"`;
  }

  /** Returns this host's configuration of a database as an archive. */
  async #configurationOf(need: DatabaseNeed, self: string): Promise<Uint8Array> {
    const { setUp } = databaseScripts(need);
    this.#cli.mustBeHere();
    if (!need.nodes.includes(self)) {
      const where = need.nodes.join(" or ");
      throw deployFault(`run this on ${where}, which has the configuration of ${titleOf(need)}`);
    }
    const { success, stdout, stderr } = await commandOf(["sh", "-c", setUp.pack]).output();
    if (success) return stdout;
    const why = lastLine(decodeText(stderr) ?? "");
    throw deployFault(`cannot read this host's configuration of ${titleOf(need)}: ${why}`);
  }

  /** Runs a script on the new host, and returns its refusal; null if there is none. */
  async #runThere(need: HostNeed, script: string, input?: Uint8Array): Promise<string | null> {
    const result = await this.#work.ssh.run(["sh", "-c", script], input);
    return result.code === 0 ? null : `for ${titleOf(need)}, ${causeOf(result)}`;
  }

  /**
   * Removes the member that the host replaces. The member's resources start on other nodes first,
   * because a member that may still run resources cannot be removed.
   */
  async removeDead(): Promise<string> {
    const node = this.#node;
    if (this.#hasJoined) return `the host has already joined as "${node}"`;
    const { nodes } = await this.#cli.client.get<StatusDocument>("/v1/status");
    await this.#ask({ dry_run: false, confirm_dead: true });
    if (!nodes.some(({ name }) => name === node)) return `no member is called "${node}"`;
    return `the old "${node}" is confirmed dead and removed`;
  }

  async #ask(
    how: { readonly dry_run: boolean; readonly confirm_dead?: true },
  ): Promise<readonly HostNeed[]> {
    const { client, waitMs } = this.#cli;
    const limitMs = how.dry_run ? waitMs : waitMs + REPLACE_MS;
    const { needs } = await client.change<{ needs: readonly HostNeed[] }>(
      "POST",
      `/v1/config-members/${encodeURIComponent(this.#node)}/replace`,
      { json: { ...how, places: this.#order.places }, limitMs },
    );
    return needs;
  }

  /** The host's daemon prepares and checks it like any standby. This only reports the result. */
  async untilInspected(): Promise<string> {
    const node = this.#node;
    for (const end = performance.now() + REPLACE_MS;; await pause()) {
      const status = await this.#cli.client.get<StatusDocument>("/v1/status");
      const services = (status.services ?? []).filter(({ name, inspected_by: [source] }) =>
        source !== undefined &&
        (status.disks?.find((disk) => disk.name === name)?.nodes.includes(node) ?? true)
      );
      if (services.length === 0) return "there are none";
      if (!services.every(({ inspected_by }) => inspected_by.includes(node))) {
        if (performance.now() > end) return "their inspection continues; see pentad status";
        continue;
      }
      const lacks = services.flatMap(({ name, findings }) =>
        findings.filter((each) => each.node === node && each.kind === "lack" && !each.waived)
          .map(({ what, remedy }) => `${name} is NOT protected: ${what}; ${remedy}`)
      );
      lacks.forEach((line) => this.#cli.print.note(line));
      const names = services.map(({ name }) => name).join(", ");
      return lacks.length > 0
        ? "do what the lines above say"
        : `"${node}" is prepared for ${names}`;
    }
  }

  /** Waits until the host's copies are current. That may take hours, so it is no error if they are not. */
  async untilFilled(): Promise<string> {
    const { client, waitMs, waits } = this.#cli;
    const look = () => client.get<StatusDocument>("/v1/status");
    let status = await look();
    const all = copiesOn(status, this.#node);
    if (all.length === 0) return "there are none";
    // Snapshots are sent over SSH, and a ticket exchanges no keys.
    if (all.some(({ needsSsh }) => needsSsh)) await this.#work.far(["join", "trust", "--members"]);
    for (const end = performance.now() + waitMs;; status = await look()) {
      const open = copiesOn(status, this.#node).filter(({ isFilled }) => !isFilled);
      if (open.length === 0) return `"${this.#node}" has ${titlesOf(all)}`;
      if (performance.now() > end) {
        const obstacle = whyNotFilling(status, this.#node);
        if (obstacle !== null) throw deployFault(obstacle);
        const note = `copying ${titlesOf(open)} continues in the background; see pentad status`;
        if (waits) throw new ProblemError("node.timeout", note);
        return note;
      }
      await pause();
    }
  }
}

/** Why the copies on a new host cannot become current by themselves; null if they can. */
export function whyNotFilling(status: StatusDocument, node: string): string | null {
  const open = copiesOn(status, node).filter(({ isFilled }) => !isFilled);
  const state = status.nodes.find(({ name }) => name === node)?.state ?? "no member";
  const lacks = `"${node}" still lacks ${titlesOf(open)}`;
  if (!isThere(state)) return `${lacks}, and is ${state}; see pentad explain`;
  if (!status.config.writable) return `${lacks}, and the configuration cannot be changed`;
  const faults = open.flatMap(({ title, fault }) => fault ? [`${title}: ${fault}`] : []);
  return faults.length === 0 ? null : `on "${node}", ${faults.join("; ")}`;
}

/** A copy of a disk or database on the new host. */
interface Copy {
  readonly title: string;
  readonly isFilled: boolean;
  readonly fault: string | null | undefined;
  readonly needsSsh: boolean;
}

function copiesOn(status: StatusDocument, node: string): readonly Copy[] {
  const { disks = [], databases = [], scheduled_copies: scheduled = [] } = status;
  const mirrored = [
    ...disks.map((disk) => ({ ...disk, title: `the disk ${disk.name}` })),
    ...databases.map((database) => ({ ...database, title: `the database ${database.name}` })),
  ].filter(({ nodes }) => nodes.includes(node)).map(({ title, current, faults }) => ({
    title,
    isFilled: current.includes(node),
    fault: faults.find((fault) => fault.node === node)?.why,
    needsSsh: false,
  }));
  const sent = scheduled.flatMap(({ name, copies }) =>
    copies.filter((copy) => copy.node === node).map(({ as_of, fault }) => ({
      title: `the disk ${name}`,
      isFilled: as_of !== null,
      fault,
      needsSsh: true,
    }))
  );
  return [...mirrored, ...sent];
}

function titleOf(need: HostNeed): string {
  if (need.kind === "witness") return "the witness";
  return `the ${need.kind === "database" ? "database" : "disk"} ${need.name}`;
}

function titlesOf(copies: readonly Copy[]): string {
  return copies.map(({ title }) => title).join(", ");
}

function causeOf({ code, stdout, stderr }: ProgramResult): string {
  if (code === REFUSED) return lastLine(decodeText(stdout) ?? "");
  return `a command on that host exited with ${code}: ${lastLine(stderr)}`;
}

function lastLine(text: string): string {
  return text.trim().split("\n").at(-1) ?? "";
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, LOOK_MS));
}
