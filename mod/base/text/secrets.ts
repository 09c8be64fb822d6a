/**
 * Masks passwords and keys in text from outside: what a service or an agent printed, or what a
 * server answered. Such text is masked where it enters pentad, because events, history and status
 * are stored, and are shown to people who may not read the resources' definitions. Mask a text
 * before shortening it: half of a URL no longer looks like one.
 *
 * @module
 */

/** The text that replaces a secret. */
export const REMOVED = "(removed)";
/** A shorter known value would match too much ordinary text. */
const KNOWN_CHARACTERS_MIN = 4;

/** The end of the name of a variable, parameter or option that holds a secret. */
const NAME = String.raw`(?:pass(?:word|wd|phrase)|(?<!by)pass(?![a-z])|[_;]pwd|secret|token|` +
  String.raw`credentials?|_pw(?![a-z])|masterauth|cli_auth|` +
  String.raw`(?:api|access|private|app|encryption|master|signing|licen[sc]e)[_-]?key)` +
  String.raw`[\w-]{0,16}(?<!file|path|dir|script|stdin)`;
/** A quoted value, also inside another quoted text. If the text was cut, the line ends it. */
const QUOTED = [
  String.raw`\\"[^\n]*?(?:\\"|$)`,
  String.raw`\\'[^\n]*?(?:\\'|$)`,
  String.raw`''(?=[^\s'])[^\n]*?(?:''(?!')|$)`,
  String.raw`"(?:\\.?|""|[^"\\\n])*(?:"|$)`,
  String.raw`'(?:'\\''|\\.?|''|[^'\\\n])*(?:'|$)`,
].join("|");
/** A value without quotes. Punctuation at its end belongs to the surrounding sentence. */
const BARE = String.raw`(?!["'])\S*[^\s"',;]`;
const VALUE = `${QUOTED}|${BARE}`;
/** The words between a program's name and one of its options. */
const ARGUMENTS = String.raw`\b[^\n|;&]{0,256}?\s`;

/** A pattern whose first group stays, and whose second group is the secret. */
function shape(before: string, secret: string, flags = "gim"): RegExp {
  return new RegExp(`(${before})(${secret})`, flags);
}

const SHAPES: readonly RegExp[] = [
  shape("", "pentad-ticket-[A-Za-z0-9_-]+"),
  shape(
    "",
    String.raw`-----BEGIN [A-Z0-9 ]{0,32}PRIVATE KEY-----[\s\S]*?` +
      String.raw`(?:-----END [A-Z0-9 ]{0,32}PRIVATE KEY-----|$)`,
    "g",
  ),
  shape(String.raw`\bBearer +|\bAuthorization: {0,8}Basic +`, BARE),
  // Digits before a slash are a port, and an @ after them belongs to the path.
  shape(String.raw`://[^\s:/[]{0,256}:`, String.raw`(?!\d{1,5}[/?,])[^\s"]{1,256}(?=@)`),
  shape(String.raw`(?<![^\s"'=])[\w.-]{1,64}:`, String.raw`\S{1,256}(?=@(?:tcp|unix)\()`),
  shape(String.raw`${NAME}(?:=| {1,8}= {1,8})`, VALUE),
  // After a colon, several bare words are a message, as in "token: permission denied".
  shape(String.raw`${NAME}\\?["']? {0,8}(?::|=>) {0,8}`, QUOTED),
  shape(String.raw`(?<!\S)[\w-]{0,32}?${NAME}: {1,8}`, String.raw`(?!(?:YES|NO)\))\S{1,256}$`),
  shape(String.raw`--[\w-]{0,32}?${NAME} +(?!-)|\b(?:requirepass|masterauth) +`, VALUE),
  shape(String.raw`\bPASSWORD(?: +E?| ?\( ?)(?=\\?')`, QUOTED),
  shape(
    String.raw`\bIDENTIFIED +(?:(?:WITH|VIA) +\w+ +)?(?:BY|AS|USING) +(?!PASSWORD\b)`,
    VALUE,
  ),
  // These letters mean a password only to these programs: `find -print` and `ssh -p22` stay.
  shape(String.raw`\b(?:mysql|maria)[\w-]{0,32}${ARGUMENTS}-p`, VALUE, "gm"),
  shape(String.raw`\bsshpass +-p *|\bipmitool${ARGUMENTS}-P *`, VALUE, "gm"),
  shape(String.raw`\b(?:redis|valkey)-cli${ARGUMENTS}-a +`, VALUE, "gm"),
  shape(String.raw`\bcurl${ARGUMENTS}(?:-u|--user) *["']?[^\s:]{1,256}:`, BARE, "gm"),
];

/** Replaces the `known` values, and everything else that looks like a secret. */
export function maskSecrets(text: string, known: readonly string[] = []): string {
  let masked = text;
  for (const value of spellingsOf(known)) masked = masked.replaceAll(value, REMOVED);
  for (const pattern of SHAPES) {
    masked = masked.replace(
      pattern,
      (whole: string, before: string, secret: string) =>
        isPlaceholder(secret) ? whole : `${before}${REMOVED}`,
    );
  }
  return masked;
}

/**
 * Returns the secrets in a definition, such as a command line or `NAME=VALUE` pairs, so that
 * {@link maskSecrets} also finds them where a program prints them without their name.
 */
export function secretsIn(text: string): readonly string[] {
  return SHAPES.flatMap((pattern) => [...text.matchAll(pattern)])
    .map(([, , secret = ""]) => secret.replace(/^(\\?["']|'')(.*)\1$/, "$2"))
    .filter((secret) => !isPlaceholder(secret));
}

const ASSIGNMENT = new RegExp(String.raw`^[\w.-]*?${NAME}=(.+)$`, "gim");

/** Returns the secrets that a program is given, and so might print. */
export function secretsOfProgram(
  { command, environment }: {
    readonly command: readonly string[];
    readonly environment: Readonly<Record<string, string>>;
  },
): readonly string[] {
  const variables = Object.entries(environment);
  // A value may itself be a list of assignments, one per line.
  const lines = [...command, ...variables.flatMap(([name, value]) => [`${name}=${value}`, value])];
  return [
    // Here the word's end is known, so a value with spaces or quotes is taken whole.
    ...[...lines.join("\n").matchAll(ASSIGNMENT)].map(([, value = ""]) => value),
    ...secretsIn([command.join(" "), ...variables.map(([, value]) => value)].join("\n")),
  ];
}

/** Masks every text in a JSON value. Masking the encoded form would break its quoting. */
export function maskSecretsInJson(value: unknown, known: readonly string[] = []): unknown {
  if (typeof value === "string") return maskSecrets(value, known);
  if (Array.isArray(value)) return value.map((item) => maskSecretsInJson(item, known));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, maskSecretsInJson(item, known)]),
  );
}

/** True for what has been masked already, and for the `password=…` of pentad's own advice. */
function isPlaceholder(secret: string): boolean {
  return /^["']?(?:\(removed\)|\u2026|\u2022+)[\p{P}`]*$/u.test(secret);
}

/** The ways in which programs print the values; longest first, as one may contain another. */
function spellingsOf(known: readonly string[]): readonly string[] {
  return known
    .filter((value) => value.length >= KNOWN_CHARACTERS_MIN && !REMOVED.includes(value))
    .flatMap((value) => [
      value,
      JSON.stringify(value).slice(1, -1),
      value.replaceAll("'", "''"),
      encodeURIComponent(value.toWellFormed()),
    ])
    .sort((a, b) => b.length - a.length);
}
