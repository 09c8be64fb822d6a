/** Debian's nginx, with a site that clients upload files to. @module */
import assert from "node:assert/strict";
import { type Ran, ran } from "../../../scripts/lab/shell.ts";
import { programsMissing } from "../../support/skip.ts";
import type { Case, ClientSite } from "./case.ts";

export const SITE = `mkdir /var/www/orders
chown www-data: /var/www/orders
cat > /etc/nginx/sites-available/shop <<'END'
server {
  listen 8080;
  root /var/www;
  autoindex on;
  dav_methods PUT;
  add_header Edition first;
}
END
ln -s /etc/nginx/sites-available/shop /etc/nginx/sites-enabled/shop`;

function curl({ lab }: ClientSite, ...args: readonly string[]): Promise<Ran> {
  return ran([...lab.network.prefix, "curl", "--noproxy", "*", "-sf", "--max-time", "20", ...args]);
}

export const NGINX: Case = {
  name: "nginx",
  heading: "A systemd service",
  address: "10.77.1.100",
  options: "--size 16M",
  missing: programsMissing("nginx", "curl"),
  unit: "nginx",
  writesDuringProtect: true,
  async install(site) {
    const [first, second] = site.nodes;
    const start = "systemctl --quiet enable --now nginx";
    await Promise.all([site.run(first, `${SITE}\n${start}`), site.run(second, start)]);
  },
  async write(site, address, number) {
    const url = `http://${address}:8080/orders/${number}`;
    return (await curl(site, "--connect-timeout", "2", "-X", "PUT", "-d", "paid", url)).code === 0;
  },
  async read(site, address) {
    const { out } = await curl(site, `http://${address}:8080/orders/`);
    return Array.from(out.matchAll(/href="(\d+)".* 4\s*$/gm), ([, number]) => Number(number));
  },
  /** nginx confirms an upload without flushing it. */
  async beforeCut(site, active) {
    await site.run(active, "sed -i s/first/second/ /etc/nginx/sites-available/shop; sync");
  },
  async check(site, { name }) {
    const { out } = await curl(site, "--head", `http://${site.lab.network.address(name, 1)}:8080/`);
    assert.match(out, /Edition: second/, "the later edit of the configuration applies");
  },
};
