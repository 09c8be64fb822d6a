/** Says whether two hosts' entries for one user mean the same. Pure. @module */
import type { Requirement } from "./requirement.ts";

type Account = Extract<Requirement, { readonly kind: "account" }>;

const FIELDS = ["group", "home", "shell"] as const;

/** Returns the fields in which `own` differs. Those of root are each host's own affair. */
export function listAccountDifferences(need: Account, own: Account): (typeof FIELDS)[number][] {
  if (own.id === "0") return [];
  return FIELDS.filter((field) => {
    const wanted = need[field];
    return wanted !== undefined && wanted !== "/nonexistent" &&
      normalize(wanted) !== normalize(own[field] ?? "");
  });
}

/** Releases of one package spell the same path in several ways, and refuse logins in two. */
function normalize(path: string): string {
  return path.replace(/^\/(usr(?=\/s?bin\/)|var(?=\/run\b))|\/$/g, "")
    .replace("/sbin/nologin", "/bin/false");
}
