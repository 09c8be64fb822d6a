/**
 * The fence devices of a run and their faults. Each host has a management board, and some hosts
 * also have two power outlets that can be switched.
 *
 * @module
 */
import { FENCE_FILE } from "../../../../mod/ha/mod.ts";
import type { Admin } from "../../../../mod/sim/admin.ts";
import type { SimCluster } from "../../../../mod/sim/cluster.ts";
import { draw, type Range } from "../../../../mod/sim/options.ts";
import { SWITCH_MODES, type SwitchMode, switchSection } from "../../../../mod/sim/host/power.ts";

/** Time between changes in the behaviour of a power switch. */
const CHANGE_MS: Range = [1000, 9000];
/**
 * The modes that a power switch can change to during a run. This excludes `vacant`, in which the
 * switch controls no host and always reports "off": if a working switch changed to that mode, it
 * would deceive every node.
 */
const PASSING = SWITCH_MODES.filter((mode) => mode !== "vacant");

/** Writes the fence device file, and makes power switches fail and recover until `until`. */
export function fenceAll(cluster: SimCluster, admin: Admin, until: number): void {
  const { world, site, nodes } = cluster;
  const prng = world.prng("switches");
  const plugs = nodes.flatMap(({ name }) =>
    prng.chance(0.5) ? [name] : [name, `${name}.1`, `${name}.2`]
  );
  const sections = plugs.map((plug) => {
    const [name = "", outlet] = plug.split(".");
    return switchSection(name, plug, outlet === undefined ? 1 : 2);
  });
  admin.write(FENCE_FILE, sections.join("\n"));
  const vacant = new Set(plugs.filter(() => prng.chance(0.1)));
  for (const plug of vacant) site.power.set(plug, "vacant");
  const sound = plugs.filter((plug) => !vacant.has(plug));
  const change = (): void => {
    if (world.now >= until) return;
    const mode: SwitchMode = prng.chance(0.6) ? "works" : prng.pick(PASSING) ?? "works";
    site.power.set(prng.pick(sound) ?? "", mode);
    world.after(draw(prng, CHANGE_MS), change);
  };
  change();
}
