/** Generates calls of Lua library functions with extreme arguments. */
import type { Prng } from '../simulation/world/prng.js';

/** The engine replies like this when it has caught a trap and discarded the interpreter. */
export const CRASHED = /the script was ended:/;
/** Walks all of Lua's objects, and then allocates, which exposes damaged memory. */
export const HEALTH_CHECK =
  "collectgarbage() local t = {} for i = 1, 200 do t[i] = ('x'):rep(i) end return #table.concat(t)";

export const NUMBERS =
  '0 1 -1 2 0.5 255 7999 8001 2^31-1 2^31 -2^31 -2^31+1 -2^31-1 2^32 2^53 -2^63 1e308 1/0 -1/0 0/0'.split(' ');
const STRINGS = [
  ...[
    '',
    'a',
    '\\0',
    '%',
    '[',
    '%b',
    '%f',
    '(()',
    '%9',
    '%99.99f',
    '%q%s%c%d',
    '2147483647',
    '-2147483648',
    '#',
    'step',
  ],
  ...[
    'c2147483647',
    'bc0',
    'i2147483648',
    '!4294967296d',
    '\\27Lua',
    '\\219\\255\\255\\255\\255',
    '\\221\\127\\255\\255\\255',
  ],
]
  .map((text) => `'${text}'`)
  .concat(['a', 'a?', '.-', '(', '[', '{"a":', '\\145', '%s', 'b'].map((text) => `('${text}'):rep(20000)`));
const TABLES = [
  '{}',
  '{1, 2, 3}',
  "{'a', [2^31-1] = 1, [-2^31] = 2}",
  'cyclic()',
  'nested()',
  '_G',
  'setmetatable({}, {__index = recurse, __tostring = recurse})',
];
const OTHERS = [
  'nil',
  'true',
  'cjson.null',
  'recurse',
  'error',
  'function() return true end',
  'coroutine.create(recurse)',
  'unpack({}, 1, 7900)',
];
const HELPERS = `
local function cyclic() local t = {} t[1] = t return t end
local function nested() local t = {} for _ = 1, 5000 do t = {t} end return t end
local function recurse() return (('a'):gsub('a', recurse)) end`;

export const LIST_FUNCTIONS = `local names = {}
    for name, value in pairs(_G) do
      if type(value) == 'function' then names[#names + 1] = name end
      for field, inner in pairs(type(value) == 'table' and name ~= '_G' and value or {}) do
        if type(inner) == 'function' then names[#names + 1] = name .. '.' .. field end
      end
    end
    return names`;

const FIRST_KINDS = [STRINGS, STRINGS, TABLES, TABLES, NUMBERS, OTHERS];
const LATER_KINDS = [NUMBERS, NUMBERS, NUMBERS, STRINGS, STRINGS, TABLES, OTHERS];

export function extremeCall(name: string, prng: Prng): { call: string; script: string } {
  const args = Array.from({ length: prng.between(1, 4) }, (_, at) =>
    prng.pick(prng.pick(at === 0 ? FIRST_KINDS : LATER_KINDS)),
  );
  const call = `${name}(${args.join(', ')})`;
  // Some functions do their work only when their result is called.
  return { call, script: `${HELPERS} local result = ${call} return type(result) == 'function' and result() or result` };
}
