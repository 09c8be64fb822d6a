/** Twelve services that once got a verdict which they did not deserve. */
import { must } from "../../../scripts/lab/shell.ts";
import { provideNodeRed } from "../servers/services/root.ts";
import { testVerdicts } from "./trial.ts";
import { TWELVE } from "./twelve.ts";

testVerdicts("twelve", TWELVE, async ({ rack }) => {
  await must("cp", "-r", await provideNodeRed(), rack.given);
  // The VPN's client asks for this address, which has no route into the tunnel.
  await rack.must("plain", `ip address add ${rack.network.address(100)}/24 dev eth0`);
});
