/** Complaints that the real restic has printed, in cases that are slow or rare to bring about. */
import assert from "node:assert/strict";
import { explainExit, findLastingFailure } from "../../../mod/base/backups/failures.ts";
import { listRepositorySecrets } from "../../../mod/base/backups/repository.ts";
import { maskSecrets } from "../../../mod/base/text/secrets.ts";

const RETRY = "returned error, retrying after 2.9s:";
const NO_BUCKET = `Stat(<config/>) ${RETRY} Stat: The specified bucket does not exist.`;
const REFUSED =
  `Save(<data/446750b762>) ${RETRY} dial tcp 127.0.0.1:1: connect: connection refused`;

Deno.test("retries end early only if the server keeps refusing, or a user waits", () => {
  const find = (lines: string[], isPatient: boolean) => findLastingFailure(lines, isPatient)?.code;
  assert.equal(find([NO_BUCKET, NO_BUCKET, NO_BUCKET], true), "backup.no-repository");
  assert.equal(find([REFUSED, REFUSED, NO_BUCKET], true), undefined);
  assert.equal(find([REFUSED, REFUSED, REFUSED], true), undefined);
  assert.equal(find([REFUSED, REFUSED, REFUSED], false), "backup.unreachable");
});

Deno.test("neither an earlier retry nor a file's name decides the code", () => {
  const damage = "ignoring error for /a: ciphertext verification failed";
  assert.equal(
    explainExit(1, [REFUSED, damage, "Fatal: There were 1 errors"]).code,
    "backup.damaged",
  );
  assert.equal(explainExit(3, ["/no space left: cannot be read"]).code, "backup.incomplete");
});

Deno.test("a password that is a plain word leaves no gap in restic's sentences", () => {
  const variables = { RESTIC_REST_PASSWORD: "tulip" };
  const mask = (text: string, password: string) =>
    maskSecrets(text, listRepositorySecrets({ location: "/mnt", password, variables }));
  assert.equal(mask("wrong password or no key found", "wrong"), "wrong password or no key found");
  assert.equal(mask("got 3f9a1-77c20 and tulip", "3f9a1-77c20"), "got (removed) and (removed)");
});
