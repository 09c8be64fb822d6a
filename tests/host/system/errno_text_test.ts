/** Messages name the errors of system calls. */
import assert from "node:assert/strict";
import { errnoText } from "../../../mod/host/linux/system/errno_text.ts";

Deno.test("errnoText() names an error and describes it", () => {
  assert.equal(errnoText(22), "EINVAL (invalid argument)");
  assert.equal(errnoText(52), "EBADE (reservation conflict)");
  assert.equal(errnoText(123), "errno 123");
});
