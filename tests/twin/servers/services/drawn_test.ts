/** Ten services that nobody has chosen hold in a whole server. Half of them are installed inside it. */
import assert from "node:assert/strict";
import { APT } from "../../actions/action.ts";
import { type Bed, finishAll } from "../../bed/bed.ts";
import { USE_REPOSITORY } from "../../bed/repository.ts";
import { expectServing, INSTALL_OFFICE, type OfficeOptions } from "../office.ts";
import { command, testOffice } from "../steps.ts";
import { ADD_USER, cutAfterFlush, moveServer, OfficeClients, PROTECT } from "./clients.ts";
import { DRAWN, DRAWN_SEED } from "./drawn.ts";
import { drawServices } from "./pool.ts";
import { provideDrawnRoot } from "./root.ts";

const UNUSED =
  "/var/lib/mysql /var/lib/postgresql /usr/lib/postgresql /usr/*bin/*aria* /usr/lib/*/libLLVM*";

const rows = Object.entries(DRAWN).map(([name, service]) =>
  [name, { ...service, install: `${APT} ${service.packages}\n${service.install}` }] as const
);
const early = new OfficeClients(Object.fromEntries(rows.slice(0, 5)));
const late = new OfficeClients(Object.fromEntries(rows.slice(5)));

async function visitAll(bed: Bed, mark: string): Promise<void> {
  await finishAll([early.visit(bed, mark), late.visit(bed, mark)]);
  assert.equal(await bed.rack.must("client", "ssh plain systemctl --failed --no-legend"), "");
}

async function describeBed(): Promise<OfficeOptions> {
  const root = await provideDrawnRoot();
  const install = `rm -r ${UNUSED}; ${ADD_USER}${INSTALL_OFFICE}`;
  return { roots: { plain: root, client: root }, diskMib: 3072, hostDiskGib: 12, install };
}

testOffice("ten drawn services hold in a whole server", {
  async "five are installed on the machine"(bed) {
    assert.deepEqual(Object.keys(DRAWN), drawServices(DRAWN_SEED));
    bed.repository.open(await provideDrawnRoot());
    await bed.shell("plain", USE_REPOSITORY);
    await early.install(bed);
    await early.visit(bed, "installed");
  },

  async "a unit that its package has started and then disabled is named before the copy"(bed) {
    const said = await command(bed, "nodeA", `! ${PROTECT}`);
    console.log(said);
    assert.match(said, /apache-htcacheclean.service runs but is disabled/);
    await bed.shell("plain", "[ ! -e /etc/pentad-source ]; systemctl stop apache-htcacheclean");
  },

  async "one command protects it"(bed) {
    console.log(`# ${PROTECT}\n${await command(bed, "nodeA", PROTECT)}`);
    await expectServing(bed, "server");
  },

  async "five more are installed"(bed) {
    await late.install(bed);
    await visitAll(bed, "protected");
  },

  async "after a move"(bed) {
    await moveServer(bed);
    await visitAll(bed, "moved");
  },

  async "after a power cut"(bed) {
    await cutAfterFlush(bed);
    await visitAll(bed, "recovered");
  },
}, describeBed);
