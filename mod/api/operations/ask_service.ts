/** Has a protected service asked as a client does, for `protect --prove` and `update`. @module */
import { predates } from "../../base/build/build.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { ASKS_SINCE, type Sighting } from "../../explain/services/answers.ts";
import type { RunningNode } from "../node/running_node.ts";

/** The service's own node arranges this if it can, because it keeps the evidence. */
export async function askService(node: RunningNode, name: string): Promise<Sighting> {
  const { services = [], nodes } = node.overview();
  const service = services.find((each) => each.name === name);
  if (service === undefined) {
    throw new ProblemError("ha.no-such-resource", `"${name}" is not a protected service`);
  }

  const hosts = nodes.filter((each) =>
    each.name === service.inspected_by[0] && !predates(each.version, ASKS_SINCE)
  );
  for (const each of [...hosts, ...nodes.filter(({ self }) => self)]) {
    const answer = await node.callMember(each.name, { kind: "ask-service", name }).catch(() =>
      null
    );
    if (answer?.outcome === "done" && answer.text !== "") return JSON.parse(answer.text);
  }
  return { ports: [], answers: {} };
}
