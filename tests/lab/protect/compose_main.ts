/**
 * A compose project on Debian's podman is protected with the manual's commands, loses its host while
 * a client writes, is updated, and becomes a plain project again. Too slow for CI. Besides the lab's
 * packages, it needs podman, podman-compose, containernetworking-plugins and busybox-static.
 *
 * `deno run -A tests/lab/protect/compose_main.ts`
 *
 * @module
 */
import assert from "node:assert/strict";
import { ran } from "../../../scripts/lab/shell.ts";
import { shellBlocks } from "../../support/manual.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import { type Case, Client } from "./case.ts";
import { Site } from "./site.ts";

const ADDRESS = "10.77.1.101";

/** A lab host's root is an overlay already, and its image has no registry. */
const ENGINE = `printf '[storage]\\ndriver="vfs"\\nrunroot="/run/containers/storage"
graphroot="/var/lib/containers/storage"\\n' > /etc/containers/storage.conf`;

const IMAGE =
  `cd "$(mktemp -d)"; mkdir -p bin www/cgi-bin; cp /bin/busybox bin; ln -s busybox bin/sh
cat > www/cgi-bin/orders <<'END'
#!/bin/sh
[ -z "$QUERY_STRING" ] || { echo "$QUERY_STRING" >> /orders/all; busybox sync -f /orders; }
printf 'Content-Type: text/plain\\r\\n\\r\\n'; busybox cat /orders/all
END
chmod +x www/cgi-bin/orders; echo "$EDITION" > www/edition
tar -c . | podman import --quiet - localhost/shop:1`;

const PROJECT = `mkdir /srv/shop; cd /srv/shop
cat > compose.yaml <<'END'
services:
  web:
    image: localhost/shop:1
    restart: always
    command: ["sh", "-c", "trap 'exit 0' TERM; busybox httpd -f -p 80 -h /www & wait"]
    ports: ["8081:80"]
    volumes: ["orders:/orders"]
volumes:
  orders:
END
podman-compose up -d`;

function get({ lab }: Site, address: string, path: string) {
  const options = ["--noproxy", "*", "-sf", "--connect-timeout", "2", "--max-time", "20"];
  return ran([...lab.network.prefix, "curl", ...options, `http://${address}:8081/${path}`]);
}

const SHOP: Pick<Case, "write" | "read"> = {
  write: async (site, address, number) =>
    (await get(site, address, `cgi-bin/orders?${number}`)).code === 0,
  read: async (site, address) =>
    (await get(site, address, "cgi-bin/orders")).out.trim().split("\n").map(Number),
};

async function play(site: Site): Promise<void> {
  const [first, second] = site.nodes;
  const [firstAddress = "", secondAddress = ""] = site.nodes
    .map(({ name }) => site.lab.network.address(name, 1));
  const client = new Client(site, SHOP);
  const run = async (node: typeof first, script: string) => {
    const { out, err } = await site.run(node, script);
    console.log(`${node.name}# ${script}\n${err}${out}`);
  };
  await Promise.all(site.nodes.map((node) => site.run(node, ENGINE)));
  await site.run(first, `EDITION=first\n${IMAGE}\n${PROJECT}`);
  await client.goOn(firstAddress);

  const [protect = ""] = shellBlocks("protect.md", "A compose project");
  const command = `cd /srv/shop; ${protect.replace(/192\.0\.2\.\d+/, ADDRESS).trim()} --yes`;
  await client.writeDuring(firstAddress, run(first, command));
  await client.goOn(ADDRESS);

  await site.untilProtected(second);
  await first.host.cut();
  await second.until("h2 takes over", ({ resources }) => {
    return resources.every(({ state, node }) => state === "started" && node === second.name);
  }, BEGIN_SECONDS);
  await client.goOn(ADDRESS);
  console.log(`h2 has taken over, with ${client.count} confirmed writes`);

  await site.whole();
  assert.equal((await site.run(first, "podman ps --quiet")).out.trim(), "");
  await site.run(second, `EDITION=second\n${IMAGE}`);
  await run(first, shellBlocks("compose.md", "Updating the application")[0] ?? "");
  await client.goOn(ADDRESS);
  assert.equal((await get(site, ADDRESS, "edition")).out.trim(), "second");

  await client.writeDuring(ADDRESS, run(first, "pentad unprotect shop --yes"));
  await client.goOn(secondAddress);
  await site.run(second, "systemctl is-enabled podman-restart");
  console.log(`the plain project has all ${client.count} confirmed writes`);
}

const site = await Site.make();
try {
  await play(site);
} catch (error) {
  for (const node of site.nodes) console.log(`${node.log()}\n${await node.events()}`);
  throw error;
} finally {
  await site.close();
}
