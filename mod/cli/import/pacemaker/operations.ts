/** Reads the intervals and timeouts of the resource operations in a CIB. @module */
import type { CibContext } from "./context.ts";
import { isTrue, resolved, secondsOf, valuesIn } from "./values.ts";
import type { CibElement } from "./xml.ts";

/** Operations that have their own timeouts in pentad. */
const KNOWN: readonly string[] = ["start", "stop", "monitor"];
const FAILED: Readonly<Record<string, string>> = {
  start: "pentad retries, then tries another node",
  monitor: "pentad restarts the resource, then tries another node",
  stop: "pentad fences the node; the alternative is on_stop_failure=block",
};

interface Operation {
  readonly name: string;
  readonly line: number;
  readonly attributes: Readonly<Record<string, string>>;
}

/**
 * Converts a resource's operations to pentad properties, and lists those that cannot be converted
 * in the import report.
 */
export function operationsOf(
  context: CibContext,
  { id, kind, element, template }: {
    readonly id: string;
    /** The pentad resource kind. */
    readonly kind: string;
    readonly element: CibElement;
    readonly template: CibElement | undefined;
  },
): Record<string, string> {
  const { writer, file, operationDefaults } = context;
  const own = operationsIn(context, element);
  const all = own.length > 0 || template === undefined ? own : operationsIn(context, template);
  const usual = operationDefaults.get("timeout")?.value;
  const properties: Record<string, string> = {};
  const others: Operation[] = [];
  for (const operation of all) {
    const { name, line, attributes } = operation;
    const { timeout = usual, interval = "0", role = "Started" } = attributes;
    const seconds = secondsOf(interval) ?? 0;
    const isCheck = name === "monitor" && seconds > 0 && /^Started$/i.test(role);
    if (
      !KNOWN.includes(name) ||
      (name === "monitor" && (!isCheck || "monitor_interval" in properties))
    ) {
      others.push(operation);
      continue;
    }
    if (isCheck) properties.monitor_interval = String(seconds);
    const limit = timeout === undefined ? null : secondsOf(timeout);
    if (limit !== null && limit > 0) properties[`${name}_timeout`] = String(limit);
    const level = attributes.OCF_CHECK_LEVEL;
    if (level !== undefined && isCheck && kind === "ocf") properties.check_level = level;
    const onFail = attributes["on-fail"];
    if (name === "stop" && onFail === "block") properties.on_stop_failure = "block";
    else if (onFail !== undefined && onFail !== (name === "stop" ? "fence" : "restart")) {
      writer.tell({ file, line }, `${id}: ${name} on-fail=${onFail}`, "none", FAILED[name] ?? "");
    }
    if (attributes.enabled !== undefined && !isTrue(attributes.enabled)) {
      writer.tell(
        { file, line },
        `${id}: ${name} enabled=false`,
        "none",
        "pentad always monitors resources",
      );
    }
  }
  const [first] = others;
  if (first !== undefined) {
    const names = [...new Set(others.map(({ name }) => name))].join(", ");
    const here = "pentad uses only start, stop and one monitor operation";
    writer.tell({ file, line: first.line }, `${id}: further operations: ${names}`, "none", here);
  }
  return properties;
}

/** The operations of an element; their options may be attributes, or nested name-value pairs. */
function operationsIn({ index }: CibContext, element: CibElement): readonly Operation[] {
  const lists = element.children.filter(({ name }) => name === "operations")
    .map((each) => resolved(each, index));
  return lists.flatMap(({ children }) => children).map((operation) => {
    const values = ["meta_attributes", "instance_attributes"]
      .flatMap((kind) => [...valuesIn(operation, kind, index).values.values()])
      .map(({ name, value }) => [name, value]);
    const attributes = { ...Object.fromEntries(values), ...operation.attributes };
    return { name: operation.attributes.name ?? "", line: operation.line, attributes };
  });
}
