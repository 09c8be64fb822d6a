/**
 * Watches a protected service as its clients see it. The node that runs it has another node ask it,
 * records the evidence, and has it restarted if it hangs. The other node's word alone restarts nothing,
 * because the fault may be in that node, or on the way.
 *
 * @module
 */
import { type Hang, HangDetector } from "../../base/requirements/hangs.ts";
import type { Traffic } from "../../base/requirements/inspector_calls.ts";
import { awaitsPort } from "../../base/requirements/ports.ts";
import {
  DIRECT_CLIENTS_MAX,
  type HostFinding,
  NO_CLIENTS,
  type RequirementsRecord,
} from "../../base/requirements/record.ts";
import type { Millis } from "../../base/time.ts";
import { listEvidence, type Reply } from "../../explain/services/answers.ts";
import type { ClientRequest } from "../../operations/control/calls.ts";
import type { RecordEdit } from "./records.ts";

const LOOK_MS: Millis = 20_000;
const COMMAND_MS: Millis = 30_000;
const RARELY_MS: Millis = 300_000;
/** The pauses after the first failures. fail2ban bans a host for five wrong logins in ten minutes. */
const RETRIES_MS: readonly Millis[] = [10_000, 30_000];
/** Three failures in ten minutes would be a crash loop, which moves the service. */
const RESTART_PAUSE_MS: Millis = 310_000;
/** A server that hangs may ignore its stop, and a stop that times out would fence the node. */
const KILL_MS: Millis = 60_000;
const CLIENT_KEPT_MS: Millis = 3_600_000;
const HANG_KEY = "hang";

export interface ClientParts {
  readonly name: string;
  readonly node: string;
  readonly now: () => Millis;
  readonly isActive: () => boolean;
  /** Returns null if the service cannot be asked. */
  readonly describe: () => ClientRequest | null;
  readonly listPeers: () => readonly string[];
  /** Returns null if that node does not answer. */
  readonly askFrom: (node: string, request: ClientRequest) => Promise<Reply | null>;
  /** Returns null for a service without units of its own. */
  readonly readTraffic: () => Promise<Traffic | null>;
  /** Returns false if the restart is refused, as while HA is disarmed. */
  readonly restart: (hang: Hang) => Promise<boolean>;
  readonly kill: (pid: number) => void;
  readonly read: () => RequirementsRecord;
  readonly update: (edit: RecordEdit) => Promise<void>;
}

/** The results of one request to one run of the service. */
interface Series {
  readonly key: string;
  dueAt: Millis;
  failures: number;
  hasPassed: boolean;
  lastAnswer?: string | undefined;
  /** Null until there is a result that could replace the recorded one. */
  findings: readonly HostFinding[] | null;
}

export class ClientWatch {
  /** When the service last answered another node from this one. */
  answeredAt: string | null = null;
  readonly #parts: ClientParts;
  readonly #hangs = new HangDetector();
  /** When each direct client was last seen. */
  readonly #clients = new Map<string, Millis>();
  #series: Series | null = null;
  #traffic: Traffic | null = null;
  #hang: Hang | null = null;
  #restart = { at: -Infinity, why: "", inodes: [] as readonly string[] };
  /** Only the first answer of a stay on this node and its last one are worth a commit. */
  #firstAnswerAt: string | null = null;
  #lookAt = -Infinity;
  #isBusy = false;

  constructor(parts: ClientParts) {
    this.#parts = parts;
  }

