/** Measures the time that a network gate adds to a packet, beside the time that sending it takes. @module */
import { must } from "../../lab/shell.ts";
import { row } from "../machine_limits.ts";

export async function benchGate(): Promise<void> {
  if (Deno.uid() !== 0) return console.log("the network gate: not measured (not root)");
  const main = [Deno.execPath(), "run", "-A", "--no-check", `${import.meta.dirname}/gate_main.ts`];
  row("the network gate, for each packet", await must("unshare", "--net", "--mount", ...main));
}
