/** A repository with two backups, as the data worker's verbs show it to played hosts. */
import type { Backup } from "../../../mod/base/backups/layout.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { chooseBackup } from "../../../mod/base/recovery/choice.ts";
import { parseDefinition, type ServiceDefinition } from "../../../mod/base/recovery/definition.ts";
import { RESULT_PREFIX, type WorkerCall } from "../../../mod/base/shell/data_verbs.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { setNode } from "../interrupted/pair.ts";

export const LOGIN = { repository: "/mnt/backup", password: "the secret words" };
export const ADDRESS = "192.0.2.20/24";
export const MAC = "02:00:00:00:00:03";

const COMMON = {
  version: 1,
  disk: { size: 4 * 1024 ** 3, bytes: 1e9, files: 30_000 },
  checks: [],
  waived: [],
} satisfies Partial<ServiceDefinition>;

export const SERVER = {
  ...COMMON,
  name: "office",
  server: {
    properties: { address: ADDRESS, mac: MAC, inner_interface: "ens18", state: "stopped" },
    addresses: ["192.0.2.20", "192.0.2.21"],
    gateway: "192.0.2.1",
    workload: { units: ["shop.service"], ports: ["tcp/80"] },
    traits: { mounts: ["/var"], devices: [], defaultTasksMax: null, inheritsSettings: false },
    trial: { address: "192.0.2.20", mac: MAC, innerInterface: "ens18" },
  },
} satisfies ServiceDefinition;

export const PROGRAM = {
  ...COMMON,
  name: "nginx",
  program: {
    service: "nginx",
    options: { address: ["192.0.2.10/24"], data: ["/var/www"], size: ["4G"], place: ["old-vg"] },
    directories: ["/var/www", "/etc/nginx"],
    packages: ["nginx"],
    accounts: [{ type: "user", name: "shop", id: 990 }],
  },
} satisfies ServiceDefinition;

export class PlayedRepository {
  /** It passes through the real parser, so it may be anything. */
  definition: Readonly<Record<string, unknown>>;
  /** False if the standby finds no repository at that place. */
  isShared = true;

  constructor(node: FakeNode, definition: ServiceDefinition) {
    this.definition = definition;
    for (const name of ["nodeA", "nodeB"]) setNode(node, name, { version: "0.5.0" });

    const { lookAtHost } = node;
    node.lookAtHost = (command) => {
      const answer = "verb" in command ? this.#answer(command) : undefined;
      if (answer === undefined) return lookAtHost(command);
      return Promise.resolve({ code: 0, out: RESULT_PREFIX + JSON.stringify(answer), err: "" });
    };
  }

  #answer({ verb, request }: WorkerCall): unknown {
    if (verb === "check-server-host") return [];
    if (verb === "open-repository") return { id: this.isShared ? "f00d" : null, hostKeys: "" };
    if (verb === "find-return" && request.token.startsWith("import-")) return 3;
    if (verb !== "find-backup") return undefined;

    if (request.access.password !== LOGIN.password) {
      return { problem: { code: "backup.wrong-password", why: "wrong password or no key found" } };
    }
    try {
      const found = chooseBackup(this.#listBackups(), request, Date.now());
      return { ...found, definition: parseDefinition(JSON.stringify(this.definition)) };
    } catch (error) {
      if (error instanceof ProblemError) return { problem: error.problem };
      throw error;
    }
  }

  #listBackups(): Backup[] {
    return [1, 2].map((day) => ({
      id: `${day}`.repeat(64),
      definitionId: "d".repeat(64),
      cluster: "former",
      service: `${this.definition.name}`,
      takenAt: Date.UTC(2020, 0, day, 2),
      bytes: 1e9,
      addedBytes: 0,
    }));
  }
}
