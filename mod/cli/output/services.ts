/** Shows what the verdict on each protected service rests on. Pure. @module */
import { listEvidence } from "../../explain/mod.ts";
import { summarizeTask } from "../../explain/services/backup_ages.ts";
import type { StatusDocument } from "../../node/view.ts";
import { safeText } from "./print.ts";
import type { Table } from "./versions.ts";

/** Maximum number of paths or clients that the brief form names. */
const NAMED_MAX = 3;

/** Returns the table of what each service's verdict rests on, and what it leaves out. */
export function tabulateEvidence(status: StatusDocument, isBrief: boolean): Table {
  const rows = (status.services ?? []).flatMap((service) =>
    listEvidence(service, status, isBrief ? NAMED_MAX : Infinity).map(([label, text], at) =>
      [isBrief && at > 0 ? "" : service.name, `${label}: ${text}`].map(safeText)
    )
  );
  return [["SERVICE", "IN A TAKEOVER"], rows];
}

export function tabulateBackups({ at, service_backups: all = [] }: StatusDocument): Table {
  const rows = all.map((each) => {
    const ages = [summarizeTask("backup", each, at), summarizeTask("trial", each, at)];
    return [each.service, ...ages, each.repository].map(safeText);
  });
  return [["SERVICE", "LAST BACKUP", "LAST PASSED TRIAL", "REPOSITORY"], rows];
}
