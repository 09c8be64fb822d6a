/** Each run of pentad has its own SSH connections, which close when it exits. */
import assert from "node:assert/strict";
import { pause } from "../../support/local_cluster.ts";
import { pentad } from "../../support/pentad_command.ts";
import { SshHosts, sshHostsMissing } from "../../support/ssh_hosts.ts";

const missing = await sshHostsMissing();
if (missing !== null) console.log(`skipped  SSH connections of parallel runs: ${missing}`);
const skip = { ignore: missing !== null };
const SSH_MODULE = new URL("../../../mod/host/linux/net/ssh.ts", import.meta.url).href;
const DECODER = new TextDecoder();

/** Starts two SSH servers, and a host whose root may log in to both. */
async function withServers(body: (hosts: SshHosts, folder: string) => Promise<void>) {
  const hosts = await SshHosts.make(3);
  const folder = Deno.makeTempDirSync({ prefix: "pentad-connections-" });
  try {
    for (const server of [1, 2]) await hosts.letIn(0, server);
    await body(hosts, folder);
  } finally {
    await hosts.close();
    Deno.removeSync(folder, { recursive: true });
  }
}

Deno.test("connections that share a directory each reach their own host", skip, async () => {
  await withServers(async (hosts, folder) => {
    // Longer than the maximum length of a socket path.
    const deep = `${folder}/${"d".repeat(120)}`;
    Deno.mkdirSync(`${deep}/to`, { recursive: true });
    Deno.writeTextFileSync(`${folder}/file`, "text");
    const addresses = [1, 2].map((at) => hosts.address(at));
    await hosts.shell(0, `ssh-keyscan ${addresses.join(" ")} > ${deep}/known 2> /dev/null`);
    const program = `import { Ssh } from ${JSON.stringify(SSH_MODULE)};
      const ways = ${JSON.stringify(addresses)}.map((host) =>
        new Ssh({ user: "root", host, port: null }, "${deep}/known", "${deep}", false));
      for (const ssh of [...ways, ...ways]) {
        const { stdout } = await ssh.run(["sh", "-c", "echo $SSH_CONNECTION"]);
        await ssh.copy("${folder}", "${deep}/to");
        console.log(new TextDecoder().decode(stdout).trim());
      }
      for (const ssh of ways) ssh.close();`;
    const ran = await hosts.run(0, [Deno.execPath(), "eval", "--no-check", program]);
    assert.equal(ran.code, 0, DECODER.decode(ran.stderr));
    const connections = DECODER.decode(ran.stdout).trim().split("\n");
    assert.deepEqual(connections.map((each) => each.split(" ")[2]), [...addresses, ...addresses]);
    // Each host's connection is reused: the client's port is the same.
    assert.equal(new Set(connections).size, 2);
    assert.deepEqual([...Deno.readDirSync(deep)].map(({ name }) => name).sort(), ["known", "to"]);
  });
});

Deno.test(
  "a run terminated by a signal leaves no connection for a later run to reuse",
  skip,
  async () => {
    await withServers(async (hosts, folder) => {
      const answer = { schema: "pentad.check/1", time_ms: 0, findings: [] };
      const script = `#!/bin/sh
      set -- $SSH_CONNECTION
      [ -e ${folder}/wait ] && : > ${folder}/waits
      while [ -e ${folder}/wait ]; do sleep 0.1; done
      printf '%s' '${JSON.stringify(answer).slice(0, -1)},"host":"'$3'"}'`;
      Deno.writeTextFileSync(`${folder}/pentad`, script, { mode: 0o755 });
      const check = async (at: number) => [
        ...[...hosts.prefix(0), ...pentad(), "--socket", `${folder}/run/api.sock`, "--json"],
        ...["check", hosts.address(at), "--remote-pentad", `${folder}/pentad`],
        ...["--fingerprint", await hosts.fingerprint(at)],
      ];
      for (const signal of ["SIGINT", "SIGTERM", "SIGKILL"] as const) {
        Deno.writeTextFileSync(`${folder}/wait`, "");
        const [program = "", ...args] = await check(1);
        const child = new Deno.Command(program, { args, stdin: "null", stderr: "null" }).spawn();
        while (await Deno.stat(`${folder}/waits`).catch(() => null) === null) await pause(25);
        child.kill(signal);
        assert.equal((await child.status).signal, signal);
        const left = [...Deno.readDirSync(`${folder}/run/join`)].length;
        assert.equal(left, signal === "SIGKILL" ? 1 : 0, signal);
        for (const name of ["wait", "waits"]) Deno.removeSync(`${folder}/${name}`);
        const [next = "", ...words] = await check(2);
        const { stdout } = await new Deno.Command(next, { args: words, stdin: "null" }).output();
        assert.equal(JSON.parse(DECODER.decode(stdout)).host, hosts.address(2), signal);
        assert.deepEqual([...Deno.readDirSync(`${folder}/run/join`)], [], signal);
      }
    });
  },
);
