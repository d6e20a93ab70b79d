import type { Case, CaseFamily } from '../case.js';

/** Quotes a library's source as a single argument. */
function library(name: string, code: string): string {
  return `"#!lua name=${name}\\n${code.replace(/[\\"]/g, '\\$&').replace(/\n/g, '\\n')}"`;
}

/** Loads a library `a` whose function `f` has this body. */
function loading(body: string): string {
  const locals = 'local register, own, count = redis.register_function, redis, 0';
  return `FUNCTION LOAD REPLACE ${library('a', `${locals}\nregister("f", function(keys, args) ${body} end)`)}`;
}

/** Prepends `FUNCTION FLUSH`, so that the case sees no libraries from earlier cases. */
function afterFlush(...steps: Case): Case {
  return ['FUNCTION FLUSH', ...steps];
}

const HEADINGS = [
  '""',
  'x',
  '"#!lua"',
  '"#!lua\\n"',
  '"#!lua name=a"',
  '"#!lua name=a\\n"',
  '"#!lua name=a name=b\\n"',
  '"#!lua foo\\n"',
  '"#!lua foo=a\\n"',
  '"#!py name=a\\n"',
  '"#!\\n"',
  '"#! lua name=a\\n"',
  '"#!lua name=\\n"',
  '"#!lua name=a-b\\n"',
  '"#!lua name=\\"a\\n"',
  '"#!LUA NAME=\\"a\\"\\nredis.register_function(\'f\', function() return 1 end)"',
  '"#!lua \\"name=a\\"\\nredis.register_function(\'f\', function() return 1 end)"',
];

const BAD_CODES = [
  'return 1',
  'return (',
  'return math.random()',
  'return redis.call("get", "k")',
  'return redis.nosuch',
  'return KEYS',
  'return _G',
  'error("x")',
  'x = 1',
  'redis.x = 1',
  'local a = nil + 1',
  'redis.register_function()',
  'redis.register_function(1)',
  'redis.register_function(1, 2)',
  'redis.register_function(1, 2, 3)',
  'redis.register_function({}, function() end)',
  'redis.register_function("f-g", function() end)',
  'redis.register_function("", function() end)',
  'redis.register_function({})',
  'redis.register_function({[{}] = 1})',
  'redis.register_function({1})',
  'redis.register_function({foo = 1})',
  'redis.register_function({function_name = {}})',
  'redis.register_function({function_name = "f"})',
  'redis.register_function({callback = 1})',
  'redis.register_function({callback = function() end})',
  'redis.register_function({description = {}})',
  'redis.register_function({flags = 1})',
  'redis.register_function({flags = {"nosuch"}})',
  'redis.register_function({flags = {{}}})',
  'redis.register_function("f", function() end) redis.register_function("f", function() end)',
];

const BODIES = [
  'return {#keys, #args, keys[1], args[1]}',
  'return 3.9',
  'return {ok = "fine"}',
  'return redis.status_reply("x")',
  'count = count + 1 return count',
  'return redis.call("set", keys[1], args[1])',
  'redis.call("set", keys[1], 1) return redis.call("incr", keys[1])',
  'redis.call("set", keys[1], "a") error("after")',
  'redis.setresp(3) return {true, {double = 3.5}}',
  'register("g", function() end)',
  'return redis.register_function',
  'return own.call',
  'return own.REPL_ALL',
  'return KEYS',
  'return ARGV',
  'return _G.KEYS',
  'return type(_G.redis)',
  'return loadstring("return KEYS")()',
  'return loadstring("return 1")()',
  'return cjson.encode(keys)',
  'return nosuch',
  'x = 1',
  'redis.x = 1',
  'own.x = 1',
  'string.x = 1',
  'error("x")',
  'error("x", 0)',
  'error({err = "My own"})',
  'error()',
  'return nil + 1',
  'return redis.call("nosuch")',
  'return redis.pcall("nosuch")',
  'return redis.call("function", "flush")',
  'return redis.call("fcall", "f", 0)',
  'return redis.call("eval", "return 1", 0)',
  'setmetatable(_G, {})',
];

const NAMED = `FUNCTION LOAD ${library(
  'named',
  `redis.register_function{function_name="write", callback=function(keys) return redis.call("set", keys[1], "v") end}
