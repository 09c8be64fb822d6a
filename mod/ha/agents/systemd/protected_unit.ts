/**
 * What the monitor of a protected unit adds to systemd's own state: the units behind a wrapper, the
 * ports, and whether a stop was the administrator's wish. Each rule compares a run with its own past,
 * so a slow start or a new configuration is never a failure.
 *
 * @module
 */
import { CRASHING, HELD, PARTIAL, UNANSWERING } from "../../../base/problem/running_faults.ts";
import type { ProcessHealth } from "../../../host/ports.ts";
import { SYSTEMCTL, unitHealth, type UnitState } from "./unit.ts";

/** A run, a port or the lack of any port counts once so many checks in a row have seen it. */
const LASTING = 3;
const WAITING_CHECKS_MAX = 6;
/** So many crashes in two minutes are a loop. */
const LOOP_CRASHES = 3;
/** After so many checks, a failure no longer uses up the restarts, so it cannot end in `error`. */
const STEADY_CHECKS = 8;
/** From here on, the kernel chooses the ports of clients. */
const EPHEMERAL_MIN = 32_768;
/** With these results, no mistake in a configuration has ended the run. */
const CRASHES = ["signal", "core-dump", "oom-kill", "watchdog"];

/**
 * Only the journal tells a requested stop from an exit with 0. Takes a unit and one of its runs, and
 * prints `last` or `steady` if a job has stopped its last run, or that one. The ID means "Stopping".
 * The loss of a unit that it is bound to causes such a job too, but is nobody's wish.
 */
const FIND_STOP = `exec 2> /dev/null; timeout 3 journalctl --sync
for each in $(systemctl show --value --property=BindsTo -- "$1"); do
  case $each:$(systemctl is-active -- "$each") in *:failed | *.device:inactive | *.mount:inactive) exit 0 ;; esac
done
read_id() { journalctl -q -b -n 1 -o cat --output-fields=INVOCATION_ID _PID=1 "$@"; }
was_stopped() {
  [ -n "$1" ] && [ -n "$(read_id "INVOCATION_ID=$1" JOB_TYPE=stop + _PID=1 "INVOCATION_ID=$1" \\
    MESSAGE_ID=de5b426a63be47a7b6ac3eaac82e2f6f)" ]
}
if was_stopped "$(read_id "UNIT=$1")"; then echo last; elif was_stopped "$2"; then echo steady; fi`;

/** Prints a line for each recent failure of a unit. A worker that exits on purpose has none. */
function listCrashes(unit: string): readonly string[] {
  const failed = ["_PID=1", `UNIT=${unit}`, "MESSAGE_ID=d9b373ed55a64feb8242e02dbe79a49c"];
  return ["journalctl", "-q", "-o", "cat", "--since=-2min", `--lines=${LOOP_CRASHES}`, ...failed];
}

/** Calls `done` with the output of a command that changes nothing; with null if that has failed. */
export type Look = (command: readonly string[], done: (output: string | null) => void) => void;

export function showWithChildren(unit: string, children: readonly string[]): readonly string[] {
  return SYSTEMCTL.show(unit, ...children).toSpliced(
    2,
    0,
    "--property=InvocationID,ControlGroup,PartOf,ConsistsOf,NRestarts",
  );
}

interface Run {
  readonly id: string;
  readonly checks: number;
  /** The last run that has lasted, or else the first one. */
  readonly steady: string;
}

/** Lives from one start by pentad to the next. */
export class ProtectedUnit {
  /** The instances that a wrapper had at the last check. Some may be newer than its record. */
  parts: readonly string[] = [];
  readonly #runs = new Map<string, Run>();
  #ports = new Ports();
  #isHeld = false;
  #checks = 0;

  noteParts(main: UnitState): readonly string[] {
    const parts = main.get("SubState") === "exited" ? main.get("ConsistsOf") ?? "" : "";
    return this.parts = parts.split(" ").filter((each) => /@[\w.:-]+\.service$/.test(each));
  }

