/** A timer that is due all the time is named in the first `protect` of nginx. @module */
import assert from "node:assert/strict";
import { type Bed, finishAll, NODES } from "../bed/bed.ts";

/** It holds no file open, so only the wait for the job keeps the data from leaving during a run. */
const INSTALL = String.raw`install /dev/stdin /usr/local/bin/tally <<'END'
#!/bin/sh
echo begins >> /given/tally; echo begins >> /var/www/tally
sleep 3
echo ends >> /given/tally; echo ends >> /var/www/tally
END
cd /etc/systemd/system
printf '[Timer]\nOnCalendar=*:*:*\nAccuracySec=1ms\n' > tally.timer
printf '[Service]\nType=oneshot\nExecStart=/usr/local/bin/tally\n' > tally.service
systemctl daemon-reload`;

/** Returns the option of `protect` that names the timer, once that has begun a run. */
export async function startTally(bed: Bed): Promise<string> {
  await finishAll(NODES.map((node) => bed.rack.must(node, INSTALL)));
  await bed.rack.must("nodeA", "systemctl start tally.timer");
  await bed.expectTrue("nodeA", "test -s /var/www/tally");
  return "--job tally.timer";
}

/** Fails if a run has written anywhere but to the data, and then removes the timer. */
export async function checkTally(bed: Bed): Promise<void> {
  const { rack } = bed;
  await rack.must("nodeA", "pentad job run tally; pentad job remove tally");
  await bed.expectTrue("nodeA", "systemctl is-active tally.timer");
  await rack.must("nodeA", "systemctl stop tally.timer");
  await bed.expectTrue("nodeA", "test $(systemctl is-active tally.service) = inactive");

  assert.equal(
    await rack.must("nodeA", "cat /var/www/tally"),
    await rack.must("nodeA", "cat /given/tally"),
  );
}
