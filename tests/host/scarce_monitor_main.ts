/**
 * Runs a monitor and looks for an address while this process has no file descriptors left, and once
 * more while and after it gets some back.
 */
import { resourceId } from "../../mod/base/id.ts";
import { LinuxAddressPort } from "../../mod/host/linux/net/virtual_address.ts";
import { ProcessHunt } from "../../mod/host/linux/process/process_tracker.ts";
import { runMonitor } from "../../mod/host/linux/process/session.ts";

// A daemon does this first. Otherwise the runtime opens its pipe for signals later, and panics if it cannot.
Deno.addSignalListener("SIGTERM", () => Deno.exit(1));

const id = resourceId("exec:web");
const spec = { id, command: ["/bin/true"], environment: {}, directory: null };
const token = "0".repeat(32);
const hunt = new ProcessHunt("monitor", token);
const owner = { token, kind: "monitor", log: "/dev/null", hunt } as const;
// Open everything that the runtime keeps open after its first monitor.
await runMonitor(spec, { ...owner, timeoutMs: 10_000 });
const addresses = new LinuxAddressPort();
const loopback = { interface: "lo", address: "127.0.0.1", prefix: 8 };
addresses.look(loopback);
const held: Deno.FsFile[] = [];
try {
  while (true) held.push(Deno.openSync("/dev/null"));
} catch {
  // No descriptors are left.
}
const unable = await runMonitor(spec, { ...owner, timeoutMs: 300 });
const unseen = addresses.look(loopback);
const later = runMonitor(spec, { ...owner, timeoutMs: 10_000 });
await new Promise((turn) => setTimeout(turn, 0));
for (const file of held) file.close();
console.log(JSON.stringify({ unable, later: await later, unseen, seen: addresses.look(loopback) }));
