/** Turns an import into a file for `pentad simulate`. @module */
import { rulesText } from "../../api/imported_sections.ts";
import type { Plan } from "./plan.ts";

/** Describes the imported cluster for `pentad simulate`, with each resource on its current node. */
export function simulationFile({ nodes, witness, resources, rules, files }: Plan): object {
  return {
    nodes: nodes.map((name) => ({ name })),
    ...(witness && nodes.length === 2 && { witness: "remote" }),
    resources: resources.map(({ id, node, properties }) => ({
      id,
      ...(node !== null && nodes.includes(node) && { node }),
      properties,
    })),
    rules: rulesText(rules),
    datacenter: files.find(({ path }) => path === "datacenter.cfg")?.text ?? "",
    events: [],
  };
}
