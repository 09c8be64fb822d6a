/** `/v1/host-services`: the units that the console offers for `protect`. @module */
import * as z from "zod";
import { HOST_OWN } from "../../operations/protect/units/refusals.ts";
import { json, route } from "../route.ts";

const LIST = "systemctl list-units --type=service --state=running --plain --no-legend --full";
/** Matches the units of logins, and those that pentad has started. */
const UNSUITABLE = /^(user@|pentad-|(\w+-)?getty\b)/;

export const hostServicesRoute = route({
  method: "GET",
  path: "/v1/host-services",
  summary: "Lists the systemd services that run on this host, except those that each host needs",
  answer: {
    status: 200,
    content: z.lazy(() =>
      z.strictObject({
        schema: z.literal("pentad.host-services/1"),
        services: z.array(z.strictObject({ name: z.string(), description: z.string() })),
      })
    ),
  },
  async handle({ node }) {
    // A host without systemd prints nothing.
    const { out } = await node.lookAtHost({ script: LIST, args: [] });
    const services = [...out.matchAll(/^(\S+)\.service +loaded +active +running +(.*)$/gm)]
      .map(([, name = "", description = ""]) => ({ name, description: description.trim() }))
      .filter(({ name }) => !HOST_OWN.test(`${name}.service`) && !UNSUITABLE.test(name));
    return json({ schema: "pentad.host-services/1", services });
  },
});
