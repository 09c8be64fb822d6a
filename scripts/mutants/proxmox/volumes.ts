/** Mutants: deliberate mistakes in the handover of a volume. @module */
import type { Mutant } from "../mutant.ts";

const file = "storage/volumes/handover.ts";
const SEEDS = { file, shape: [], simulator: "sim/volumes.ts", seeds: 1000 } as const;
/** For the rules that another one backs up, or that few seeds reach. */
const TABLE = { file, shape: "tests/storage/volumes/handover_test.ts", seeds: 1 };
const IDENTITY = { shape: "tests/storage/volumes/identity_test.ts", seeds: 1 };
const MODES = {
  file: "proxmox/storage/direct_modes.ts",
  shape: "tests/proxmox/storage/direct_modes_test.ts",
  seeds: 1,
};
const MAPPINGS = {
  file: "daemon/volumes/mappings.ts",
  shape: "tests/daemon/copies/mappings_test.ts",
  seeds: 1,
};
const RESTORE = { shape: "tests/proxmox/storage/restore_guard_test.ts", seeds: 1 };

export const VOLUME_MUTANTS: readonly Mutant[] = [
  {
    name: "QEMU 10 opens a volume with threads, which skip a flush",
    ...MODES,
    find: " && needs_io_uring()",
    put: " && 0",
  },
  {
    name: "direct I/O: a machine gets it on a mapping that does not copy",
    ...MODES,
    find: " || !is_copying($path);",
    put: ";",
  },
  {
    name: "direct I/O: a machine that asks for it keeps it on a mapping that does not copy",
    ...MODES,
    find: "return is_copying($path) ?",
    put: "return 1 ?",
  },
  {
    name: "direct I/O: the target of a move inherits it on a mapping that does not copy",
    ...MODES,
    find: `if !is_copying("$1")`,
    put: "if 0",
  },
  {
    name: "direct I/O: a resumed guest gets a write cache that it does not know of",
    ...MODES,
    find: "$may_have_cache ? 'none' : 'directsync'",
    put: "'none'",
  },
  {
    name: "direct I/O: saved memory is taken for a guest that boots",
    ...MODES,
    find: "(?:incoming|loadstate)",
    put: "incoming",
  },
  {
    name: "direct I/O: a mapping stops copying when its table is replaced",
    ...MAPPINGS,
    find: " || await isCopying(this.#name)",
    put: "",
  },
  {
    name: "direct I/O: a cipher that loses the data is used",
    ...MAPPINGS,
    file: "host/linux/disk/copying_target.ts",
    find: "written[at] !== byte",
    put: "written[at] !== byte && false",
  },
  {
    name: "direct I/O: cache=none passes although a host has an older version",
    file: "proxmox/drives/rules.ts",
    shape: "tests/proxmox/drives/rules_test.ts",
    seeds: 1,
    find: "!hasOldHost && ",
    put: "",
  },
  {
    name: "direct I/O: a host goes back while its guests use it",
    file: "cli/install/features.ts",
    shape: "tests/cli/install/features_test.ts",
    only: "each feature",
    seeds: 1,
    find: "uses: (cluster) => cluster.listDirectMachines()",
    put: "uses: () => []",
  },
  {
    name: "restore: the guest is replaced although the backup was counted as too large",
    ...RESTORE,
    file: "proxmox/storage/restore_guard.ts",
    find: "    die $refusal if $refusal;\n",
    put: "",
  },
  {
    name: "restore: a backup that breaks off counts as small",
    ...RESTORE,
    file: "proxmox/storage/backup_size.ts",
    find: "close($stream) or die",
    put: "close($stream) or warn",
  },
  {
    name: "growth: a copy that has grown alone is resized by the peer's former size",
    file: "storage/copies/growth.ts",
    shape: "tests/storage/copies/growth_test.ts",
    seeds: 1,
    find: "!state.isConnected",
    put: "false",
  },
  {
    name: "identity: a volume follows an owner other than the one that migrates",
    ...SEEDS,
    file: "base/volumes/owners.ts",
    find: "if (migrant !== null) return",
    put: "if (false) return",
  },
  {
    name: "identity: a volume belongs to the guest in its label",
    ...IDENTITY,
    file: "base/volumes/owners.ts",
    find: "if (owners.length > 0) return",
    put: "if (false) return",
  },
  {
    name: "identity: a former label still opens its volume",
    ...IDENTITY,
    file: "base/volumes/labels.ts",
    find: "this.#disks.delete(freed)",
    put: "void freed",
  },
  {
    name: "identity: a new volume gets the disk of one that was renamed",
    file: "operations/volumes/identity.ts",
    shape: "tests/operations/disks/operations_test.ts",
    seeds: 1,
    find: " && !retired.includes(disk)",
    put: "",
  },
  {
    name: "handover: a volume is handed over only if the target has claimed it",
    file,
    shape: "tests/storage/volumes/stories_test.ts",
    seeds: 1,
    find: "return isOpen || (claim",
    put: "return (claim",
  },
  {
    name: "handover: a volume is handed over before the rename",
    ...SEEDS,
    find: 'claim?.phase === "sent" && owner === claim.node',
    put: 'claim?.phase === "sent"',
  },
  {
    name: "handover: a volume is reported as held while it still reads past DRBD",
    ...SEEDS,
    find: 'mapping === "held" ? "acknowledge" : "hold"',
    put: '"acknowledge"',
  },
  {
    name: "handover: a volume is sent to an old copy",
    ...SEEDS,
    find: " || !isInSync) return",
    put: ") return",
  },
  {
    name: "handover: a volume keeps its guest waiting for ever",
    ...SEEDS,
    find: " || view.isOverdue) return",
    put: ") return",
  },
  {
    name: "handover: a volume is handed over at a takeover",
    ...TABLE,
    find: 'claim?.phase === "sent" && owner',
    put: "claim !== null && owner",
  },
  {
    name: "handover: a volume is sent before the target holds it",
    ...TABLE,
    find: 'claim.phase === (phase === "sending" ? "expected" : "held")',
    put: 'claim.phase !== "wanted"',
  },
  {
    name: "handover: a volume is activated for a process that had lost it",
    ...TABLE,
    find: "if (view.isOpen) return",
    put: "if (false) return",
  },
  {
    name: "handover: a volume is taken from a guest that is arriving",
    ...TABLE,
    find: "if (hasSwitched(view)) return",
    put: "if (false) return",
  },
  {
    name: "handover: a volume is taken from a guest whose copy is not connected",
    ...TABLE,
    find: "return view.isReached ? null",
    put: "return true ? null",
  },
  {
    name: "handover: a volume is taken from its guest if the link breaks during an activation",
    file: "storage/copies/judge.ts",
    shape: "tests/storage/copies/decisions_test.ts",
    seeds: 1,
    find: "if (isContested && ",
    put: "if (false && ",
  },
  {
    name: "handover: a volume is surrendered to any claim",
    ...SEEDS,
    find: "if (hasSwitched(view) || mapping",
    put: "if (claim !== null || mapping",
  },
  {
    name: "handover: a volume stays held without a claim",
    ...TABLE,
    find: "if (claim?.node !== self || view.isOverdue)",
    put: "if (claim?.node !== self) return null;\n  if (view.isOverdue)",
  },
  {
    name: "handover: both ends continue alone",
    ...SEEDS,
    file: "storage/copies/judge.ts",
    find: "return { first: only(copies, self, now), answer: ANSWERS.goOn };",
    put: "return { first: null, answer: ANSWERS.goOn };",
  },
];
