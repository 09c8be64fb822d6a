/** nginx, from Debian's packages. @module */
import { DISK_MIB } from "../bed/shared_disk.ts";
import type { ServiceFacts } from "./service.ts";

/** nginx buffers uploads in /run, because one that a power cut leaves on a disk counts as data. */
const SITE = `server {
  listen 80 default_server;
  root /var/www/html;
  client_body_temp_path /run/nginx-uploads;
  location /ledger/ { dav_methods PUT; autoindex on; access_log off; }
  include /etc/nginx/shop.d/*.conf;
}`;

export const NGINX: ServiceFacts = {
  units: ["nginx", "nginx"],
  program: "nginx",
  resources: ["group:nginx", "systemd:nginx"],
  protectOptions: `--data /var/www --size ${DISK_MIB}M`,
  seed: `mkdir /etc/nginx/shop.d; install -d -o www-data /var/www/html/ledger
    echo '${SITE}' > /etc/nginx/sites-available/default
    systemctl start nginx`,
  isDurable: false,
  write: (row) => `PUT /ledger/${row}`,
  list: "GET /ledger/",
  probes: [],
  job: {
    scheduler: "cron",
    // 24 means that a file has vanished meanwhile, as nginx's temporary ones do.
    command: "rsync -a --delete /var/www/ /mnt/backup/www/ || [ $? = 24 ]",
    list: "ls /mnt/backup/www/html/ledger",
  },
  backUp: "rsync -a /var/www/ www/ || [ $? = 24 ]",
  restore: "rsync -a --delete www/ /var/www/",
  nextVersion: {
    edits: {
      "nginx": "stamp usr/sbin/nginx",
      "nginx-common": `echo "# $release" >> etc/nginx/proxy_params
        echo "release $release" | install -Dm 644 /dev/stdin var/www/html/app.js
        convert "cd /var/www/html/ledger && echo $release >> ../conversions"`,
    },
    probes: ["GET /app.js", "GET /conversions"],
    conffile: "/etc/nginx/proxy_params",
  },
};
