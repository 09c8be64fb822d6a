/** A booted pair with one protected service, nginx with uploads, whose machines can be lost for good. @module */
import assert from "node:assert/strict";
import { SITE, UPLOADS } from "../../../../scripts/bench/outage/clusters/web.ts";
import { provideMinimalImage } from "../../../../scripts/lab/debian/image.ts";
import { installDisk, type MachineName } from "../../../../scripts/lab/debian/machines.ts";
import { must, ran } from "../../../../scripts/lab/shell.ts";
import { promised } from "../../../support/promised.ts";
import { ADDRESSES } from "../services.ts";
import { BootedSite, type BootedSiteOptions } from "../site.ts";

const INSTALL_NGINX = `apt-get install -y nginx
echo '${SITE}' > /etc/nginx/sites-available/default; mkdir -p ${UPLOADS}`;
/** Lets root log in to the other machines, as an administrator's forwarded agent would. */
export const INSTALL_KEY = "install -m 600 /mnt/keys/lab /root/.ssh/id_ed25519";
const INSTALL_PENTAD = "dpkg --force-unsafe-io -i /mnt/pentad.deb";

export function makeSite(options: BootedSiteOptions): Promise<BootedSite> {
  const script = `${INSTALL_NGINX}\n${INSTALL_KEY}`;
  return BootedSite.makeBare({ ...options, scripts: { nodeA: script, nodeB: script } }, 0);
}

/** Boots a new machine in the place of one that is off. It has a new host key, and no data. */
export async function installNewMachine(
  site: BootedSite,
  name: MachineName,
  { hasPentad = false } = {},
): Promise<void> {
  const lines = [INSTALL_KEY];
  if (name !== "witness") lines.push("apt-get install -y nginx");
  if (hasPentad) lines.push(INSTALL_PENTAD);

  await site.host(name).renewKey();
  const image = await provideMinimalImage();
  await installDisk(site.lab, name, { image, script: lines.join("\n") });
  await site.boot(name);
}

/** The files that nginx has confirmed, through its floating address. */
export class Uploads {
  readonly #site: BootedSite;
  readonly #confirmed = new Map<string, string>();

  constructor(site: BootedSite) {
    this.#site = site;
  }

  /** Waits until nginx serves, checks every file so far, and then uploads another one. */
  async checkAndAdd(): Promise<number> {
    await this.#site.until("nginx answers", async () => (await ran(this.#curl(""))).code === 0);
    for (const [path, content] of this.#confirmed) {
      const { out } = await ran(this.#curl(path));
      promised(out === content, `${path} has "${out}", and not "${content}"`);
    }

    const checked = this.#confirmed.size;
    const content = crypto.randomUUID();
    const path = `uploads/${content}`;
    await must(...this.#curl(path), "--request", "PUT", "--data", content);
    assert.equal(await must(...this.#curl(path)), content);
    this.#confirmed.set(path, content);
    return checked;
  }

  #curl(path: string): string[] {
    const options = ["--silent", "--fail", "--noproxy", "*", "--max-time", "30"];
    const url = `http://${ADDRESSES.nginx}/${path}`;
    return [...this.#site.lab.network.prefix, "curl", ...options, url];
  }
}
