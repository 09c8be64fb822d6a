/**
 * `/v1/config-members` and related routes: members, leadership, and making one node continue alone.
 *
 * @module
 */
import * as z from "zod";
import { isWildcard, parseAddress } from "../../base/address.ts";
import { LINKS_MAX } from "../../base/cluster/cluster.ts";
import { isPlace } from "../../base/cluster/disk_place.ts";
import { isNodeName } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { confirmAndReplace } from "../operations/replacement.ts";
import { DONE, done, json, NOTHING, type Route, route } from "../route.ts";
import { MEMBER } from "../schemas.ts";

const PREFIX = "/v1/config-members";
const REASON_CHARACTERS_MAX = 200;

const REPORT = z.lazy(() =>
  z.strictObject({
    lastIndex: z.int(),
    lastTerm: z.int(),
    applied: z.int(),
    others: z.array(z.strictObject({ node: z.int(), name: z.string(), answers: z.boolean() })),
    register: z.looseObject({ term: z.int(), set: z.array(z.int()) }).nullable(),
    warnings: z.array(z.string()),
  })
);

const ADDRESS = z.string().refine(
  (text) => parseAddress(text) !== null,
  "must be HOST:PORT, or [ADDRESS]:PORT for IPv6",
).refine(
  (text) => !isWildcard(parseAddress(text)?.hostname ?? ""),
  "must be an address that peers can reach, not a wildcard",
);
const ADDRESSES = z.strictObject({ links: z.array(z.string()), peer: z.string() });

const PLACE = z.string().refine(
  isPlace,
  "must be a device, a volume group, or a directory with a final /",
);
const NEED = z.lazy(() =>
  z.discriminatedUnion("kind", [
    z.strictObject({
      kind: z.literal("disk"),
      name: z.string(),
      place: z.string(),
      bytes: z.int(),
      spare: z.number(),
      address: z.string().nullable(),
      sector_bytes: z.int().optional().meta({
        description: "The place may have no larger sectors",
      }),
      encrypted: z.literal(true).optional().meta({ description: "The former copy was encrypted" }),
    }),
    z.strictObject({
      kind: z.literal("database"),
      name: z.string(),
      engine: z.enum(["postgresql", "mariadb", "redis"]),
      nodes: z.array(z.string()),
      parameters: z.record(z.string(), z.string()),
    }),
    z.strictObject({ kind: z.literal("scheduled"), name: z.string(), path: z.string() }),
    z.strictObject({ kind: z.literal("witness"), path: z.string() }),
  ])
);

