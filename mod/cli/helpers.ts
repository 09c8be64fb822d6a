/**
 * The helper processes that pentad starts, by their first argument; users never type these. Loading
 * a helper is separate from running it, so that the build's check can load each.
 *
 * @module
 */
import { EXIT } from "../base/problem/problem.ts";
import type { Cli } from "./cli.ts";

/** Resolves with the exit code. */
type Helper = (args: readonly string[], cli: Cli) => Promise<number>;

export const HELPERS: Readonly<Record<string, () => Promise<Helper>>> = {
  "disk-worker": async () => (await import("../host/linux/disk/disk_worker.ts")).diskWorker,
  keeper: async () => (await import("../host/linux/keeper/keeper_main.ts")).keeperMain,
  "data-worker": async () => (await import("../host/linux/data/data_worker.ts")).runDataWorker,
  inspector: async () => (await import("../host/linux/footprint/inspector.ts")).runInspector,
  "successor-check": async () =>
    (await import("../daemon/members/successor_check.ts")).runSuccessorCheck,
  "demo-server": async () => (await import("../demo/web_server.ts")).serveWeb,
  simulator: async () => takeSocket((await import("./simulate/simulator.ts")).runSimulator),
  "console-server": async () => takeSocket((await import("./console/serve.ts")).runConsoleServer),
  "adoption-step": async () => {
    const { runAgent } = await import("./adoption/agent.ts");
    return ([wait], cli) => {
      cli.globals = wait === undefined ? {} : { wait: Number(wait) };
      return runAgent(cli);
    };
  },
  "proxmox-faults": async () => {
    const { findHostFaults } = await import("../proxmox/host/findings.ts");
    return async (_, { io }) => {
      io.out(JSON.stringify(await findHostFaults()));
      return EXIT.ok;
    };
  },
};

/** Makes a helper whose argument is the daemon's socket. */
function takeSocket(run: (cli: Cli) => Promise<number>): Helper {
  return ([socket], cli) => {
    cli.globals = { socket };
    return run(cli);
  };
}
