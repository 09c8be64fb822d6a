/** The command `dmsetup`. It refuses every verb and option that it does not know. @module */
import { parseArgs } from "node:util";
import { KernelError } from "./blocks.ts";
import type { Caller } from "./caller.ts";
import type { Kernel } from "./kernel.ts";
import { Mapping } from "./mapping.ts";
import { formatDeviceNumber } from "./raw_device.ts";
import { makeErrorTable } from "./table.ts";

export interface Call {
  readonly kernel: Kernel;
  readonly caller: Caller;
  readonly words: readonly string[];
  readonly input: string;
}

const FLAG = { type: "boolean" } as const;
const OPTIONS = {
  noudevsync: FLAG,
  noudevrules: FLAG,
  verifyudev: FLAG,
  nolockfs: FLAG,
  noflush: FLAG,
  force: FLAG,
  retry: FLAG,
  concise: FLAG,
  table: { type: "string" },
} as const;
const TARGETS = "thin-pool        v1.23.0\nthin             v1.23.0\nlinear           v1.4.0";
const NAME = /^[\w#+.:=@-]{1,127}$/;

/** Returns the output. A verb with several names stops at none of them, but fails in the end. */
export async function runDmsetup(call: Call): Promise<string> {
  const { kernel, caller } = call;
  const { values, positionals: [verb, ...names] } = parseArgs({
    args: [...call.words],
    options: OPTIONS,
    allowPositionals: true,
  });
  const [name = ""] = names;
  const text = values.table ?? call.input;

  switch (verb) {
    case "targets":
      return TARGETS;
    case "ls":
      return [...kernel.mappings.values()].map(formatEntry).sort().join("\n") || "No devices found";
    case "table":
      return kernel.find(name).table.text;
    case "status": {
      const { table, isSuspended } = kernel.find(name);
      if (!values.noflush && !isSuspended) table.pool?.commit();
      return table.formatStatus();
    }
    case "create":
      for (const entry of values.concise ? name.split(";") : [`${name},,,rw,${text}`]) {
        await create(call, entry);
      }
      return "";
    case "reload": {
      const mapping = kernel.find(name);
      mapping.loaded = kernel.readTable(text, caller, mapping.table);
      return "";
    }
    case "message":
      return send(kernel, kernel.find(name), names.slice(2).join(" "));
    case "suspend":
      return await forEach(kernel, names, (mapping) => {
        const mount = values.nolockfs ? null : caller.findMount(mapping.device.number);
        return mapping.inTurn(() => mapping.suspend(mount));
      });
    case "resume":
      return await forEach(kernel, names, (mapping) => kernel.resume(mapping));
    case "wipe_table":
      return await forEach(kernel, names, (mapping) => wipe(kernel, mapping));
    case "remove":
      return await forEach(kernel, names, async (mapping) => {
        if (values.force) await wipe(kernel, mapping);
        await kernel.remove(mapping, caller);
      });
    default:
      throw new Error(`The stand-in for dmsetup lacks the verb "${verb}"`);
  }
}

function formatEntry({ name, device }: Mapping): string {
  return `${name}\t(${formatDeviceNumber(device.number)})`;
}

/** `entry` has the form of `--concise`: the name, UUID, minor number, flags, and the table's lines. */
async function create({ kernel, caller }: Call, entry: string): Promise<void> {
  const [name = "", , , flags, ...lines] = entry.split(",");
  if (!NAME.test(name)) throw new KernelError("EINVAL");
  if (kernel.mappings.has(name)) throw new KernelError("EBUSY");

  const table = kernel.readTable(lines.join("\n"), caller);
  await kernel.create(new Mapping(name, table, flags === "ro"), caller);
}

function send(kernel: Kernel, mapping: Mapping, message: string): string {
  const { pool, volume } = mapping.table;
  if (mapping.isSuspended) throw new KernelError("EAGAIN");
  if (pool === undefined || volume !== undefined) throw new KernelError("EINVAL");

  const users = kernel.listUsers(mapping).flatMap(({ table, loaded, isSuspended }) =>
    [table, loaded].map((each) => ({ id: each?.volume ?? NaN, isSuspended }))
  );
  pool.receive(message.trim().split(/\s+/), users);
  return "";
}

function wipe(kernel: Kernel, mapping: Mapping): Promise<void> {
  mapping.loaded = makeErrorTable(mapping.bytes);
  return kernel.resume(mapping);
}

async function forEach(
  kernel: Kernel,
  names: readonly string[],
  work: (mapping: Mapping) => Promise<void>,
): Promise<string> {
  const errors: unknown[] = names.length === 0 ? [new Error("No device specified")] : [];
  for (const name of names) {
    try {
      await work(kernel.find(name));
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
  return "";
}
