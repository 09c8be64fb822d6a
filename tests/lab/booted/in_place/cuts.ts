/**
 * Cuts a host's power at exact points of one operation. The steps are too short to be met from
 * outside, so the host does it itself, as soon as a certain program has succeeded.
 *
 * @module
 */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { until } from "../../../../scripts/lab/shell.ts";
import { BEGIN_SECONDS } from "../../forming.ts";
import { log } from "../reader.ts";
import { type BootedSite, NODE_NAMES, type NodeName } from "../site.ts";

/** For each node, the shell patterns of the commands, in their order. */
export type Cuts = Readonly<Record<NodeName, readonly string[]>>;

const LOOK_MS = 1000;
const FOLDER = "/usr/local/sbin";

/** Counts with a direct write, because a flush would also save what pentad has failed to flush. */
function scriptWrapper(patterns: readonly string[]): string {
  const cases = patterns.map((pattern, at) => `${at}:${pattern.replaceAll(" ", "\\ ")}`);
  return `#!/bin/sh
real=/usr/bin/\${0##*/}; [ -x $real ] || real=/usr/sbin/\${0##*/}
read -r count < ${FOLDER}/count
case "$count:\${0##*/} $*" in ${cases.join(" | ")}) ;; *) exec $real "$@" ;; esac
$real "$@" || exit
echo $((count + 1)) | dd of=${FOLDER}/count bs=4096 conv=sync,notrunc oflag=direct status=none
echo b > /proc/sysrq-trigger`;
}

async function arm(site: BootedSite, node: NodeName, patterns: readonly string[]): Promise<void> {
  const programs = patterns.map((pattern) => pattern.split(" ")[0]).join(" ");
  await site.run(
    node,
    `cd ${FOLDER}; echo 0 | dd of=count bs=4096 conv=sync status=none
    cat > wrapper <<'END'\n${scriptWrapper(patterns)}\nEND
    chmod +x wrapper; for each in ${programs}; do ln -sf wrapper $each; done; sync`,
  );
}

/** Begins an operation on nodeA, which must succeed in spite of all these cuts. */
export async function runWithCuts(
  site: BootedSite,
  { verb, input }: { readonly verb: string; readonly input: object },
  cuts: Cuts,
): Promise<void> {
  await Promise.all(NODE_NAMES.map((node) => arm(site, node, cuts[node])));
  const left = { nodeA: [...cuts.nodeA], nodeB: [...cuts.nodeB] };
  const { id } = await site.nodes.nodeA.ask("POST", `/v1/${verb}`, input, BEGIN_SECONDS);

  const limitS = (left.nodeA.length + left.nodeB.length) * BEGIN_SECONDS;
  await until(`${verb} ends, after all its cuts`, limitS, async () => {
    await delay(LOOK_MS);
    for (const node of NODE_NAMES.filter((each) => site.host(each).pid() === null)) {
      log(`${node} has lost power after ${left[node].shift() ?? assert.fail(`${node} was reset`)}`);
      await site.cutPower(node);
      await site.boot(node);
    }
    const operation = await site.nodes.nodeB.ask("GET", `/v1/operations/${id}`).catch(() => null);
    assert.match(operation?.status ?? "running", /^(running|done)$/, JSON.stringify(operation));
    return operation?.status === "done";
  });

  for (const node of NODE_NAMES) {
    const count = await site.run(node, `head -n 1 ${FOLDER}/count; rm ${FOLDER}/*; sync`);
    assert.equal(cuts[node][Number(count)], undefined, `${node} has run each command`);
  }
}
