/** The filter that keeps a Proxmox VE host's LVM away from replicated disks. */
import assert from "node:assert/strict";
import { addRejection } from "../../../mod/proxmox/storage/installation.ts";

const OURS = '"r|^/dev/drbd|"';
const SECTION = `\ndevices {\n\tglobal_filter = [${OURS}]\n}\n`;

Deno.test("the rejection comes first in the filter, however that is written", () => {
  const cases = [
    ['\t global_filter=["r|/dev/zd.*|"]\n', `\t global_filter=[${OURS},"r|/dev/zd.*|"]\n`],
    [
      'global_filter = [\r\n"a|sd[ab]|", "r|.*|" ]',
      `global_filter = [${OURS},\r\n"a|sd[ab]|", "r|.*|" ]`,
    ],
    ['global_filter = "r|x|"', `global_filter = [${OURS},"r|x|"]`],
    ["global_filter = []", `global_filter = [${OURS}]`],
    ['# global_filter = [ "a|.*|" ]', `# global_filter = [ "a|.*|" ]${SECTION}`],
    ['global_filter = ["a|drbd0|"]', 'global_filter = ["a|drbd0|"]'],
  ] as const;
  for (const [before, after] of cases) {
    assert.equal(addRejection(before), after);
    assert.equal(addRejection(after), after);
  }
});
