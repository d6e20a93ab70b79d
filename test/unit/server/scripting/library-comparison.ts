import { sendCommand } from '../../../../scripts/harness/processes/send-command.js';
import { ReplyBuffer } from '../../../../server/protocol/resp/reply-buffer.js';
import { BufferPool } from '../../../../server/protocol/resp/reply-memory.js';
import { LUA_LIBRARIES } from '../../../../server/scripting/lua-libraries.js';
import { ScriptEngine } from '../../../../server/scripting/script-engine.js';
import { noRun } from '../../../../server/scripting/script-host.js';

/**
 * Evaluates each expression inside `redis-server`, first with its own libraries and then with ours. Returns the results
 * as text that preserves types, full number precision, raw bytes and table iteration order.
 */
const SCRIPT = `
local function loadBit(...) ${LUA_LIBRARIES.bit} end
local function loadCjson(...) ${LUA_LIBRARIES.cjson} end
local function loadCmsgpack(...) ${LUA_LIBRARIES.cmsgpack} end
local function loadMath(...) ${LUA_LIBRARIES.math} end
local function loadStruct(...) ${LUA_LIBRARIES.struct} end
local theirs = { cjson, cmsgpack, struct, bit, math }
local ours = { loadCjson(cjson.null), loadCmsgpack(), loadStruct(), loadBit(), loadMath() }

-- Our interpreter hashes long strings differently from Redis's.
local isSorted

local function show(value, depth)
  if type(value) == 'string' then
    return '"' .. value:gsub('[^ !#-~]', function(c) return ('\\\\%03d'):format(c:byte()) end) .. '"'
  end
  if type(value) == 'number' then return ('%.17g'):format(value) end
  if type(value) == 'function' or depth > 30 then return type(value) end
  if type(value) ~= 'table' then return tostring(value) end
  local parts = {}
  for key, item in next, value do parts[#parts + 1] = show(key, depth + 1) .. '=' .. show(item, depth + 1) end
  if isSorted then table.sort(parts) end
  return '{' .. table.concat(parts, ', ') .. '}'
end

local function showAll(...)
  local parts = {}
  for i = 1, select('#', ...) do parts[i] = show((select(i, ...)), 1) end
  return table.concat(parts, '; ')
end

local results = {}
for _, expression in ipairs(ARGV) do
  local code = 'return function(cjson, cmsgpack, struct, bit, math, showAll) return (showAll(' .. expression .. ')) end'
  isSorted = expression:find('cmsgpack.unpack', 1, true)
  local case = assert(loadstring(code, '=case'))()
  for _, libraries in ipairs({ theirs, ours }) do
    libraries[6] = showAll
    local _, result = pcall(case, unpack(libraries))
    results[#results + 1] = tostring(result)
  end
end
return results
`;

/**
 * Evaluates each Lua expression on the `redis-server` at `port`, and returns the results with its libraries and with
 * ours.
 */
export async function compareLibraries(
  port: number,
  expressions: readonly string[],
): Promise<{ theirs: string[]; ours: string[] }> {
  const results = await sendCommand(port, 'EVAL', SCRIPT, '0', ...expressions);
  if (!Array.isArray(results)) throw new Error('expected the script to return an array');
  // The host decodes MessagePack, so those expressions need our own interpreter.
  const engine = new ScriptEngine();
  for (const [index, expression] of expressions.entries()) {
    if (!expression.includes('cmsgpack.unpack')) continue;
    const out = new ReplyBuffer(new BufferPool());
    engine.run({ sha: '', text: Buffer.from(`${SCRIPT}[1]`) }, [], [Buffer.from(expression)], noRun().host, out);
    results[2 * index + 1] = out
      .takeAll()
      .toString()
      .replace(/^\$\d+\r\n|\r\n$/g, '');
  }
  const texts = results.map((result, index) => `${expressions[index >> 1]} → ${result}`);
  return { theirs: texts.filter((_, index) => index % 2 === 0), ours: texts.filter((_, index) => index % 2 === 1) };
}
