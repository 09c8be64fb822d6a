/** The order in which a disk is abandoned. The program has the checks. */
import { must } from "../../../scripts/lab/shell.ts";
import { isSkipped, ROOT_MISSING } from "../../support/skip.ts";

Deno.test({
  name: "a disk's users are killed, then it is detached, and only then its I/O resumes",
  ignore: isSkipped("abandoning a disk", ROOT_MISSING),
  fn: async () => {
    const main = [
      Deno.execPath(),
      "run",
      "-A",
      "--no-check",
      `${import.meta.dirname}/abandon_main.ts`,
    ];
    await must("unshare", "--pid", "--kill-child", "--mount-proc", "setsid", ...main);
  },
});
