/** Mutants: deliberate mistakes in joins, and in the renewal of the cluster key. @module */
import type { Mutant } from "./mutant.ts";

const RENEWAL = "tests/join/renewal_test.ts";
const SESSIONS = "tests/config/transport/session_test.ts";

export const JOIN_MUTANTS: readonly Mutant[] = [
  {
    name: "key used before it is durable",
    file: "join/renewal.ts",
    find: "      this.#storing = wanted;",
    put: "      this.#storing = this.#ring = wanted;",
    shape: RENEWAL,
    seeds: 1,
  },
  {
    name: "new key used while it is only being offered",
    file: "join/key_note.ts",
    find: 'if (stage === "offer") return { clusterKey: old, otherKey: next };',
    put: 'if (stage === "offer") return { clusterKey: next, otherKey: old };',
    shape: RENEWAL,
    seeds: 1,
  },
  {
    name: "the next stage begins before all members have confirmed",
    file: "join/key_note.ts",
    find:
      "return spec.members.filter(({ id }) => said(id) !== ackText(note)).map(({ name }) => name);",
    put: "return spec.members.filter(({ id }) => said(id) === null).map(({ name }) => name);",
    shape: "tests/sim/renewal_test.ts",
    seeds: 1,
  },
  {
    name: "a session with the old key continues",
    file: "config/transport/peer_driver.ts",
    find: "    this.#acceptor.keep(this.#keys);\n",
    put: "",
    shape: SESSIONS,
    seeds: 1,
  },
  {
    name: "the old key is accepted in handshakes that began before the renewal",
    file: "config/transport/listener.ts",
    find: 'if (!keys.some((key) => equalSecrets(key, psk))) return refuse(session, "rekeyed");',
    put: "",
    shape: SESSIONS,
    seeds: 1,
  },
  {
    name: "a revoked ticket admits a host that is already waiting",
    file: "join/core.ts",
    find: "      if (!ticket.startsWith(start)) continue;\n      this.#pending.delete(waiting);",
    put: "      if (!ticket.startsWith(start)) continue;",
    shape: "tests/join/join_test.ts",
    seeds: 1,
  },
  {
    name: "removed member keeps its SSH key",
    file: "join/authorized_keys.ts",
    find: "return owner === null || nodes.includes(owner);",
    put: "return owner !== null;",
    shape: "tests/join/ssh_parts_test.ts",
    seeds: 1,
  },
  {
    name: "a group-writable directory is used",
    file: "host/linux/fs/private_directory.ts",
    find: "if ((found & OTHERS_MAY_WRITE) !== 0) {",
    put: "if ((found & 0o002) !== 0) {",
    shape: "tests/host/fs/own_directory_test.ts",
    seeds: 1,
  },
];