  /** `states` are those of the unit, and of all children of its service. */
  judge(
    states: readonly UnitState[],
    { look, mayBeSilent }: { readonly look: Look; readonly mayBeSilent: boolean },
    done: (health: ProcessHealth) => void,
  ): void {
    const [main] = states;
    const own = states.filter((each) => each === main || this.#isChild(each, main));
    const isUp = (each: UnitState) => unitHealth(each).state === "running";
    own.filter(isUp).forEach((each) => this.#noteRun(each));
    const stopped = own.filter((each) => !isUp(each));
    const down = stopped.find((each) => each === main || this.#hasLasted(each)) ?? stopped[0];
    if (down !== undefined) {
      const hasSiblings = down !== main && own.slice(1).some(isUp);
      return this.#findHold(down, look, (held) => {
        if (hasSiblings) done(this.#judgeInstance(down, held !== null));
        else if (held !== null) done({ state: "stopped", held });
        else done(down === main ? unitHealth(down) : { state: "failed", why: describeDown(down) });
      });
    }
    this.#isHeld = false;
    this.#checks++;
    const restless = own.find((each) =>
      Number(each.get("NRestarts")) >= LOOP_CRASHES && !this.#hasLasted(each)
    );
    if (restless !== undefined) {
      // One instance of several must not keep taking the others down.
      const mayFail = this.#checks >= STEADY_CHECKS && own.length <= 2;
      return look(listCrashes(restless.get("Id") ?? ""), (lines) => {
        if ((lines ?? "").trim().split("\n").length < LOOP_CRASHES) done({ state: "running" });
        else done({ state: mayFail ? "failed" : "running", why: CRASHING });
      });
    }
    const filter = own.flatMap((each) => each.get("ControlGroup") || [])
      .flatMap((group) => ["or", "cgroup", group]).slice(1);
    if (mayBeSilent || filter.length === 0) return done({ state: "running" });
    look(["ss", "-Hlntu", ...filter], (table) => {
      done(table === null ? { state: "running" } : this.#ports.judge(table));
    });
  }

  /** One instance of several. If a restart has not helped it, it must not keep taking the others down. */
  #judgeInstance(down: UnitState, isRequested: boolean): ProcessHealth {
    const unit = down.get("Id") ?? "";
    this.#isHeld = false;
    if (isRequested) {
      this.#runs.delete(unit);
      this.#ports = new Ports();
      if (down.get("ActiveState") !== "failed") return { state: "running" };
    }
    if (this.#hasLasted(down)) {
      return { state: "failed", why: describeDown(down) };
    }
    return { state: "running", why: `${PARTIAL}: ${describeDown(down)}` };
  }

  #hasLasted(state: UnitState): boolean {
    return (this.#runs.get(state.get("Id") ?? "")?.checks ?? 0) >= LASTING;
  }

  /** The administrator may have retired an instance, which then never starts. */
  #isChild(state: UnitState, wrapper: UnitState | undefined): boolean {
    const hasRun = this.#runs.has(state.get("Id") ?? "") || state.get("ActiveState") !== "inactive";
    return hasRun && (state.get("PartOf") ?? "").split(" ").includes(wrapper?.get("Id") ?? "");
  }

  #noteRun(state: UnitState): void {
    const [unit = "", id = ""] = [state.get("Id"), state.get("InvocationID")];
    const former = this.#runs.get(unit) ?? { id, checks: 0, steady: id };
    if (former.id !== id) this.#ports = new Ports();
    const checks = (former.id === id ? former.checks : 0) +
      Number(state.get("ActiveState") === "active");
    this.#runs.set(unit, { id, checks, steady: checks >= LASTING ? id : former.steady });
  }

  #findHold(state: UnitState, look: Look, done: (held: string | null) => void): void {
    const [unit = "", result = "success"] = [state.get("Id"), state.get("Result")];
    const held = `${HELD} of ${unit}`;
    const quote = () => {
      if (result === "success") return done(held);
      look(SYSTEMCTL.quote(unit), (said) => {
        done(`${held}, which has failed: ${said?.trim().replaceAll("\n", "; ") || result}`);
      });
    };
    const hasCrashed = CRASHES.includes(result);
    if (this.#isHeld && !hasCrashed) return quote();
    look(["/bin/sh", "-c", FIND_STOP, "sh", unit, this.#runs.get(unit)?.steady ?? ""], (output) => {
      const stopped = output?.trim();
      this.#isHeld = stopped === "last" ||
        (stopped === "steady" && !hasCrashed && result !== "success");
      if (this.#isHeld) quote();
      else done(null);
    });
  }
}

function describeDown(child: UnitState): string {
  return `its unit ${child.get("Id")} is ${child.get("ActiveState")}`;
}

interface Listening {
  readonly checks: number;
  /** The connections that the kernel has accepted, and the server has not. */
  readonly queued: number;
  /** The checks in a row that have found that queue no shorter. */
  readonly waits: number;
}

/** The ports of one run. They are only looked at: a connection would fill the server's log. */
class Ports {
  #open: ReadonlyMap<string, Listening> = new Map();
  #usual: string | undefined;
  #silentChecks = 0;

  judge(table: string): ProcessHealth {
    const rows = table.matchAll(/^(tcp|udp) +\S+ +(\d+) +\d+ +(\S+:(\d+)) /gm)
      .filter(([, , , , port]) => Number(port) < EPHEMERAL_MIN);
    this.#open = new Map(rows.map(([, protocol, queue, place]) => {
      const [key, queued] = [`${protocol}/${place}`, protocol === "tcp" ? Number(queue) : 0];
      const former = this.#open.get(key) ?? { checks: 0, queued: 0, waits: 0 };
      const waits = queued > 0 && queued >= former.queued ? former.waits + 1 : 0;
      return [key, { checks: former.checks + 1, queued, waits }];
    }));
    this.#usual = this.#findPort(({ checks }) => checks >= LASTING) ?? this.#usual;
    this.#silentChecks = this.#open.size === 0 ? this.#silentChecks + 1 : 0;
    if (this.#usual !== undefined && this.#silentChecks >= LASTING) {
      return {
        state: "failed",
        why: `it no longer listens on port ${this.#usual}, or on any other`,
      };
    }
    // It may only be overloaded, which a restart or a move would make worse.
    const stuck = this.#findPort(({ waits }) => waits >= WAITING_CHECKS_MAX);
    return { state: "running", ...(stuck && { why: `${UNANSWERING} ${stuck}` }) };
  }

  #findPort(isSo: (port: Listening) => boolean): string | undefined {
    return [...this.#open].find(([, each]) => isSo(each))?.[0].split(":").at(-1);
  }
}
