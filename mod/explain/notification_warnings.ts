/** Warnings about notifications that do not arrive. @module */
import type { StatusDocument } from "../node/view.ts";
import type { Warning } from "./warning.ts";

/** Returns a warning for each target that cannot be read, or whose last delivery failed. */
export function warningsOfNotifications(
  status: Pick<StatusDocument, "notification_faults" | "serves_proxmox">,
): Warning[] {
  const { notification_faults: faults = [], serves_proxmox } = status;
  return faults.map(({ target, why }) => {
    if (target === null) {
      const what = `a notification target cannot be read, so it gets no messages: ${why}`;
      const file = serves_proxmox ? "priv/pentad-notifications.cfg" : "priv/notifications.cfg";
      const fix = `correct ${file}, or run pentad notify remove NAME and add it again`;
      return { grade: "warn", code: "notify.bad-target", what, fix };
    }
    const what = `notification "${target}" could not be sent: ${why}`;
    const fix = `fix the target or the network, then run pentad notify test ${target}`;
    return { grade: "warn", code: "notify.not-sent", what, fix };
  });
}
