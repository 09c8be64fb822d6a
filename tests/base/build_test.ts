import assert from "node:assert/strict";
import { predates } from "../../mod/base/build/build.ts";

Deno.test("versions are compared by their numbers, whatever the build", () => {
  for (const name of ["0.1.0+dbb31b94", "0.2.0+7b807da8", "0.2.63", "0.2.0+src.99999999"]) {
    assert.equal(predates(name, "0.3.0"), true, name);
  }
  for (const name of ["0.3.0", "0.3.0+00000000", "0.3.1", "0.10.0", "1.0.0", "", undefined]) {
    assert.equal(predates(name, "0.3.0"), false, name);
  }
});
