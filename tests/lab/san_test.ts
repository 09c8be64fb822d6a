/** All storage network tests share one lab, because hosts are slow to boot. */
import "./san/contract.ts";
import "./san/agreement.ts";
import "./san/nexuses.ts";
import "./san/devices.ts";