redis.register_function{function_name="read", callback=function(keys) return redis.call("get", keys[1]) end, flags={"no-writes"}, description="It reads"}
redis.register_function{FUNCTION_NAME="all", Callback=function(keys) return redis.call("set", keys[1], "v") end, flags={"NO-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}}
redis.register_function{function_name=7, callback=function() return 7 end, description=8}`,
)}`;
const OTHER = library('b', 'redis.register_function("g", function() return "b" end)');
const SAME_FUNCTION = library('c', 'redis.register_function("G", function() return "c" end)');

const COMMANDS: readonly Case[] = [
  ['FUNCTION LOAD', 'FUNCTION LOAD nosuch x', 'FUNCTION LOAD REPLACE', 'FUNCTION LOAD replace REPLACE x'],
  afterFlush(
    NAMED,
    'FUNCTION LIST',
    'FUNCTION LIST WITHCODE LIBRARYNAME N*',
    'FUNCTION STATS',
    ...['write', 'read', 'all', '7', 'READ'].flatMap((name) => [`FCALL ${name} 1 k`, `FCALL_RO ${name} 1 k`]),
    'FCALL read',
    'FCALL read x',
    'FCALL read 1.5 k',
    'FCALL read -1',
    'FCALL read 2 k',
    'FCALL nosuch x',
    'FCALL_RO nosuch 0',
  ),
  afterFlush(
    `FUNCTION LOAD ${OTHER}`,
    `FUNCTION LOAD ${OTHER}`,
    `FUNCTION LOAD REPLACE ${OTHER}`,
    `FUNCTION LOAD ${SAME_FUNCTION}`,
    `FUNCTION LOAD REPLACE ${SAME_FUNCTION}`,
    'FUNCTION DELETE B',
    'FLUSHALL',
    'FCALL g 0',
    'FUNCTION DELETE b',
    'FCALL g 0',
    'FUNCTION DELETE b',
    `FUNCTION LOAD ${SAME_FUNCTION}`,
    'FCALL g 0',
    'FUNCTION DELETE',
    'FUNCTION DELETE b c',
  ),
  afterFlush(
    `FUNCTION LOAD ${library('d', 'redis.register_function("F", function() return 1 end) redis.register_function("f", function() return 2 end)')}`,
    'FUNCTION STATS',
    'FUNCTION FLUSH ASYNC',
    'FUNCTION LIST',
    'FUNCTION STATS',
    'FUNCTION FLUSH nosuch',
    'FUNCTION FLUSH SYNC x',
  ),
  afterFlush(
    {
      raw: `MULTI\r\n${NAMED}\r\nFCALL write 1 k\r\nFCALL read 1 k\r\nFUNCTION DELETE named\r\nFCALL read 0\r\nEXEC\r\n`,
    },
    { raw: `${NAMED}\r\nFCALL write 1 k\r\nFCALL read 1 k\r\nFUNCTION DELETE named\r\nFCALL read 0\r\n` },
  ),
  afterFlush(NAMED, `FUNCTION LOAD ${OTHER}`, 'FUNCTION DUMP', 'FUNCTION FLUSH', 'FUNCTION DUMP'),
  [
    'FUNCTION RESTORE',
    'FUNCTION RESTORE x',
    'FUNCTION RESTORE x nosuch',
    'FUNCTION RESTORE x APPEND y',
    'FUNCTION RESTORE "\\n\\x00]\\x9b\\\\@\\x0f\\x7f\\xa2\\xda" REPLACE',
    'FUNCTION RESTORE "\\x00\\x01v\\n\\x00\\x91\\x08\\xce\\xb2\\x198\\x8a\\xce"',
    'FUNCTION HELP x',
    'FUNCTION nosuch',
    'FUNCTION KILL',
  ],
  [`EVAL_RO "#!lua\\nreturn 1" 0`, `EVAL_RO "#!lua flags=no-writes\\nreturn 1" 0`],
  ['COMMAND GETKEYS FCALL f 2 a b c', 'COMMAND GETKEYSANDFLAGS FCALL_RO f 1 a b'],
];

export const functionFamilies: readonly CaseFamily[] = [
  { name: 'first lines of libraries', cases: HEADINGS.map((code) => afterFlush(`FUNCTION LOAD ${code}`, 'FCALL f 0')) },
  { name: 'libraries that do not load', cases: BAD_CODES.map((code) => [`FUNCTION LOAD ${library('a', code)}`]) },
  { name: 'functions', cases: BODIES.map((body) => afterFlush(loading(body), 'FCALL f 1 k v', 'FCALL f 1 k v')) },
  { name: 'commands about functions', cases: COMMANDS },
];
