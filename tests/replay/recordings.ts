/** Recordings of simulated nodes. @module */
import { resourceId } from "../../mod/base/id.ts";
import { RecordedCore } from "../../mod/replay/recorded_core.ts";
import { Admin } from "../../mod/sim/admin.ts";
import { SimCluster } from "../../mod/sim/cluster.ts";
import { mountTree } from "../sim/harness/fuse/mounted_tree.ts";

const WEB = resourceId("exec:web");

/** Records each daemon of a cluster in which a node loses power and one is cut off. */
export function recordings(seed: number): readonly (readonly string[])[] {
  const all: string[][] = [];
  const nodes = 2 + seed % 2;
  const cluster = new SimCluster(seed, {
    shape: { nodes, witness: nodes === 2, profile: "fast" },
    options: {},
    makeCore(options, now) {
      const lines: string[] = [];
      all.push(lines);
      return new RecordedCore(options, now, { version: "test", write: (line) => lines.push(line) });
    },
    events: { onFact() {}, onSaying() {}, onLife() {} },
  });
  mountTree(cluster);
  const admin = new Admin(cluster);
  const pass = (ms: number) => cluster.world.runUntil(cluster.world.now + ms);
  cluster.bootAll();
  pass(5000);
  admin.set(WEB, {});
  admin.apply();
  pass(5000);
  cluster.node(seed % nodes).host.powerCut(null);
  pass(8000);
  cluster.bootAll();
  cluster.site.network.cut({ from: 0, to: 1, link: 0 });
  pass(8000);
  return all;
}
