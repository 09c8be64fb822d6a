/** The recipe for the kernel's NFS server. Pure. @module */
import { isWithin } from "../../../base/requirements/places.ts";
import { groupId } from "../../../ha/mod.ts";
import type { Asking } from "../../calls.ts";
import { enterBoot, leaveBoot, leaveBootElsewhere } from "../boot.ts";
import { resolveDirectories } from "../directories.ts";
import { handOverGroup } from "../group/handover.ts";
import { addressOf, type Member } from "../group/members.ts";
import { protectAsGroup, renameOriginals } from "../group/protect.ts";
import { unprotectGroup } from "../group/unprotect.ts";
import type { Lack } from "../host_calls.ts";
import {
  type Checksums,
  type Directory,
  originalOf,
  type Plan,
  planType,
  type ProtectRequest,
  type Service,
} from "../plan.ts";
import { mustPass } from "../preflight.ts";
import { cannotProtect, nameFor, recipe } from "../recipe.ts";
import { hostTask, lookForLines, type Task } from "../task.ts";
import { UNIT_SCRIPTS } from "../units/handover.ts";
import { preflightUnit } from "../units/preflight.ts";
import { mustRun, showUnit } from "../units/unit_facts.ts";
import { parseExports, printExports } from "./exports.ts";
import { DROP_IN, formatNameDropIn } from "./server_name.ts";

interface Details {
  /** The new table of exports. */
  readonly exports: string;
  /** The source's files that define exports now. */
  readonly tables: readonly string[];
  readonly files: Checksums;
}

const SERVER = "nfs-server.service";
/** Records the clients that may reclaim their open files and locks after a restart. */
const TRACKER = "nfsdcld.service";
const [EXPORTS, SETTINGS] = ["/etc/exports.d", "/etc/nfs.conf.d"];
const OWN_DIRECTORIES: readonly Directory[] = [
  { path: EXPORTS, role: "configuration", mayBeMissing: true },
  { path: SETTINGS, role: "configuration", mayBeMissing: true },
  { path: "/var/lib/nfs/nfsdcld", role: "data" },
];

const TABLES =
  `for file in /etc/exports ${EXPORTS}/*.exports; do [ ! -f "$file" ] || echo "$file"; done`;
const PRESENT = `for file; do [ ! -e "$file" ] || echo "$file"; done`;
const OWN_EXPORTS = `grep -sE '^[[:space:]]*[^#[:space:]]' /etc/exports || :`;

/** Takes the service's name and its exports. */
const WRITE = `printf '%s' "$2" > "${EXPORTS}/$1.exports"
echo "# This host's own. The exports that move with the service are in ${EXPORTS}." > /etc/exports
sync -f /etc/exports`;
const UNWRITE = `rm -f -- "${EXPORTS}/$1.exports" /etc/exports`;

const WRITE_DROP_IN = `mkdir -p "\${1%/*}"; printf '%s' "$2" > "$1"; sync -f "$1"
systemctl daemon-reload`;
const REMOVE_DROP_IN = `rm -f -- "$1"; systemctl daemon-reload`;

export const NFS_RECIPE = recipe(planType<Details>("nfs"), {
  recognizes: (service) => /^nfs(-kernel)?-server(\.service)?$/.test(service),
  inspect,
  inspectHost: (plan, { status }) =>
    status.node?.name === plan.source ? inspectSource(plan) : inspectStandby(plan),
  describe: ({ service: { name, details } }) => [
    `the exports move from ${
      details.tables.join(", ")
    } to ${EXPORTS}/${name}.exports, with a fixed fsid`,
    "clients must mount again, from the new address",
  ],
  protect: (plan) => [
    hostTask(plan, {
      name: "creating the directories",
      node: plan.source,
      run: { script: 'mkdir -p -- "$@"', args: [EXPORTS, SETTINGS] },
    }),
    ...protectAsGroup(plan, {
      prepare: [
        ...leaveBootElsewhere(plan),
        ...[plan.standby, plan.source].map((node) => nameServer(plan, node)),
      ],
      preflight: () => preflightUnit(plan, "protect"),
      stop: [leaveBoot(plan, plan.source), ...moveExports(plan)],
      members: membersOf(plan),
    }),
  ],
  inspectWayBack: (plan) => preflightUnit(plan, "unprotect"),
  unprotect: (plan) =>
    unprotectGroup(plan, {
      members: membersOf(plan),
      preflight: () => preflightUnit(plan, "unprotect"),
      start: [
        hostTask(plan, {
          name: "restoring the server's name",
          node: plan.source,
          run: { script: REMOVE_DROP_IN, args: [DROP_IN] },
        }),
        enterBoot(plan),
      ],
    }),
  handover: handOverGroup<Details>({
    ...UNIT_SCRIPTS,
    *inspect({ plan: { service } }) {
      mustRun(SERVER, yield* showUnit(SERVER));
      const stray = findStray(
        parseExports(yield* lookForLines("exportfs -s")),
        service.directories,
      );
      if (stray !== null) throw cannotProtect(`${stray}; remove that export`);
      return service;
    },
  }),
});

