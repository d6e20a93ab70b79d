import { readFileSync } from 'node:fs';
import test from 'ava';
import { readCommandLine } from '../../../../server/config/command-line.js';
import { ALL_OPTIONS, type Config } from '../../../../server/config/config.js';
import { ConfigError, splitWords } from '../../../../server/config/config-lines.js';
import { loadConfig } from '../../../../server/config/load-config.js';
import { allNames } from '../../../../server/config/option-aliases.js';
import { LISTED_OPTIONS } from '../../../../server/config/redis-options.js';
import { decodeUtf8 } from '../../../../server/config/text-lines.js';
import { quoted } from '../../../../server/protocol/quoted.js';
import { fakeFiles } from './fake-files.js';

const FILES = { 'more.conf': 'timeout 7\nsave 5 5', 'sub/inner.conf': 'timeout 8', 'empty.conf': '' };
const SPECIAL_LINES = [
  'save ""',
  'save 60 1',
  'save 60 1\nsave 300 10',
  'save 60 1\nsave ""',
  'include more.conf',
  'include m*.conf\nsave 6 6',
  'timeout 1\ninclude more.conf',
  'include more.conf\ntimeout 1',
  'dir sub\ninclude inner.conf',
  'user alice on ">two words" ~a:* "(+get ~b:*)"\nuser bob off',
  'rename-command FLUSHALL ""\nrename-command CONFIG hidden',
  'loadmodule /a.so x 1\nloadmodule /b.so',
  'search.timeout 5',
  'bind 127.0.0.1 -::1',
  'replicaof 127.0.0.1 6380',
  'shutdown-on-sigterm nosave now',
  'client-output-buffer-limit normal 8mb 0 0\nclient-output-buffer-limit pubsub 64mb 8mb 60',
  'keyspace a: n=1 r=1 w=1\nkeyspace "b c" n=1 r=1 w=1',
  'requirepass --secret',
  'requirepass -',
  'requirepass "a=b \\"c\\" é"',
];

function load(argv: readonly string[], files: Record<string, string> = {}): Config {
  return { ...loadConfig({ argv, environment: {}, files: fakeFiles({ ...FILES, ...files }) }), configFile: '' };
}

function isAccepted(text: string): boolean {
  try {
    load(['c.conf'], { 'c.conf': text });
    return true;
  } catch (error) {
    if (error instanceof ConfigError) return false;
    throw error;
  }
}

/** A line for each name of each option, with its default. */
function defaultLines(): string[] {
  const values = [
    ...ALL_OPTIONS.map(({ name, type, defaultValue }) => [name, type.print(defaultValue)]),
    ...LISTED_OPTIONS.map(({ name, defaultValue }) => [name, defaultValue]),
  ];
  return values.flatMap(([name, value]) => allNames(name).map((each) => `${each} ${quoted(Buffer.from(value))}`));
}

/** The lines of the files that Redis and Valkey ship, including those that are commented out. */
function shippedLines(): string[] {
  const lines = readFileSync('test/unit/server/config/shipped.conf', 'utf8').split('\n');
  return lines.map((line) => line.replace(/^# /, '')).filter((line) => /^\w/.test(line) && isAccepted(line));
}

/** The ways to write lines of a file as arguments. */
function formsOf(text: string): string[][] {
  const lines = text.split('\n');
  const split = lines.map((line) => splitWords(Buffer.from(line).toString('latin1'), line).map(decodeUtf8));
  return [
    split.flatMap(([name, ...words]) => [`--${name}`, ...words]),
    split.flatMap(([name, ...words]) => [`--${name.toUpperCase()}`, ...words]),
    split.flatMap(([name, first, ...words]) => [`--${name}=${first}`, ...words]),
    lines.map((line) => `--${line}`),
  ];
}

test('every line of a file has the same effect in each form of the command line', (t) => {
  for (const text of [...SPECIAL_LINES, ...defaultLines(), ...shippedLines()]) {
    const expected = JSON.stringify(load(['c.conf'], { 'c.conf': text }));
    const argvs = [
      ...formsOf(text).flatMap((form) => [form, ['empty.conf', ...form, '--include', 'empty.conf']]),
      ['-'],
    ];
    for (const argv of argvs) t.is(JSON.stringify(load(argv, { '-': text })), expected, argv.join(' '));
  }
});

test('standard input overrides the file, and options override both', (t) => {
  const files = { 'c.conf': 'port 1\ntimeout 1\ndatabases 1', '-': 'port 2\ntimeout 2' };
  t.like(load(['c.conf', '--port', '3', '-'], files), { port: 3, timeout: 2, databases: 1 });
  t.like(load(['-', '--port', '3'], files), { port: 3, timeout: 2, databases: 16 });
});

test('--save needs no value, and takes its points in one argument too', (t) => {
  for (const rest of [[], ['--port', '1']]) t.is(load(['more.conf', '--save', ...rest]).foreign.save, '');
  t.is(load(['--save', ' 60 1  300 10']).foreign.save, '60 1 300 10');
  t.throws(() => load(['--save', '--prot', '1']), { message: /unknown option 'prot'/ });
});

test('a missing value does not swallow the next option', (t) => {
  t.throws(() => load(['--requirepass', '--port', '1']), { message: /'requirepass' .* has no value/ });
  t.throws(() => load(['--include', '--port', '1']), { message: /'include' .* has no value/ });
  t.is(load(['--requirepass=--port']).requirepass, '--port');
});

test('only the first argument can be a file', (t) => {
  t.throws(() => readCommandLine(['a.conf', 'b.conf']), { message: /unexpected argument 'b.conf'/ });
});
