/** What ssh(1) prints when it cannot open a session, and which problem pentad reports. */
import assert from "node:assert/strict";
import { unreadKeys } from "../../../mod/cli/join/trust.ts";
import { authorizedKeysFiles, wayFault } from "../../../mod/host/linux/net/ssh.ts";
import { isSkipped, programsMissing, ROOT_MISSING } from "../../support/skip.ts";

const TABLE: readonly (readonly [string, string, RegExp])[] = [
  [
    "root@h: Permission denied (publickey).\r\n",
    "join.login",
    /Permission denied \(publickey\)\.$/,
  ],
  [
    "Received disconnect from h port 22:2: Too many authentication failures\nDisconnected from h\n",
    "join.login",
    /Disconnected from h$/,
  ],
  [
    "Unable to negotiate with h port 22: no matching host key type found. Their offer: ssh-dss\n",
    "join.login",
    /Their offer: ssh-dss$/,
  ],
  [
    "No ED25519 host key is known for h\nHost key verification failed.\n",
    "join.host-key",
    /failed/,
  ],
  ["ssh: connect to host h port 22: Connection timed out\n", "join.no-way", /timed out$/],
  ["ssh: connect to host h port 22: Connection refused\n", "join.no-way", /refused$/],
  ["ssh: Could not resolve hostname h: Name or service not known\n", "join.no-way", /not known$/],
  ["Timeout, server h not responding.\r\n", "join.no-way", /not responding\.$/],
  // If the master connection ends, its client exits without a message.
  ["", "join.no-way", /"root@h": the program exited without a message$/],
  [
    "ssh: connect to host h port 22: No route to host\nrsync: connection unexpectedly closed (0 " +
    "bytes received so far) [Receiver]\nrsync error: unexplained error (code 255) at io.c(285)\n",
    "join.no-way",
    /No route to host$/,
  ],
];

for (const [said, code, why] of TABLE) {
  Deno.test(`wayFault() of ${JSON.stringify(said.slice(0, 60))} is ${code}`, () => {
    const { problem } = wayFault("root@h", said);
    assert.equal(problem.code, code);
    assert.match(problem.why, why);
  });
}

const lacksSshd = isSkipped("a real SSH server", ROOT_MISSING ?? programsMissing("/usr/sbin/sshd"));

for (
  const [what, line, isRead] of [
    ["OpenSSH's stock file", "AuthorizedKeysFile .ssh/authorized_keys", false],
    ["Debian's", "", true],
    ["whole paths", "AuthorizedKeysFile %h/.ssh/authorized_keys %h/.ssh/authorized_keys2", true],
  ] as const
) {
  Deno.test({
    name: `sshd with ${what} ${isRead ? "sees" : "does not see"} the cluster's keys`,
    ignore: lacksSshd,
    fn: async () => {
      const folder = Deno.makeTempDirSync({ prefix: "pentad-sshd-" });
      // Normally created by the sshd service, which may not run here. It stays afterwards, because
      // the server of a test in another step may need it.
      await Deno.mkdir("/run/sshd", { recursive: true });
      try {
        const args = ["-q", "-t", "ed25519", "-N", "", "-f", `${folder}/key`];
        await new Deno.Command("ssh-keygen", { args }).output();
        Deno.writeTextFileSync(`${folder}/config`, `HostKey ${folder}/key\n${line}\n`);
        const files = await authorizedKeysFiles(`${folder}/config`);
        assert.ok(files !== null);
        assert.equal(unreadKeys(files) === null, isRead);
      } finally {
        Deno.removeSync(folder, { recursive: true });
      }
    },
  });
}