/** The address comes last and goes first: a server without its exports calls every handle stale. */
function membersOf(plan: Plan): readonly Member[] {
  const { name } = plan.service;
  return [
    { id: `systemd:${name}-clients`, properties: { unit: TRACKER } },
    { id: `systemd:${name}`, properties: { unit: SERVER } },
    ...addressOf(plan),
  ];
}

function nameServer(plan: Plan, node: string): Task {
  const text = formatNameDropIn(plan.service.name);
  return hostTask(plan, {
    name: `naming the server on ${node}`,
    node,
    run: { script: WRITE_DROP_IN, args: [DROP_IN, text] },
    undo: { script: REMOVE_DROP_IN, args: [DROP_IN] },
  });
}

function moveExports(plan: Plan<Details>): readonly Task[] {
  const { source: node, service: { name, details } } = plan;
  return [
    hostTask(plan, {
      name: "setting the exports aside",
      node,
      ...renameOriginals(details.tables),
    }),
    hostTask(plan, {
      name: "writing the exports",
      node,
      run: { script: WRITE, args: [name, details.exports] },
      undo: { script: UNWRITE, args: [name] },
    }),
  ];
}

function* inspect(request: ProtectRequest): Asking<Service<Details>> {
  if (request.address === undefined) {
    throw cannotProtect("NFS clients only return to the same address, so specify --address");
  }
  for (const unit of [SERVER, TRACKER]) mustRun(unit, yield* showUnit(unit));
  const data = yield* resolveDirectories(request.data.map((path) => ({ path, role: "data" })));
  const exports = parseExports(yield* lookForLines("exportfs -s"));
  if (exports.length === 0) throw cannotProtect("this host exports nothing; see exportfs -v");
  const stray = findStray(exports, data);
  if (stray !== null) throw cannotProtect(`${stray}; name it with --data too`);
  const name = nameFor(request, "nfs-server");
  const service = {
    name,
    resource: groupId(name),
    units: [SERVER, "nfs-mountd.service", TRACKER],
    packages: ["nfs-common", "nfs-kernel-server"],
    files: ["/etc/nfs.conf", "/etc/idmapd.conf"],
    users: [],
    directories: [
      ...OWN_DIRECTORIES,
      ...request.config.map((path) => ({ path, role: "configuration" } as const)),
      // The files of a share belong to the clients' users, which the server need not know.
      ...data.map((each) => ({ ...each, hasForeignOwners: true } as const)),
    ],
    details: {
      exports: printExports(exports, name),
      tables: yield* lookForLines(TABLES),
      files: {},
    },
  };
  const preflight = yield* preflightUnit({ service }, "protect");
  return { ...service, notes: mustPass(preflight, "protect") };
}

function findStray(
  exports: readonly { readonly path: string }[],
  moving: readonly Directory[],
): string | null {
  const stray = exports.find(({ path }) => !moving.some((each) => isWithin(path, each.path)));
  return stray === undefined ? null : `"${stray.path}" is exported, but would not move`;
}

function* inspectSource({ service }: Plan<Details>): Asking<readonly Lack[]> {
  const left = yield* lookForLines(PRESENT, ...service.details.tables.map(originalOf));
  return left.map((path) => ({
    what: `${path} is left from an earlier time`,
    remedy: "delete or rename it",
  }));
}

function* inspectStandby({ standby, hosts }: Plan<Details>): Asking<Lack[]> {
  // A missing package is reported already.
  if (!hosts[standby]?.units.some(({ name }) => name === SERVER)) return [];
  const own = yield* lookForLines(OWN_EXPORTS);
  const remedy = "remove them: the server will only run here after a takeover";
  return own.length === 0 ? [] : [{ what: "/etc/exports has exports of its own", remedy }];
}
