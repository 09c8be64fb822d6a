/**
 * pentad's own lint rules. The most important one is `pentad/pure`: it keeps I/O, clocks and
 * randomness out of all code that makes decisions (each core is a function of its input).
 *
 * @module
 */
import { noDiskWait } from "./disk_waits.ts";

/** Directories and files of `mod/` that may do I/O. */
export const OUTSIDE: readonly string[] = [
  "host",
  "daemon",
  "daemon_main.ts",
  "api",
  "cli",
  "console",
  "demo",
  "proxmox",
];
/**
 * Parts of these directories that must still be pure: interfaces, the encoding of SCSI commands,
 * and the logic of the log's tail file.
 */
export const PURE_INSIDE: readonly string[] = [
  "host/ports.ts",
  "host/disk_port.ts",
  "host/scsi/",
  "host/tail/",
];
/** The two files through which pure code reaches the runtime's hashes and ciphers. */
export const DOORS: readonly string[] = ["base/codec/checksum.ts", "base/codec/seal.ts"];

/** The runs of the simulator. A seed must always give the same history, so they are pure too. */
const HARNESS = "/tests/sim/harness/";

const FORBIDDEN_NAMES: ReadonlySet<string> = new Set([
  "Deno",
  "console",
  "Date",
  "performance",
  "Promise",
  "setTimeout",
  "setInterval",
  "clearTimeout",
  "clearInterval",
  "queueMicrotask",
  "fetch",
  "crypto",
  "localStorage",
  "Worker",
  "process",
]);

/** True if the code in this file must be pure, which means free of I/O, clocks and randomness. */
export function mustBePure(filename: string): boolean {
  if (isHarness(filename)) return true;
  const at = filename.replaceAll("\\", "/").lastIndexOf("/mod/");
  if (at < 0) return false;
  const inside = filename.slice(at + "/mod/".length);
  return !OUTSIDE.includes(inside.split("/")[0] ?? "") ||
    PURE_INSIDE.some((place) => inside.startsWith(place));
}

function isHarness(filename: string): boolean {
  return filename.replaceAll("\\", "/").includes(HARNESS);
}

function isDoor(filename: string): boolean {
  return DOORS.some((door) => filename.replaceAll("\\", "/").endsWith(`/mod/${door}`));
}

/**
 * True if this identifier uses the global variable with its name; false if it is only a property or
 * a key.
 */
function isUse(node: Deno.lint.Identifier): boolean {
  const parent = node.parent as {
    type: string;
    property?: unknown;
    object?: unknown;
    key?: unknown;
    computed?: boolean;
  };
  // Reading a time is pure; only asking for the current one is not.
  const { name } = (parent.property ?? {}) as { readonly name?: string };
  if (parent.object === node && node.name === "Date" && name === "parse") return false;
  if (node.name === "Date" && printsUtc(node.parent)) return false;
  if (parent.type === "MemberExpression" && parent.property === node && !parent.computed) {
    return false;
  }
  if (parent.type === "Property" && parent.key === node && !parent.computed) return false;
  if (parent.type.startsWith("TS")) return parent.type === "TSTypeReference";
  return !["PropertyDefinition", "MethodDefinition"].includes(parent.type) || parent.key !== node;
}

/** True for the first part of `new Date(ms).toISOString()`, which needs no clock or time zone. */
function printsUtc(node: Deno.lint.Node): boolean {
  if (node.type !== "NewExpression") return false;
  const { arguments: given, parent } = node;
  return given.length === 1 && given[0]?.type !== "SpreadElement" &&
    parent.type === "MemberExpression" && !parent.computed &&
    parent.property.type === "Identifier" && parent.property.name === "toISOString";
}

/** Maximum number of lines in a function; a longer one does more than one thing. */
const FUNCTION_LINES_MAX = 70;

const plugin: Deno.lint.Plugin = {
  name: "pentad",
  rules: {
    pure: {
      create(context) {
        if (!mustBePure(context.filename)) return {};
        const refuse = (node: Deno.lint.Node, what: string) =>
          context.report({
            node,
            message: `Pure code must not use ${what}`,
            hint: "Make it an event, an effect, or a port (mod/host/ports.ts)",
          });
        return {
          Identifier(node) {
            // A door loads the runtime's modules through `process`.
            if (node.name === "process" && isDoor(context.filename)) return;
            if (FORBIDDEN_NAMES.has(node.name) && isUse(node)) refuse(node, `"${node.name}"`);
          },
          MemberExpression(node) {
            if (
              node.object.type === "Identifier" && node.object.name === "Math" &&
              node.property.type === "Identifier" && node.property.name === "random"
            ) refuse(node, '"Math.random"');
          },
          AwaitExpression(node) {
            refuse(node, '"await"');
          },
          ImportDeclaration(node) {
            const from = String(node.source.value);
            if (from.startsWith("node:") && !isDoor(context.filename)) refuse(node, `"${from}"`);
          },
          ImportExpression(node) {
            refuse(node, "a dynamic import");
          },
        };
      },
    },
    "no-disk-wait": noDiskWait,
    "short-function": {
      create(context) {
        // A test may be long, because it runs one scenario from beginning to end.
        const isTest = context.filename.replaceAll("\\", "/").includes("/tests/");
        if (isTest && !isHarness(context.filename)) return {};
        const look = (node: Deno.lint.Node) => {
          const [from, to] = node.range;
          const lines = context.sourceCode.text.slice(from, to).split("\n").length;
          if (lines <= FUNCTION_LINES_MAX) return;
          const message =
            `A function may have at most ${FUNCTION_LINES_MAX} lines; this one has ${lines}`;
          context.report({ node, message, hint: "Give a part of it a name of its own" });
        };
        return {
          FunctionDeclaration: look,
          FunctionExpression: look,
          ArrowFunctionExpression: look,
        };
      },
    },
    "no-top-level-arrow": {
      create(context) {
        return {
          "Program > VariableDeclaration > VariableDeclarator > ArrowFunctionExpression"(node) {
            context.report({ node, message: "A named function is declared with `function`" });
          },
          "Program > ExportNamedDeclaration > VariableDeclaration > VariableDeclarator > ArrowFunctionExpression"(
            node,
          ) {
            context.report({ node, message: "A named function is declared with `function`" });
          },
        };
      },
    },
    "await-property": {
      create(context) {
        return {
          "ExpressionStatement > CallExpression > MemberExpression"(node: Deno.lint.Node) {
            if (context.sourceCode.getText(node) !== "fc.assert") return;
            context.report({ node, message: "Without `await`, the test ends before its property" });
          },
        };
      },
    },
    "error-message": {
      create(context) {
        return {
          NewExpression(node) {
            if (node.callee.type !== "Identifier" || !node.callee.name.endsWith("Error")) return;
            const first = node.arguments[0];
            if (first?.type !== "Literal" || typeof first.value !== "string") return;
            if (node.callee.name === "ProblemError") return;
            if (/\.$/.test(first.value) || /^[a-z]/.test(first.value)) {
              context.report({
                node: first,
                message: "An error message begins with a capital and has no final period",
              });
            }
          },
        };
      },
    },
  },
};

export default plugin;
