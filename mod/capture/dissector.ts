/**
 * The Wireshark dissector, written in Lua: it shows the fields of every captured message. The
 * layouts of the messages are generated from the schemas that encode and decode them.
 *
 * @module
 */
import type { Shape } from "../base/codec/schema.ts";
import { LAYOUTS } from "./decoded.ts";
import { MAGIC } from "./packet.ts";

/** Returns the dissector as the text of a Lua plug-in. */
export function dissector(version: string): string {
  const layouts = Object.entries(LAYOUTS).map(([name, { shape }]) => {
    return `  { name = "${name}", of = ${luaOf(shape)} },`;
  });
  return [
    `-- Shows the captures of pentad ${version} in Wireshark and tshark.`,
    "local layouts = {",
    ...layouts,
    "}",
    LUA.replace("@MAGIC@", MAGIC),
  ].join("\n");
}

function luaOf(shape: Shape): string {
  switch (shape.is) {
    case "hex":
      return `{ is = "hex", size = ${shape.length} }`;
    case "bytes":
      return shape.content === undefined
        ? '{ is = "bytes" }'
        : `{ is = "bytes", of = ${luaOf(shape.content)} }`;
    case "choice":
      return `{ is = "choice", names = { ${
        shape.names.map((name, at) => `[${at}] = ${JSON.stringify(name)}`).join(", ")
      } } }`;
    case "list":
    case "option":
      return `{ is = "${shape.is}", of = ${luaOf(shape.item)} }`;
    case "struct":
      return `{ is = "struct", ${
        shape.fields.map(([name, of]) => `{ name = "${snake(name)}", of = ${luaOf(of)} }`).join(
          ", ",
        )
      } }`;
    case "union":
      return `{ is = "union", ${
        shape.cases.map(({ name, tag, of }) => {
          return `[${tag}] = { name = "${snake(name)}", of = ${luaOf(of)} }`;
        }).join(", ")
      } }`;
    default:
      return `{ is = "${shape.is}" }`;
  }
}

/** Wireshark field names are lowercase. */
function snake(name: string): string {
  return name.replace(/[A-Z]/g, (each) => `_${each.toLowerCase()}`).replaceAll("-", "_");
}

const LUA = `
local protocol = Proto("pentad", "pentad")
local fields = {}
local makers = {
  u8 = ProtoField.uint8, u16 = ProtoField.uint16, u32 = ProtoField.uint32,
  u64 = ProtoField.uint64, f64 = ProtoField.double, bool = ProtoField.bool,
  hex = ProtoField.bytes, bytes = ProtoField.bytes, text = ProtoField.string,
}
local sizes = { u8 = 1, u16 = 2, u32 = 4, u64 = 8, f64 = 8, bool = 1, choice = 1, union = 1 }

local function last(path)
  return path:match("[^.]+$")
end

-- Registers a field for everything that a message of this layout may contain.
local function register(path, of)
  if of.is == "struct" then
    for _, field in ipairs(of) do register(path .. "." .. field.name, field.of) end
  elseif of.is == "union" then
    local names = {}
    for tag, case in pairs(of) do
      if type(tag) == "number" then
        names[tag] = case.name
        register(path .. "." .. case.name, case.of)
      end
    end
    fields[path] = ProtoField.uint8(path, last(path), base.DEC, names)
  elseif of.is == "list" or of.is == "option" then
    register(path, of.of)
  elseif of.is == "choice" then
    fields[path] = ProtoField.uint8(path, last(path), base.DEC, of.names)
  elseif of.of then
    register(path, of.of)
  else
    fields[path] = makers[of.is](path, last(path))
  end
end

local read

-- Reads a value that is preceded by its length.
local function sized(tree, data, at, path, of, prefix)
  if at + prefix > data:len() then return nil end
  local size = data(at, prefix):uint()
  local start = at + prefix
  if start + size > data:len() then return nil end
  if size > 0 and of.of then read(tree, data(start, size):tvb(), 0, path, of.of)
  elseif size > 0 then tree:add(fields[path], data(start, size)) end
  return start + size
end

local function items(tree, data, at, path, of)
  if at + 2 > data:len() then return nil end
  local count = data(at, 2):uint()
  at = at + 2
  for index = 1, count do
    local branch = tree
    if of.of.is == "struct" then branch = tree:add(last(path) .. " " .. index) end
    at = read(branch, data, at, path, of.of)
    if at == nil then return nil end
  end
  return at
end

-- Shows one value, and returns the offset behind it; nil if the capture ends before.
read = function(tree, data, at, path, of)
  if of.is == "struct" then
    for _, field in ipairs(of) do
      at = read(tree, data, at, path .. "." .. field.name, field.of)
      if at == nil then return nil end
    end
    return at
  elseif of.is == "list" then return items(tree, data, at, path, of)
  elseif of.is == "text" then return sized(tree, data, at, path, of, 2)
  elseif of.is == "bytes" then return sized(tree, data, at, path, of, 4)
  elseif of.is == "option" then
    if at + 1 > data:len() then return nil end
    if data(at, 1):uint() == 0 then return at + 1 end
    return read(tree, data, at + 1, path, of.of)
  end
  local size = of.size or sizes[of.is]
  if at + size > data:len() then return nil end
  local item = tree:add(fields[path], data(at, size))
  if of.is ~= "union" then return at + size end
  local case = of[data(at, 1):uint()]
  return case and read(item, data, at + 1, path .. "." .. case.name, case.of)
end

fields.dropped = ProtoField.string("pentad.dropped", "dropped")
fields.line = ProtoField.string("pentad.line", "line")
for _, layout in ipairs(layouts) do
  register("pentad." .. layout.name:gsub("-", "_"), layout.of)
end
protocol.fields = fields

local function show(data, packet, root)
  local layout = layouts[data(4, 1):uint() + 1]
  if layout == nil then return 0 end
  local tree = root:add(protocol, data())
  local at = sized(tree, data, 5, "dropped", {}, 2)
  at = at and sized(tree, data, at, "line", {}, 2)
  if at == nil then return 0 end
  local dropped = data(5, 2):uint()
  local line = 7 + dropped + 2
  packet.cols.protocol = layout.name:match("^[^-]+"):upper()
  if at > line then packet.cols.info = data(line, at - line):string(ENC_UTF_8) end
  read(tree, data, at, "pentad." .. layout.name:gsub("-", "_"), layout.of)
  return data:len()
end

local function recognizes(data)
  return data:len() >= 9 and data(0, 4):uint() == 0x@MAGIC@
end

protocol:register_heuristic("udp", function(data, packet, root)
  if not recognizes(data) then return false end
  show(data, packet, root)
  return true
end)

-- Wireshark gives the packets of these ports to the dissector of Corosync, and asks no other one.
local ports = DissectorTable.get("udp.port")
for _, port in ipairs({ 5404, 5405 }) do
  local other = ports:get_dissector(port)
  local own = Proto("pentad" .. port, "pentad on port " .. port)
  function own.dissector(data, packet, root)
    if recognizes(data) then return show(data, packet, root) end
    return other and other:call(data, packet, root) or 0
  end
  ports:add(port, own)
end
`;
