/** `/v1/services/{name}/ask`: what a client gets from a protected service. @module */
import * as z from "zod";
import { CHECK_ANSWERS } from "../../explain/services/answers.ts";
import { askService } from "../operations/ask_service.ts";
import { json, route } from "../route.ts";

export const askServiceRoute = route({
  method: "POST",
  path: "/v1/services/{name}/ask",
  changesNothing: true,
  summary: "Has another host than its own try a protected service's ports, and run its check",
  answer: {
    status: 200,
    content: z.lazy(() =>
      z.strictObject({
        schema: z.literal("pentad.service-answers/1"),
        ports: z.array(z.string()),
        answers: z.record(z.string(), z.string()).meta({ description: "By TCP port" }),
        check: z.strictObject({ answer: z.enum(CHECK_ANSWERS), why: z.string() }).optional(),
        client: z.string().optional().meta({ description: "The node that has asked" }),
      })
    ),
  },
  problems: ["ha.no-such-resource"],
  async handle({ node, parameters }) {
    return json({
      schema: "pentad.service-answers/1",
      ...await askService(node, parameters.name ?? ""),
    });
  },
});
