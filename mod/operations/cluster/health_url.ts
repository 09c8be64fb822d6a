/** `ha health-url`: writes the port, which each daemon then opens. Pure. @module */
import * as z from "zod";
import { HEALTH_PORT, HEALTH_PORT_FILE, parseHealthPort } from "../../base/health_url.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { mustKnowRouting } from "../files/hook_checks.ts";
import { operation } from "../operation.ts";

/** The default ports of the members and of a witness, whose next start would find them taken. */
const OWN_PORTS = [5406, 5407];

export const HEALTH_URL = operation({
  name: "ha health-url",
  method: "PUT",
  path: "/v1/ha/health-url",
  summary: "Turns the health URLs for load balancers on or off, on all nodes",
  input: () => ({
    enabled: z.boolean(),
    port: z.int().min(1).max(65_535).optional().meta({
      description: `Default: the present port, or ${HEALTH_PORT}`,
    }),
  }),
  result: () => z.strictObject({ port: z.int().nullable() }),
  problems: ["cli.usage", "ha.routing-unsupported"],
  subject: ({ enabled }) => enabled ? "on" : "off",
  locks: () => [],
  begin({ enabled, port: given }, { files, status }) {
    const present = parseHealthPort(files.read(HEALTH_PORT_FILE));
    const port = enabled ? given ?? present ?? HEALTH_PORT : null;
    if (port === null) files.remove(HEALTH_PORT_FILE);
    else if (OWN_PORTS.includes(port)) {
      throw new ProblemError("cli.usage", `pentad needs port ${port} itself; choose another`);
    } else if (port !== present) {
      mustKnowRouting(status.nodes, "answer no health check");
      files.write(HEALTH_PORT_FILE, `${port}\n`);
    }
    return { result: { port } };
  },
});
