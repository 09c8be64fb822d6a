/** Mutants: deliberate mistakes in the proof that a kernel has silenced a server or a guest. @module */
import type { Mutant } from "../mutant.ts";

const RUNS = { shape: "tests/sim/gates/gates_test.ts", seeds: 1 } as const;
const FENCES = { shape: "tests/ha/gate/fence_test.ts", seeds: 1 } as const;
const EVIDENCE = { shape: "tests/ha/gate/evidence_test.ts", seeds: 1 } as const;
const KERNEL = { shape: "tests/host/gate/gate_test.ts", seeds: 1 } as const;

type Catcher = Pick<Mutant, "shape" | "seeds" | "only">;
type Row = readonly [name: string, find: string, put: string, catcher: Catcher];

function mutate(file: string, ...rows: readonly Row[]): Mutant[] {
  return rows.map(([name, find, put, catcher]) => ({
    name: `gate: ${name}`,
    file,
    find,
    put,
    ...catcher,
  }));
}

function inRun(only: string): Catcher {
  return { ...RUNS, only };
}

export const GATE_MUTANTS: readonly Mutant[] = [
  ...mutate(
    "ha/gate/gate_driver.ts",
    [
      "a renewal opens a closed gate",
      " || this.#isClosed(id)) return;",
      ") return;",
      EVIDENCE,
    ],
    [
      "a deadline outlasts the lease",
      "    this.#until = until;",
      "    this.#until = until + 3000 as Instant;",
      inRun("the holder hangs"),
    ],
    [
      "a resume leaves it closed",
      "if (kept?.gate) kept.gate.deadline",
      "if (false) kept.gate.deadline",
      inRun("the switch"),
    ],
    [
      "a lost one is forgotten before the first lease",
      "    this.#onChange = onChange;",
      "    this.#onChange = onChange;\n    ports.gate?.forgetLost();",
      EVIDENCE,
    ],
    ["a closed gate goes unnoticed", "if (this.#isClosed(id)) return CLOSED;", "", EVIDENCE],
    ["one without a deadline is reported", '(flaw === "" && !endsWithLease)', "false", EVIDENCE],
    [
      "a later start needs none",
      "const isRequired = this.#promised.has(id);",
      "const isRequired = false;",
      EVIDENCE,
    ],
    ["a link without it is forgiven", 'coverage === "mended" ? BYPASSED : null', "null", EVIDENCE],
    ["the host's mounts are ignored", " ?? kind.findExit(spec)", "", EVIDENCE],
    [
      "it opens before its report is withdrawn",
      "hasGate === false && kept.flaw !== null",
      "false",
      EVIDENCE,
    ],
    [
      "a released guest keeps its deadline",
      "if (gate && staysUp) gate.deadline = NEVER;",
      "",
      EVIDENCE,
    ],
  ),
  ...mutate(
    "ha/gate/reports.ts",
    [
      "a report counts for any incarnation",
      " || !this.isReporting(node)) return null;",
      ") return null;",
      EVIDENCE,
    ],
    [
      "a report outlives a mark",
      "if (!this.#parts.marks.precede(node, report.status)) return null;",
      "",
      EVIDENCE,
    ],
    [
      "a report outlives the definition",
      "gate?.definition === this.#versionOf(id)",
      "gate",
      EVIDENCE,
    ],
    ["a report outlives a change of the guest", "machines.of(id)?.version ?? 0", "0", EVIDENCE],
  ),
  ...mutate(
    "ha/gate/gate_fence.ts",
    [
      "the proof comes before the lease ends",
      "silenceMs: timing.leaseMs + timing.slackMs",
      "silenceMs: timing.deadMs",
      inRun("three nodes"),
    ],
    [
      "the property is taken for evidence",
      'if (situation.gates?.flawOf(node, resource.id) !== "") return false;',
      "",
      inRun("older version"),
    ],
    [
      "it frees the whole group",
      "if (each !== id && !storage.members.includes(id)) return false;",
      "",
      { ...FENCES, only: "in its group" },
    ],
    ["the disk needs no other copy", " && isReplicated(situation, node, storage)", "", FENCES],
    [
      "a shared disk is no way out",
      'if (resource.luns.length > 0) return "it uses a shared disk";',
      "",
      FENCES,
    ],
    ["any mount is the server's disk", "mount?.source === device && ", "mount && ", FENCES],
    [
      "a transfer does not wait",
      "?.transfer !== undefined) return false;",
      "?.transfer === -1) return false;",
      FENCES,
    ],
    ["an older manager is promised too", " && findOlderMember(situation) === null", "", FENCES],
  ),
  ...mutate(
    "ha/gate/guest_exits.ts",
    ["an unknown setting is harmless", "return HARMLESS.has(name) ||", "return true ||", FENCES],
    ["any drive is replicated", "if (drive !== undefined) return", "if (false) return", FENCES],
    ["a container may be privileged", 'action.kind === "ct" && ', "false && ", FENCES],
  ),
  ...mutate("ha/agents/server/server.ts", [
    "a server may be privileged",
    'return isPrivileged ? "it',
    'return false ? "it',
    FENCES,
  ]),
  ...mutate(
    "ha/core.ts",
    [
      "a sole owner keeps its deadline",
      "this.#soleOwner.hasRight && this.#gates.isUsed",
      "false",
      inRun("nothing is wrong"),
    ],
    [
      "a new daemon restarts what it may have lost",
      "mayHaveLostGated: !this.#isUpToDate",
      "mayHaveLostGated: false",
      inRun("half of the votes"),
    ],
  ),
  ...mutate("ha/node/restart.ts", [
    "a rollback lets it close",
    ", liftsGates: true",
    "",
    inRun("nothing is wrong"),
  ]),
  ...mutate("ha/node/agent.ts", [
    "the heir gives up on a connected writer",
    " || isEarly || ",
    " || ",
    inRun("stays connected"),
  ]),
  ...mutate("host/linux/gate/kernel_gate.ts", [
    "its clock is not tried",
    "if (decide(TRIAL_MS)",
    "if (true || decide(TRIAL_MS)",
    KERNEL,
  ]),
  ...mutate(
    "host/linux/gate/port.ts",
    [
      "a container is connected without its lost one",
      "      if (gate !== null) gates.set(id, this.#manage(id, gate));",
      "      if (gate !== null) gates.set(id, this.#manage(id, gate));\n" +
      "      else replaceRunFile(`${this.#folder}/${id}`, null);",
      KERNEL,
    ],
    ["a switch in userspace is overlooked", "return isBypassed ?", "return false ?", KERNEL],
  ),
  ...mutate("host/linux/server/run/network.ts", [
    "a server is connected without it",
    "gate === undefined ? null",
    "true ? null",
    KERNEL,
  ]),
  ...mutate("proxmox/storage/gate_guard.ts", [
    "a guest is connected without it",
    "attach_gate($_[0]); ",
    "",
    KERNEL,
  ]),
  ...mutate(
    "host/linux/keeper/keeper_main.ts",
    [
      "an older daemon's lease opens closed ones",
      'abolishGates(this.#folder, "open")',
      'abolishGates(this.#folder, "all")',
      KERNEL,
    ],
  ),
];
