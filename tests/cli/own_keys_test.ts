/** The SSH key pair of root on this host. */
import assert from "node:assert/strict";
import { ownKey, renewOwnKey } from "../../mod/cli/join/own_keys.ts";
import { makeKeyPair, missingPrograms } from "../../mod/host/linux/net/ssh.ts";

const ignore = (await missingPrograms()).some(({ program }) => program === "ssh-keygen");
if (ignore) console.log("skipped  renewal of root's key pair: no ssh-keygen");

for (const name of ["id_ed25519", "id_rsa"]) {
  Deno.test({
    name: `renewing ${name} reports where the old key is`,
    ignore,
    fn: async () => {
      const home = Deno.makeTempDirSync({ prefix: "pentad-keys-" });
      try {
        Deno.mkdirSync(`${home}/.ssh`);
        await makeKeyPair(`${home}/.ssh/${name}`, "old");
        const text = Deno.readTextFileSync(`${home}/.ssh/${name}`);
        const old = await ownKey(home, "root");
        let told = "";
        const kept = await renewOwnKey(home, "root", ({ blob }) => {
          told = blob;
          return Promise.resolve();
        });
        assert.equal(Deno.readTextFileSync(kept), text);
        assert.notEqual(told, old.blob);
        assert.equal((await ownKey(home, "root")).blob, told);
      } finally {
        Deno.removeSync(home, { recursive: true });
      }
    },
  });
}

Deno.test({ name: "a private key without its public half is kept", ignore }, async () => {
  const home = Deno.makeTempDirSync({ prefix: "pentad-keys-" });
  try {
    const key = await ownKey(home, "root");
    Deno.removeSync(`${home}/.ssh/id_ed25519.pub`);
    assert.deepEqual(await ownKey(home, "root"), key);
  } finally {
    Deno.removeSync(home, { recursive: true });
  }
});
