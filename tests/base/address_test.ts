/** Network addresses as users write them. */
import assert from "node:assert/strict";
import { formatHost, isWildcard, parseAddress } from "../../mod/base/address.ts";

Deno.test("parseAddress() accepts host names and IP addresses, and rejects lookalikes", () => {
  const fine = ["a.example:1", "10.0.0.1:65535", "[fd00::1]:5405", "[::]:5405", "[10.0.0.1]:5405"];
  for (const text of fine) {
    const port = Number(text.slice(text.lastIndexOf(":") + 1));
    const hostname = text.slice(0, text.lastIndexOf(":")).replace(/^\[|\]$/g, "");
    assert.deepEqual(parseAddress(text), { hostname, port }, text);
  }
  for (
    const text of [
      ...["[1::2::3]:5405", "[::]", "[:::]:5405", "[1:2]:5405", "[1:2:3:4:5:6:7:8:9]:5405"],
      ...["[....]:5405", "[abc]:5405", "[fe80::1%eth0]:5405", "fd00::1:5405", "1.2.3:5405", "a:0"],
    ]
  ) assert.equal(parseAddress(text), null, text);
});

Deno.test("parseAddress() reads back what formatHost() writes", () => {
  for (const hostname of ["a.example", "10.0.0.1", "fd00::1", "::"]) {
    assert.deepEqual(parseAddress(`${formatHost(hostname)}:1`), { hostname, port: 1 });
  }
});

Deno.test("isWildcard() recognizes a wildcard however its zeros are written", () => {
  for (const host of ["0.0.0.0", "::", "[::]", "[::0]", "0:0:0:0:0:0:0:0", "[::0.0.0.0]"]) {
    assert.ok(isWildcard(host), host);
  }
  for (const host of ["", "10.0.0.0", "[::1]", "a0", "[fd00::]"]) {
    assert.ok(!isWildcard(host), host);
  }
});
