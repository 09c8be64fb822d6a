/** Reads replicated databases; their operations are in `operations/databases/`. @module */
import * as z from "zod";
import {
  databaseAt,
  databasePath,
  DATABASES_FOLDER,
  parseDatabase,
  trustedNodes,
  withShownInstances,
} from "../../base/cluster/replicated_database.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  databaseName,
  definitionIn,
  definitionShape,
} from "../../operations/databases/definition.ts";
import { databaseIn, partsOf } from "../../operations/databases/stored.ts";
import type { Ground } from "../../operations/operation.ts";
import { groundOf } from "../operations/attempt.ts";
import { json, type Route, route } from "../route.ts";

const DATABASE = z.lazy(() =>
  z.strictObject({
    name: z.string(),
    resource: z.string().meta({ description: "Start, stop and move the writer as this resource" }),
    definition: z.strictObject(definitionShape()).meta({
      description: "What POST /v1/databases takes",
    }),
    writer: z.string().nullable(),
    current: z.array(z.string()).meta({
      description: "The nodes that have every confirmed transaction",
    }),
    set_aside: z.array(z.string()).meta({
      description: "The nodes whose data is neither used nor overwritten",
    }),
  }).meta({ id: "Database" })
);

export const databaseRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/databases",
    summary: "Lists the replicated databases",
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.database-list/1"),
          databases: z.array(DATABASE),
          unreadable: z.array(z.string()).meta({ description: "Those with a damaged record" }),
        })
      ),
    },
    problems: ["join.not-a-member", "ha.bad-file"],
    async handle({ node }) {
      const ground = await groundOf(node);
      const names = ground.files.list(DATABASES_FOLDER).flatMap(({ path }) =>
        databaseAt(path) ?? []
      );
      const unreadable = names.filter((name) => !isReadable(ground, name));
      const databases = names.filter((name) => !unreadable.includes(name)).map((name) =>
        shown(ground, name)
      );
      return json({ schema: "pentad.database-list/1", databases, unreadable });
    },
  }),
  route({
    method: "GET",
    path: "/v1/databases/{name}",
    summary: "Returns one replicated database",
    answer: { status: 200, content: DATABASE },
    problems: ["ha.no-database", "join.not-a-member", "ha.bad-file"],
    async handle({ node, parameters: { name = "" } }) {
      if (databaseName().safeParse(name).success) return json(shown(await groundOf(node), name));
      throw new ProblemError("ha.no-database", `"${name}" is not a valid database name`);
    },
  }),
];

function isReadable({ files }: Ground, name: string): boolean {
  return parseDatabase(files.read(databasePath(name)) ?? new Uint8Array()) !== null;
}

function shown(ground: Ground, name: string): z.infer<typeof DATABASE> {
  const status = ground.status.databases?.find((each) => each.name === name);
  const database = withShownInstances(databaseIn(ground.files, name), status);
  return {
    name,
    resource: partsOf(name).writer,
    definition: definitionIn(ground, name),
    writer: database.writer,
    current: [...trustedNodes(database)],
    set_aside: [...database.rejected],
  };
}
