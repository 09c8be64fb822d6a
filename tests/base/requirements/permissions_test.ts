/** What a standby must permit, and have ready, besides equal content. */
import assert from "node:assert/strict";
import {
  listShortfalls,
  needAccount,
  needSetting,
} from "../../../mod/base/requirements/compare.ts";
import { BARE_HOST } from "./bare_host.ts";

Deno.test("a standby may permit more than the service's host, but not less", () => {
  const table = [
    ["f:root:root:644:", "f:ann:ann:755:01", undefined],
    ["f:root:root:644:", "", undefined],
    ["f:root:root:644:", "f:root:root:600:", "the mode 644"],
    ["f:root:root:755:", "f:root:root:644:", "the mode 755"],
    ["f:root:shop:640:", "f:root:root:640:", "the owner root:shop"],
    ["f:root:root:755:01", "f:root:root:755:", "the capabilities"],
    ["d:bob:bob:755:", "d:bob:bob:700:", "the mode 755"],
    ["d:bob:bob:2755:", "d:root:root:711:", undefined],
  ] as const;
  for (const [value, own, lack] of table) {
    const need = { ...needSetting("mode", "/etc/key"), value };
    const [found] = listShortfalls([need], { ...BARE_HOST, readSetting: () => own }, "a");
    assert.equal(found?.what, lack && `/etc/key lacks ${lack} that it has on a`);
  }
});

Deno.test("a missing directory for logs gets a command, unless a user could redirect that", () => {
  const need = { ...needSetting("log", "/var/log/shop"), value: "d:shop:adm:750:" };
  const advise = (parent: string) => {
    const readSetting = ({ name }: { name: string }) => name === need.name ? "" : parent;
    const needs = [need, needAccount("user", "shop"), needAccount("group", "adm")];
    return listShortfalls(needs, { ...BARE_HOST, readSetting }, "a")[0]?.remedy;
  };
  assert.equal(advise("d:root:root:755:"), "run install -o shop -g adm -m 750 -d /var/log/shop");
  assert.equal(advise("d:root:users:775:"), "set it up as on a");
  assert.equal(advise("d:shop:root:755:"), "set it up as on a");
});
