import assert from "node:assert/strict";
import { formatServerUnit } from "../../../mod/daemon/databases/unit/unit_text.ts";

const PACKAGE = `[Unit]
RequiresMountsFor=/var/lib/db/%I
PartOf=db.service
[Service]
ExecStart=/bin/sh -c "prepare; \\
# a comment does not end the line
 ROLE=writer db"
Restart=always
ProtectSystem=strict
ExecPaths=/usr/bin/db
LimitNOFILE=1024
[Install]
WantedBy=multi-user.target
`;
const DROP_IN = "\ufeff[Service]\r\n\tLimitNOFILE = 4096\r\nEnvironment=A=%i%%i\r\n";

Deno.test("a server's unit has its package's limits and sandbox, but not its life cycle", () => {
  const server = { command: ["/usr/bin/db"], user: "db", packageUnit: "db@17-main.service" };
  const places = { name: "shop", log: "/run/log", startFile: "/run/start" };
  const lines = (sources: string[]) => formatServerUnit(server, { ...places, sources }).split("\n");
  const own = lines([""]);
  assert.deepEqual(lines([PACKAGE, DROP_IN]).filter((line) => !own.includes(line)), [
    "RequiresMountsFor=/var/lib/db/17/main",
    "ProtectSystem=strict",
    "ExecPaths=/usr/bin/db",
    "LimitNOFILE=1024",
    "LimitNOFILE=4096",
    "Environment=A=17-main%%i",
  ]);
});