  /** Does what is due. Must be called frequently. */
  async tend(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    await (this.#parts.isActive() ? this.#watch() : this.#leave()).finally(() => {
      this.#isBusy = false;
    });
  }

  /** Asks from a host that does not run the service, or from this one if no other answers. */
  async ask(request: ClientRequest): Promise<Reply> {
    const { node, isActive, listPeers, askFrom } = this.#parts;
    for (const client of [...isActive() ? listPeers() : [], node]) {
      const reply = await askFrom(client, request);
      if (reply === null) continue;
      if (client !== node && isActive() && listEvidence(reply).length > 0) {
        this.answeredAt = new Date().toISOString();
        this.#firstAnswerAt ??= this.answeredAt;
      }
      return { ...reply, client };
    }
    return { answers: {} };
  }

  async #watch(): Promise<void> {
    const { now, describe, read, isActive } = this.#parts;
    const isLooking = now() >= this.#lookAt;
    if (isLooking) await this.#look();

    const request = describe();
    const key = JSON.stringify([request, this.#traffic?.run]);
    if (this.#series?.key !== key) {
      this.#series = { key, dueAt: -Infinity, failures: 0, hasPassed: false, findings: null };
    }
    const series = this.#series;
    const isStarting = read().requirements.some((need) =>
      awaitsPort(need) && need.kind !== "unreplicated"
    );
    const isAsking = now() >= series.dueAt && !isStarting;
    if (!isLooking && !isAsking) return;

    const silence = isAsking ? await this.#probe(request, series) : null;
    if (!isActive() || describe()?.command !== request?.command) return;
    await this.#end(this.#hang ?? silence);
    await this.#record(series.findings);
  }

  async #look(): Promise<void> {
    const { now, readTraffic } = this.#parts;
    this.#lookAt = now() + LOOK_MS;
    this.#traffic = await readTraffic();
    this.#hang = this.#traffic && this.#hangs.note(this.#traffic, now());

    const recorded = this.#series === null ? this.#parts.read().clients?.direct ?? [] : [];
    for (const [client, at] of this.#clients) {
      if (now() - at > CLIENT_KEPT_MS) this.#clients.delete(client);
    }
    for (const client of [...recorded, ...this.#traffic?.directClients ?? []]) {
      const fits = this.#clients.has(client) || this.#clients.size < DIRECT_CLIENTS_MAX;
      if (fits) this.#clients.set(client, now());
    }
  }

  /** Asks the service. Returns a hang if a command that has passed now gets no answer on any host. */
  async #probe(request: ClientRequest | null, series: Series): Promise<Hang | null> {
    const { node, now, askFrom } = this.#parts;
    const reply = request === null ? { answers: {} } : await this.ask(request);
    const { answer } = reply.check ?? {};
    // A host cannot even reach the ports of a whole server that it runs.
    const isTelling = request !== null && (reply.client !== node || answer !== undefined);
    const finding = isTelling ? judgeReply(reply, request) : null;
    series.failures = finding === null ? 0 : series.failures + 1;
    series.hasPassed ||= answer === "yes";
    const isFrequent = answer === "yes" || answer === "broken";
    series.dueAt = now() +
      (RETRIES_MS[series.failures - 1] ?? (isFrequent ? COMMAND_MS : RARELY_MS));
    // One failure says nothing. The text of a later one may differ each time, which would be a commit.
    if (finding === null) series.findings = [];
    else if (series.failures === 2 || (series.failures > 2 && answer !== series.lastAnswer)) {
      series.findings = [finding];
    }
    series.lastAnswer = answer;

    // A refusal is an answer, and no restart mends a wrong password.
    const isSuspect = answer === "silent" && series.hasPassed &&
      series.failures > RETRIES_MS.length;
    if (request === null || !isSuspect || this.#traffic?.isHeldUp) return null;
    const own = await askFrom(node, request);
    return own?.check?.answer === "silent" ? { unit: null, why: "its check gets no answer" } : null;
  }

  async #end(hang: Hang | null): Promise<void> {
    const { now, restart, read } = this.#parts;
    if (read().waived.includes(HANG_KEY)) return;
    if (hang === null || now() < this.#restart.at + RESTART_PAUSE_MS) return;
    if (!await restart(hang)) return;
    const inodes = this.#traffic?.sockets.map(({ inode }) => inode) ?? [];
    this.#restart = { at: now(), why: hang.why, inodes };
    this.#hang = null;
    this.#series = null;
  }

  async #leave(): Promise<void> {
    const { now, node, update, readTraffic, kill } = this.#parts;
    const last = this.#firstAnswerAt && this.answeredAt;
    this.#series = null;
    this.#firstAnswerAt = null;
    this.#lookAt = -Infinity;
    if (last !== null) await update((record) => addAnswer(record, node, last));

    const { at, inodes } = this.#restart;
    if (now() < at + KILL_MS || now() > at + 2 * KILL_MS) return;
    const { sockets = [], down = [] } = await readTraffic() ?? {};
    const left = sockets.filter(({ inode, unit }) => inodes.includes(inode) && down.includes(unit));
    new Set(left.flatMap(({ pids }) => pids)).forEach((pid) => kill(pid));
  }

  #record(findings: Series["findings"]): Promise<void> {
    const { node, update } = this.#parts;
    return update((record) => {
      const { clients } = addAnswer(record, node, this.#firstAnswerAt);
      const asked = findings ?? clients.findings.filter(({ key }) => key !== HANG_KEY);
      const direct = [...this.#clients.keys()].sort();
      const all = [...asked, ...this.#reportHang()];
      return { ...record, clients: { ...clients, direct, findings: all } };
    });
  }

  #reportHang(): HostFinding[] {
    const { now, node, name } = this.#parts;
    const remedy = `see its log on ${node}; pentad protect ${name} --waive hang ends such restarts`;
    const common = { key: HANG_KEY, remedy };
    if (this.#hang !== null) return [{ ...common, kind: "doubt", what: this.#hang.why }];
    const { at, why } = this.#restart;
    const what = `it was restarted, because ${why}`;
    return now() < at + RESTART_PAUSE_MS ? [{ ...common, kind: "note", what }] : [];
  }
}

function addAnswer(record: RequirementsRecord, node: string, at: string | null) {
  const { clients = NO_CLIENTS } = record;
  const answeredAt = { ...clients.answeredAt, ...at !== null && { [node]: at } };
  return { ...record, clients: { ...clients, answeredAt } };
}

/** A firewall may admit only the real clients, so closed ports alone are no warning. */
function judgeReply(reply: Reply, { name, address }: ClientRequest): HostFinding | null {
  const { check, client } = reply;
  if (check !== undefined && check.answer !== "yes") {
    return {
      kind: "doubt",
      key: "check",
      what: `its check fails on ${client}: ${check.why}`,
      remedy: `correct that, or give another command with pentad protect ${name} --check`,
    };
  }
  return listEvidence(reply).length > 0 ? null : {
    kind: "note",
    key: "answers",
    what: `${client} reaches none of its TCP ports at ${address}`,
    remedy: `if a firewall is in the way, let ${client} through`,
  };
}
