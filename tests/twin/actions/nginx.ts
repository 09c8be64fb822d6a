/** What administrators do to nginx. `manual` names pages and modules of its documentation. @module */
import {
  admin,
  APT,
  configure,
  everywhere,
  expectFailure,
  inOrder,
  isRefused,
  linger,
  listPackageRows,
  makeCertificate,
  onEachHost,
  prints,
  reload,
  type Row,
  sees,
  shell,
  type Work,
} from "./action.ts";

const HTML = "/var/www/html";

function addSite(name: string, lines: string): Work {
  return shell(`echo 'server { ${lines} }' > /etc/nginx/sites-available/${name}
    ln -s /etc/nginx/sites-available/${name} /etc/nginx/sites-enabled/`);
}

export const NGINX: Readonly<Record<string, Row>> = {
  ...listPackageRows("nginx", "nginx nginx-common"),
  "deploy": {
    manual: "Beginner's Guide: Serving Static Content",
    isEarly: true,
    run: shell(`mkdir -p /var/www/releases/2; echo second > '/var/www/releases/2/größe 1.txt'
      ln -s /var/www/releases/2 ${HTML}/current`),
    probes: [sees("GET /current/gr%C3%B6%C3%9Fe%201.txt")],
  },
  "cache-validators": {
    manual: "ngx_http_core_module: etag",
    isEarly: true,
    run: shell(`echo 'p {}' > ${HTML}/site.css; touch -d 2020-02-02T00:00Z ${HTML}/site.css`),
    probes: [sees("GET /site.css", { show: "ETag" })],
  },
  "virtual-host": {
    manual: "How nginx processes a request: Name-based virtual servers",
    isEarly: true,
    run: inOrder(addSite("blog", "listen 80; server_name blog.test; return 200 blog;"), reload),
    probes: [sees("GET /", { headers: { Host: "blog.test" } })],
  },
  "https": {
    manual: "Configuring HTTPS servers",
    run: inOrder(
      shell(makeCertificate("/etc/nginx/shop", "root")),
      addSite(
        "tls",
        "listen 443 ssl; ssl_certificate shop.crt; ssl_certificate_key shop.key; return 200 tls;",
      ),
      reload,
    ),
    probes: [sees("GET /", { port: 443, tls: true })],
  },
  "basic-authentication": {
    manual: "ngx_http_auth_basic_module",
    isEarly: true,
    run: inOrder(
      shell(`echo staff > ${HTML}/staff; echo "clerk:$(openssl passwd -apr1 secret)" |
        install -g www-data -m 640 /dev/stdin /etc/nginx/htpasswd`),
      configure("staff", "location = /staff { auth_basic staff; auth_basic_user_file htpasswd; }"),
      reload,
    ),
    probes: [
      isRefused("GET /staff"),
      sees("GET /staff", { headers: { Authorization: `Basic ${btoa("clerk:secret")}` } }),
    ],
  },
  "reload-by-signal": {
    manual: "Beginner's Guide: Starting, Stopping, and Reloading Configuration",
    run: inOrder(configure("moved", "location = /old { return 301 /new; }"), admin("-s reload")),
    probes: [sees("GET /old", { show: "Location" })],
  },
  "reload-with-typo": {
    manual: "Controlling nginx: Changing Configuration",
    run: inOrder(
      configure("typo", "location = /typo { retrun 200 mended; }"),
      expectFailure(reload),
      linger,
      shell("sed -i s/retrun/return/ /etc/nginx/shop.d/typo.conf"),
      reload,
    ),
    probes: [sees("GET /typo")],
  },
  "caching-proxy": {
    manual: "ngx_http_proxy_module: proxy_cache_path",
    run: inOrder(
      shell(
        "echo 'proxy_cache_path /var/www/cache keys_zone=api:1m;' > /etc/nginx/conf.d/cache.conf",
      ),
      addSite("api", "listen 127.0.0.1:8080; return 200 api;"),
      configure(
        "api",
        "location /api { proxy_pass http://127.0.0.1:8080; proxy_cache api; proxy_cache_valid 1h; }",
      ),
      reload,
    ),
    probes: [sees("GET /api")],
  },
  "rotate-logs": {
    manual: "Controlling nginx: Rotating Log-files",
    run: onEachHost(
      "echo >> /var/log/nginx/access.log; logrotate -s /dev/null -f /etc/logrotate.d/nginx",
    ),
    probes: [prints("readlink /proc/$(pgrep -ox nginx)/fd/* | grep access.log")],
  },
  "upgrade-on-the-fly": {
    manual: "Controlling nginx: Upgrading Executable on the Fly",
    run: inOrder(shell("service nginx upgrade"), linger),
    probes: [prints("pgrep -cf '^nginx: master'")],
  },
  "dynamic-module": {
    manual: "Core functionality: load_module",
    run: inOrder(
      everywhere(`${APT} libnginx-mod-http-echo`),
      configure("echo", "location = /echo { echo loaded; }"),
      reload,
    ),
    probes: [sees("GET /echo")],
  },
  "worker-killed": {
    manual: "Controlling nginx: signals of worker processes",
    impact: "interrupts",
    run: shell("kill $(pgrep -P $(cat /run/nginx.pid))"),
    probes: [sees("HEAD /ledger/", { show: "Server" })],
  },
};
