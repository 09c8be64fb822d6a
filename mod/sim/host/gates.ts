/** Network gates and whole servers on a simulated host. @module */
import type { ResourceId } from "../../base/id.ts";
import { NEVER } from "../../base/time.ts";
import {
  type DriverPorts,
  holdFor,
  type KindDriver,
  once,
  undoHeld,
} from "../../ha/agents/agent_driver.ts";
import type { ClockPort, GatePort, NetworkGate } from "../../host/ports.ts";

/** Returns gates that never fail. They end with their daemon, whose successor makes new ones. */
export function openGates(clock: Pick<ClockPort, "now">): GatePort {
  const gates = new Map<ResourceId, NetworkGate>();
  return {
    inherit: () => new Map(),
    forgetLost() {},
    create(id, _links, deadline) {
      const release = () => void gates.delete(id);
      const gate: NetworkGate = { program: 1, deadline, cover: () => "complete", release };
      gates.set(id, gate);
      return gate;
    },
    isClosed: (id) => clock.now() >= (gates.get(id)?.deadline ?? NEVER),
    listMountsBelow: () => [],
  };
}

/** Stands in for the driver that needs systemd-nspawn. */
export function driveServer({ process: processes }: DriverPorts): KindDriver {
  return {
    gated: { listLinks: () => ({ names: /link/ }), findExit: () => null },
    start(spec, done) {
      holdFor(processes, { spec, undo: [] }, (refused) => {
        const why = refused ?? spec.gate?.cover() ?? null;
        if (why === null) processes.made(spec.id);
        done(why === null ? null : once(why));
      });
    },
    stop: ({ id }, _graceMs, done) => undoHeld(processes, id, done),
    monitor: ({ id }, done) => processes.monitor({ id, command: null, timeoutMs: 1000 }, done),
  };
}
