/** nginx: as a plain service, and as Debian's unit with data in /var/www. @module */
import { nginxConf } from "../../keepalived/files.ts";
import type { Host } from "../host.ts";

const PATH = "/etc/web.conf";
export const WEB_SERVER = { program: "/usr/sbin/nginx", options: `-e stderr -c ${PATH}` } as const;

export const UPLOADS = "/var/www/uploads";
export const SITE = `server {
  listen 80;
  root /var/www;
  location = / { return 200 "ok"; }
  location /uploads { dav_methods PUT; client_body_temp_path ${UPLOADS}; }
}`;
/** nginx flushes nothing, so the attributes make an upload durable before it is confirmed. */
export const PREPARE_UPLOADS = `install -d -o www-data ${UPLOADS}; chattr +DS ${UPLOADS}`;

export function installWeb(host: Host): Promise<void> {
  return host.write(PATH, nginxConf('listen 80; return 200 "ok";'));
}

/** Lets Debian's nginx accept uploads. */
export function installSite(host: Host): Promise<void> {
  return host.write("/etc/nginx/sites-available/default", SITE);
}

export async function listUploads(host: Host): Promise<ReadonlySet<number>> {
  return new Set((await host.run("ls", "-f", UPLOADS)).split("\n").map(Number));
}
