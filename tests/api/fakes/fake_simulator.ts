/** Does what a daemon's child process does for a simulation, without a process or a socket. */
import { createApp } from "../../../mod/api/app.ts";
import type { RunningNode } from "../../../mod/api/node/running_node.ts";
import { Client } from "../../../mod/cli/client/client.ts";
import { answerSimulation } from "../../../mod/cli/simulate/simulator.ts";

export function simulateOn(node: RunningNode, request: string): Promise<string> {
  const app = createApp(node);
  const daemon = {
    faults: [],
    fetch: async (asked: Request) => await app.fetch(asked),
    close() {},
  };
  const client = new Client(
    { kind: "files", path: "", open: () => Promise.resolve(daemon) },
    () => {},
  );
  return answerSimulation(client, request);
}
