import test from 'ava';
import { commandRows } from '../../../../server/commands/table.js';
import { CommandTable } from '../../../../server/protocol/catalog/command-table.js';
import { usesOnlyDeclaredKeys } from '../../../../server/scripting/declared-keys.js';

const commands = new CommandTable(commandRows);

function declares(source: string, functionName?: string): boolean {
  return usesOnlyDeclaredKeys({ sha: source, text: Buffer.from(source), functionName }, commands);
}

test('a script that takes every key from KEYS declares its keys', (t) => {
  for (const source of [
    'return 1',
    "return redis.call('INCRBY', KEYS[1], ARGV[1])",
    'if redis.call("get", KEYS[1]) == ARGV[1] then return redis.pcall("del", KEYS[1]) end',
    "local from, to = KEYS[1], KEYS[2] redis.call('RPOPLPUSH', from, to)",
    "local key = KEYS[1]\nlocal now = redis.call('TIME')[1]\nredis.call('ZADD', key, now, tostring(now))",
    "for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1], 'PX', ARGV[2]) end",
    "for i = 1, #KEYS do redis.call('HSET', KEYS[i], unpack(ARGV)) end",
    "return redis.call('MGET', unpack(KEYS))",
    "-- redis.call('GET', 'a')\n--[==[ redis ]] ]==] redis.call('PUBLISH', ARGV[1], 'redis') return redis.status_reply('OK')",
  ]) {
    t.true(declares(source), source);
  }
});

test('a script that could name any other key does not', (t) => {
  for (const source of [
    "redis.call('GET', 'k')",
    "redis.call('GET', ARGV[1])",
    "redis.call('GET', KEYS[1] .. ':suffix')",
    "redis.call('GET', KEYS[1] or 'k')",
    "redis.call('RENAME', KEYS[1], ARGV[1])",
    "redis.call('DEL', KEYS[1], unpack(ARGV))",
    "redis.call('MSET', KEYS[1], unpack(ARGV))",
    "redis.call('DEL', unpack(ARGV))",
    'redis.call(ARGV[1], KEYS[1])',
    "redis.call('GET' .. 'SET', KEYS[1])",
    "local call = redis.call call('GET', 'k')",
    "local r = redis r.call('GET', 'k')",
    "_G['redis'].call('GET', 'k')",
    "local key = KEYS[1] key = key .. 'x' redis.call('GET', key)",
    "local key = KEYS[1] .. 'x' redis.call('GET', key)",
    "local key = KEYS[1]:sub(2) redis.call('GET', key)",
    "local key = ARGV[1] redis.call('GET', key)",
    "local key, t = KEYS[1], {} key, t[1] = 'k', 1 redis.call('GET', key)",
    "local key = KEYS[1] for _, key in ipairs(ARGV) do redis.call('GET', key) end",
    "local key = KEYS[1] local function read(key) redis.call('GET', key) end",
    "KEYS[1] = 'k' redis.call('GET', KEYS[1])",
    "KEYS[1], KEYS[2] = 'k', 'l' redis.call('GET', KEYS[1])",
    "table.insert(KEYS, 'k') redis.call('GET', KEYS[2])",
    "local KEYS = ARGV redis.call('GET', KEYS[1])",
    "redis.call('SELECT', 1) redis.call('GET', KEYS[1])",
    "redis.call('SORT', KEYS[1], 'GET', 'other:*')",
    "redis.call('GET', KEYS[1]",
  ]) {
    t.false(declares(source), source);
  }
});

test('a function declares its keys if it takes them from its first parameter', (t) => {
  const read = "(keys, args) return redis.call('GET', keys[1]) end";
  t.true(declares(`redis.register_function('f', function${read})`, 'f'));
  t.true(declares(`local function f${read} redis.register_function{ function_name = 'f', callback = f }`, 'f'));
  t.false(declares(`local function g${read} redis.register_function('f', function(k, a) g(a) end)`, 'f'));
  t.false(declares("redis.register_function('f', function(keys, args) redis.call('GET', args[1]) end)", 'f'));
});

test('a script with thousands of tokens is not analyzed, but long comments and strings do not count', (t) => {
  t.true(declares(`return {${'ARGV[1],'.repeat(100)}}`));
  t.false(declares(`return {${'ARGV[1],'.repeat(1_000)}}`));
  t.true(declares(`-- ${'word '.repeat(3_000)}\nreturn '${'word '.repeat(3_000)}'`));
});