export const memberRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: PREFIX,
    summary: "Lists the members with their votes and replication lag, and names the leader",
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.members/1"),
          leader: z.string().nullable(),
          members: z.array(MEMBER),
        })
      ),
    },
    problems: ["join.not-a-member"],
    handle: ({ node }) => json({ schema: "pentad.members/1", ...node.membership.members() }),
  }),
  route({
    method: "POST",
    path: `${PREFIX}/{name}/promote`,
    summary: "Promotes a learner to a voter now, if it has caught up; otherwise it is " +
      "promoted automatically later",
    body: NOTHING,
    answer: { status: 200, content: DONE },
    problems: [
      ...["ha.no-such-node", "config.learner-behind", "config.membership-busy"] as const,
      ...["config.unsafe-membership", "config.no-quorum"] as const,
    ],
    async handle({ node, parameters }) {
      await node.membership.promote(parameters.name ?? "");
      return done();
    },
  }),
  route({
    method: "DELETE",
    path: `${PREFIX}/{name}`,
    summary: "Removes a member that runs no resources; if it is the leader, it hands over " +
      "leadership first",
    answer: { status: 200, content: DONE },
    problems: [
      ...["ha.no-such-node", "config.member-in-use", "config.last-voter"] as const,
      ...["config.membership-busy", "config.unsafe-membership"] as const,
      ...["config.no-quorum", "config.unknown-outcome"] as const,
    ],
    async handle({ node, parameters }) {
      await node.membership.removeMember(parameters.name ?? "");
      return done();
    },
  }),
  route({
    method: "POST",
    path: `${PREFIX}/{name}/replace`,
    summary:
      "Removes a dead member, so that the next host with its name gets empty copies of its " +
      "disks and databases; lists what that host needs",
    body: z.strictObject({
      dry_run: z.boolean().default(false),
      confirm_dead: z.boolean().default(false).meta({
        description: "Confirms that the member is switched off for good, and waits until its " +
          "resources have left it",
      }),
      places: z.record(z.string(), PLACE).default({}).meta({
        description: "Where the new host keeps its copy of a disk, by the disk's name; default: " +
          "where the dead member kept it",
      }),
    }),
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({ schema: z.literal("pentad.replacement/1"), needs: z.array(NEED) })
      ),
    },
    problems: [
      "config.irreplaceable",
      "config.member-in-use",
      "config.membership-busy",
      "config.unsafe-membership",
      "config.no-quorum",
      "config.unknown-outcome",
      "storage.no-disk",
      "ha.not-dead",
      "ha.disarmed",
    ],
    async handle(call) {
      const { dry_run: isDryRun, confirm_dead: confirms, places } = call.body;
      const request = { name: call.parameters.name ?? "", commit: !isDryRun, places };
      const needs = confirms
        ? await confirmAndReplace(call, request)
        : await call.node.membership.replaceMember(request);
      return json({ schema: "pentad.replacement/1", needs });
    },
  }),
  route({
    method: "POST",
    path: `${PREFIX}/{name}/rename`,
    summary: "Renames a member; no resource, rule or file may still use the old name",
    body: z.strictObject({ name: z.string().refine(isNodeName, "must be a DNS label") }),
    answer: { status: 200, content: DONE },
    problems: [
      ...["ha.no-such-node", "config.rename-refused", "config.membership-busy"] as const,
      ...["config.no-quorum", "config.unknown-outcome"] as const,
    ],
    async handle({ node, parameters, body }) {
      await node.membership.rename(parameters.name ?? "", body.name);
      return done();
    },
  }),
  route({
    method: "POST",
    path: "/v1/config-readdress",
    summary: "Updates a member's addresses; if member is null, updates this node's addresses " +
      "from its settings",
    body: z.strictObject({
      member: z.strictObject({
        name: z.string(),
        links: z.array(ADDRESS).min(1).max(LINKS_MAX),
        peer: ADDRESS,
        accept_risk: z.literal("cut-off").nullable().default(null),
      }).nullable().default(null),
    }),
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.readdress/1"),
          node: z.string(),
          before: ADDRESSES,
          after: ADDRESSES,
          pending: z.literal(true).optional().meta({
            description: "Too few voters answer: this node looks for the member there, and " +
              "commits the addresses later",
          }),
        })
      ),
    },
    problems: [
      ...["ha.no-such-node", "config.readdress-refused", "config.membership-busy"] as const,
      ...["config.no-quorum", "config.unknown-outcome"] as const,
    ],
    async handle({ node, body: { member } }) {
      const ask = member && { ...member, acceptCutOff: member.accept_risk !== null };
      return json({ schema: "pentad.readdress/1", ...await node.membership.readdress(ask) });
    },
  }),
  route({
    method: "POST",
    path: "/v1/config-leader",
    summary: "Transfers leadership to the given node or, by default, to the most up-to-date voter",
    body: z.strictObject({ node: z.string().nullable().default(null) }),
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({ schema: z.literal("pentad.leader/1"), leader: z.string() })
      ),
    },
    problems: ["ha.no-such-node", "config.cannot-transfer", "config.no-quorum"],
    async handle({ node, body }) {
      const leader = await node.membership.transferLead(body.node);
      return json({ schema: "pentad.leader/1", leader });
    },
  }),
  route({
    method: "POST",
    path: "/v1/config-force-single",
    summary: "Forces this node to continue alone; without accept_risk, only reports what " +
      "would be lost",
    body: z.strictObject({
      accept_risk: z.literal("data-loss").nullable().default(null),
      reason: z.string().max(REASON_CHARACTERS_MAX).regex(/^[^\p{Cc}]*$/u).default(""),
    }),
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.force-single/1"),
          done: z.boolean(),
          report: REPORT,
        })
      ),
    },
    problems: ["api.socket-only", "config.force-refused", "join.not-a-member", "node.timeout"],
    async handle({ node, author, body: { accept_risk: risk, reason } }) {
      // Refuse requests over TCP. A request's `author` is "root" only if it came in on the Unix
      // socket, which only root and a group chosen by root can access.
      if (author !== "root") {
        throw new ProblemError(
          "api.socket-only",
          "only root on the node itself may force it to continue alone",
        );
      }
      const answer = await node.membership.forceSingle({ commit: risk !== null, author, reason });
      return json({ schema: "pentad.force-single/1", ...answer });
    },
  }),
];
