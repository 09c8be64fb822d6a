/** What is masked in text from outside, and what stays readable. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import {
  maskSecrets,
  maskSecretsInJson,
  REMOVED,
  secretsIn,
  secretsOfProgram,
} from "../../mod/base/text/secrets.ts";

const KEY = "-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNz\nx==\n-----END OPENSSH PRIVATE KEY-----";
/** The secret of each text is between « and ». */
const MARKED = [
  "Authorization: Bearer «abc.def»",
  "Authorization: Basic «YTpi»",
  "got «pentad-ticket-AbC_-9», said",
  `a «${KEY}» b`,
  `«${KEY.slice(0, -20)}»`,
  "cannot reach postgres://app:«Printed42»@db/x",
  "redis://:«p@ss/w0rd»@db:6379 refused",
  "amqp://app:«123456»@mq/",
  "dial app:«s3:cret»@tcp(db:3306)/shop",
  "env PENTAD_TOKEN=«abc» x",
  "run DB_PASSWORD=«hunter2» app, MYSQL_PWD=«a,b;c» DBPASS=«x»",
  "AWS_SECRET_ACCESS_KEY=«a/b+c»",
  'MYSQL_ROOT_PASSWORD=«"two words"» x',
  "params api_key=«'k 1'» user=app",
  "why: passwd=«abc», and",
  'refused "host=a password=«abc»"',
  String.raw`password=«'it\'s so'» port=5432`,
  String.raw`password=«'it'\''s so'» port=5432`,
  String.raw`"password=«\"a b\"» port=5432"`,
  "primary_conninfo = 'user=r password=«''a b''» host=a'",
  "password = «hunter2»",
  "password=«'cut off in the mid»",
  '{"password": «"a b"», "user": "app"}',
  "{'secret': «'x'»}",
  "  password: «hunter2»\n  user: app",
  "app --password «hunter2» --db-password=«x» -v",
  "'requirepass «hunter2»'",
  "command mysqldump -p«Mistyped42»",
  "/usr/bin/mariadb-admin -u root -P3306 -p«'a b'» ping",
  "sshpass -p «hunter2» ssh -p22 a",
  "ipmitool -H a -p 623 -P «hunter2» power off",
  "redis-cli -p 6379 -a «hunter2» ping",
  "curl -fsS -u app:«hunter2» http://a/",
  "ALTER ROLE r PASSWORD «'it''s'» LOGIN",
  "SET PASSWORD FOR r = PASSWORD(«'x y'»)",
  "CHANGE MASTER TO MASTER_PASSWORD=«'x'», MASTER_PORT=1",
  "CREATE USER r IDENTIFIED BY «'x y'»;",
  "create user r identified with caching_sha2_password by «'x'»",
  "GRANT ALL ON a TO r IDENTIFIED BY PASSWORD «'*AB12'»",
];

Deno.test("maskSecrets() removes what looks like a secret, and only that", () => {
  for (const marked of MARKED) {
    const wanted = marked.replace(/«[^»]*»/g, REMOVED);
    assert.equal(maskSecrets(marked.replace(/[«»]/g, "")), wanted);
    assert.equal(maskSecrets(wanted), wanted, "a second pass changes nothing");
  }
});

Deno.test("maskSecrets() leaves the messages that explain a failure readable", () => {
  for (
    const text of [
      "password expired; keys=3",
      'password authentication failed for user "app"',
      "Access denied for user 'root'@'localhost' (using password: YES)",
      "open /etc/passwd: permission denied",
      "passfile='/var/lib/postgresql/.pgpass' password_file=/etc/a passed=3 bypass=1 PWD=/srv",
      "find . -print; ssh -p22 a; mkdir -pv b; mysql -p -P3306",
      "http://a:8080/users/b@example.org ssh://git@a:22/b http://[::1]:80/@b",
      "docker login --password-stdin registry",
      "add password=… to it",
      "password= user=app",
      "exec:vault-secret: stopped",
    ]
  ) assert.equal(maskSecrets(text), text);
});

Deno.test("maskSecrets() removes known values however they are quoted", async () => {
  assert.equal(
    maskSecrets("a it's/so b it''s/so c it's%2Fso d it's/so-long", [
      "it's/so",
      "it's/so-long",
      "a",
    ]),
    `a ${REMOVED} b ${REMOVED} c ${REMOVED} d ${REMOVED}`,
  );
  const secret = fc.string({ minLength: 8, maxLength: 40 });
  await fc.assert(fc.property(secret, fc.string(), fc.string(), (each, before, after) => {
    fc.pre(!REMOVED.includes(each));
    const masked = maskSecrets(`${before}${each}${after} ${JSON.stringify({ each })}`, [each]);
    assert.ok(!masked.split(REMOVED).some((part) => part.includes(each)));
  }));
});

Deno.test("secretsIn() returns the values of a definition without their quotes", () => {
  const found = secretsIn("URL=pg://a:first@b DB_PASSWORD='sec ond' USER=app mysql -pthird");
  assert.deepEqual(found, ["first", "sec ond", "third"]);
});

Deno.test("secretsOfProgram() takes the values of arguments and variables whole", () => {
  const known = secretsOfProgram({
    command: ["app", "--token=one one", "--password", "second", "--user=alice"],
    environment: { OCF_RESKEY_passwd: "it's third", LIST: "A=plain\nDB_PASSWORD=four th" },
  });
  assert.equal(
    maskSecrets("one one|second|it's third|four th|alice|plain", known),
    `${`${REMOVED}|`.repeat(4)}alice|plain`,
  );
});

Deno.test("maskSecretsInJson() masks the texts and keeps the structure", () => {
  assert.deepEqual(
    maskSecretsInJson({ all: [{ why: 'said "password=abc"' }, 1, null], key: "known-1" }, [
      "known-1",
    ]),
    { all: [{ why: `said "password=${REMOVED}"` }, 1, null], key: REMOVED },
  );
});
