import { sendCommand } from '../../../../scripts/harness/processes/send-command.js';
import { ReplyBuffer } from '../../../../server/protocol/resp/reply-buffer.js';
import { BufferPool } from '../../../../server/protocol/resp/reply-memory.js';
import { ScriptEngine } from '../../../../server/scripting/script-engine.js';
import { noRun } from '../../../../server/scripting/script-host.js';
import type { Reference } from '../../../commands/reference.js';
import { treeOf } from '../../../commands/reply-tree.js';

/**
 * Evaluates each expression. Returns the results
 * as text that preserves types, full number precision and raw bytes.
 */
const SCRIPT = `
-- Our interpreter hashes long strings differently from Redis's, so tables are shown sorted.
local function show(value, depth)
  if type(value) == 'string' then
    return '"' .. value:gsub('[^ !#-~]', function(c) return ('\\\\%03d'):format(c:byte()) end) .. '"'
  end
  if type(value) == 'number' then return ('%.17g'):format(value) end
  if type(value) == 'function' or depth > 30 then return type(value) end
  if type(value) ~= 'table' then return tostring(value) end
  local parts = {}
  for key, item in next, value do parts[#parts + 1] = show(key, depth + 1) .. '=' .. show(item, depth + 1) end
  table.sort(parts)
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
  local case = assert(loadstring(code, '=case'))()
  local _, result = pcall(case, cjson, cmsgpack, struct, bit, math, showAll)
  results[#results + 1] = tostring(result)
end
return results
`;

/** Evaluates each Lua expression in Redis and in our engine. */
export async function compareLibraries(
  redis: Reference,
  expressions: readonly string[],
): Promise<{ theirs: string[]; ours: string[] }> {
  const theirs = await redis.observe(expressions, (port) => sendCommand(port, 'EVAL', SCRIPT, '0', ...expressions));
  const out = new ReplyBuffer(new BufferPool());
  new ScriptEngine().run(
    { sha: '', text: Buffer.from(SCRIPT) },
    [],
    expressions.map((text) => Buffer.from(text)),
    noRun().host,
    out,
  );
  const ours = treeOf(out.takeAll().toString('latin1'));
  if (!Array.isArray(theirs) || typeof ours === 'string') throw new Error(`expected two arrays: ${theirs} ${ours}`);
  const shown = (result: unknown, index: number): string => `${expressions[index]} → ${result}`;
  return {
    theirs: theirs.map(shown),
    ours: ours.map((result, index) => shown(Buffer.from(`${result}`, 'latin1'), index)),
  };
}
