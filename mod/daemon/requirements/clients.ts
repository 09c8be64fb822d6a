/** Connects the watch over each service's clients to the members, the inspector and the ha core. @module */
import { resourceId } from "../../base/id.ts";
import type { Hang } from "../../base/requirements/hangs.ts";
import {
  awaitsPort,
  listPortNames,
  listPublicPorts,
  stripPrefix,
} from "../../base/requirements/ports.ts";
import type { Sighting } from "../../explain/services/answers.ts";
import { kindOfAction } from "../../ha/mod.ts";
import { SIGKILL, signalProcess } from "../../host/ffi/pidfd.ts";
import type { ServiceStatus } from "../../node/view.ts";
import {
  CLIENT_PORTS_MAX,
  type ClientRequest,
  type MemberCall,
} from "../../operations/control/calls.ts";
import { readUnitLayout } from "../../operations/protect/plan.ts";
import type { Answer } from "../../streams.ts";
import type { TreeParts } from "../members/edit_tree_file.ts";
import type { Entry } from "./catalogue.ts";
import { ClientWatch } from "./client_watch.ts";
import type { ServiceParts } from "./service_inspector.ts";

/** Each node that is away takes seconds to find out about. */
const PEERS_MAX = 2;

export interface ClientsParts extends TreeParts {
  readonly callMember: (node: string, call: MemberCall) => Promise<Answer>;
}

export class ServiceClients {
  readonly #parts: ClientsParts;
  readonly #watches = new Map<string, { readonly watch: ClientWatch; entry: Entry }>();
  readonly #bind: (name: string) => ServiceParts;

  constructor(parts: ClientsParts, bind: (name: string) => ServiceParts) {
    this.#parts = parts;
    this.#bind = bind;
  }

  /** Must be called frequently, with all services. Nobody needs to wait for it. */
  async tend(entries: readonly Entry[]): Promise<void> {
    for (const name of this.#watches.keys()) {
      if (!entries.some(({ plan }) => plan.service.name === name)) this.#watches.delete(name);
    }
    await Promise.all(entries.map((entry) => this.#follow(entry).tend()));
  }

  /** Asks a service at once, and also reads what each of its ports says. */
  async ask(entry: Entry): Promise<Sighting> {
    const request = this.#describe(entry);
    const reply = request && await this.#follow(entry).ask({ ...request, greets: true });
    // The record remembers the ports of a server that has none at the moment.
    const isClosed = entry.record.requirements.some(awaitsPort);
    return { answers: {}, ...reply, ports: isClosed ? [] : listPorts(entry) };
  }

  status(entry: Entry): Pick<ServiceStatus, "ports" | "answered_at" | "direct_clients"> {
    const { name } = entry.plan.service;
    const { answeredAt, direct } = entry.record.clients ?? {};
    const latest = this.#watches.get(name)?.watch.answeredAt;
    const times = { ...answeredAt, ...latest && { [this.#bind(name).node]: latest } };
    return {
      ports: listPorts(entry),
      answered_at: this.#describe(entry) === null ? undefined : times,
      direct_clients: direct,
    };
  }

  #follow(entry: Entry): ClientWatch {
    const { name } = entry.plan.service;
    const find = (): Entry => this.#watches.get(name)?.entry ?? entry;
    const watch = this.#watches.get(name)?.watch ?? this.#createWatch(find);
    this.#watches.set(name, { watch, entry });
    return watch;
  }

  #createWatch(find: () => Entry): ClientWatch {
    const { runtime, callMember } = this.#parts;
    const { name } = find().plan.service;
    const own = this.#bind(name);
    return new ClientWatch({
      ...own,
      name,
      now: () => performance.now(),
      isActive: () => own.findRole() === "active" && !find().plan.unmanaged,
      describe: () => this.#describe(find()),
      listPeers: () =>
        (find().nodes ?? runtime.spec.members.map(({ name }) => name))
          .filter((name) => name !== own.node).slice(0, PEERS_MAX),
      askFrom: (node, request) =>
        callMember(node, { kind: "be-client", request })
          .then(({ outcome, text }) => outcome === "done" ? JSON.parse(text) : null, () => null),
      readTraffic: async () => {
        const { members, children } = readUnitLayout(find().plan);
        if (members.length === 0) return null;
        // The inspection reports an inspector that fails.
        return await own.process.call("readTraffic", [...members, ...children], find().plan.address)
          .catch(() => null);
      },
      restart: (hang) => this.#restart(find(), hang),
      kill: (pid) => void signalProcess(pid, SIGKILL, () => Promise.resolve(true)),
    });
  }

  #describe(entry: Entry): ClientRequest | null {
    const { name } = entry.plan.service;
    const [action] = [`ip:${name}`, `server:${name}`]
      .flatMap((id) => this.#parts.runtime.node.ha.definitionOf(resourceId(id))?.action ?? []);
    const address = stripPrefix((action && kindOfAction(action).endpoint?.(action)) ?? null);
    const command = action?.kind === "ip" ? action.check ?? null : null;
    const ports = listPublicPorts(listPorts(entry)).filter((id) => id.startsWith("tcp/"))
      .map((id) => Number(id.slice("tcp/".length))).slice(0, CLIENT_PORTS_MAX);
    if (address === null || (ports.length === 0 && command === null)) return null;
    return { name, address, ports, command, greets: false };
  }

  /** Unless one unit is known to hang, the first one fails, which also restarts those after it. */
  async #restart({ members }: Entry, { unit, why }: Hang): Promise<boolean> {
    const { runtime, member } = this.#parts;
    const units = members.flatMap((id) => {
      const action = runtime.node.ha.definitionOf(id)?.action;
      return action?.kind === "systemd" ? [{ id, unit: action.unit }] : [];
    });
    const culprit = units.find((each) => each.unit === unit) ?? units[0];
    const ids = culprit === undefined ? members.slice(-1) : [culprit.id];
    const fact = await member.ask((tag) => (
      { request: "ha.restart-resources", tag, ids, key: crypto.randomUUID(), failure: why }
    ));
    return fact.fact === "ha.answer" && fact.answer.outcome === "done";
  }
}

function listPorts({ plan, record }: Entry): readonly string[] {
  return plan.service.ports ?? listPortNames(record.requirements);
}
