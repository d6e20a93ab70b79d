/**
 * Counts what every command costs a cluster, and fails where that grows faster than in Redis. To check only some cases,
 * set `COST_CASES` to a regular expression for their text.
 */
import test from 'ava';
import { TEST_TIMEOUT_MS } from '../../fixtures/test-timeout.js';
import { CASES, NOT_MEASURED } from './cases.js';
import type { DimensionName } from './dimensions.js';
import { isExcepted } from './exceptions.js';
import { countSteps } from './step-counter.js';

countSteps();
const { isVariadic, labelOf, namesIn, ROWS } = await import('./case-rows.js');
const { hasRepeats } = await import('./case-syntax.js');
const { DIMENSIONS } = await import('./dimensions.js');

const SELECTED = new RegExp(process.env.COST_CASES ?? '');
/** Their repeatable arguments are options. */
const WITH_OPTIONS = ['restore', 'sort', 'client|kill', 'config|set', 'hotkeys|start', 'dynamo|routes'];

const COUNTS_VALUES = `"return #redis.call('hvals', KEYS[1])"`;
const READS_ALL_FOR_EACH = `"for _ in ipairs(ARGV) do redis.call('hmget', KEYS[1], unpack(ARGV)) end"`;
const WAITS = 'SET $string v; WAIT 2 0';
/** Requests that do more than they need to, and the count that must reveal it. */
const PLANTED: Readonly<Record<DimensionName, Readonly<Record<string, string>>>> = {
  'other state': {
    'ACL USERS': 'steps',
    'CLIENT LIST TYPE master': 'steps',
    'PUBSUB CHANNELS none*': 'steps',
    'FUNCTION LIST LIBRARYNAME none': 'steps',
    'KEYS *': 'bytes',
  },
  'other elements': {
    [`EVAL ${COUNTS_VALUES} 1 $hash`]: 'steps',
    'SUNIONSTORE $new $set': 'bytes',
  },
  arguments: {
    [`EVAL ${READS_ALL_FOR_EACH} 1 $hash (e#)`]: 'steps',
    [`(${WAITS};)`]: 'roundTrips',
  },
  'arguments on a large collection': { [`EVAL ${READS_ALL_FOR_EACH} 1 $hash (e#)`]: 'steps' },
  'a pipeline': { [WAITS]: 'roundTrips' },
  'a pipeline on one key': { [WAITS]: 'roundTrips' },
  'a pipeline with writes to other keys': { 'WAIT 2 0': 'roundTrips' },
  'a pipeline with writes to its key': { 'GET $string; WAIT 2 0': 'roundTrips' },
};

function wordsOf(text = ''): string[] {
  return text.match(/\S+/g) ?? [];
}

test('every command and subcommand has a case, or a reason to have none', (t) => {
  const measured = new Set(CASES.flatMap(({ text }) => namesIn(text)));
  const others = [...ROWS].filter(([name, row]) => !measured.has(name) && row.name !== 'help' && !row.isAlwaysRefused);
  t.deepEqual(others.map(([name]) => name).sort(), Object.values(NOT_MEASURED).flatMap(wordsOf).sort());
});

test('every command that takes any number of arguments has a case that repeats them', (t) => {
  const repeated = CASES.flatMap(({ text }) => (hasRepeats(text) ? namesIn(text) : []));
  const excused = new Set([...repeated, ...WITH_OPTIONS, ...Object.values(NOT_MEASURED).flatMap(wordsOf)]);
  const others = [...ROWS].filter(([name, row]) => isVariadic(row) && !row.isAlwaysRefused && !excused.has(name));
  t.deepEqual(
    others.map(([name]) => name),
    [],
  );
});

for (const dimension of Object.keys(DIMENSIONS) as DimensionName[]) {
  test.serial(`no command costs too much with a hundred times ${dimension}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const cases = CASES.filter(({ text }) => SELECTED.test(text) && !isExcepted(dimension, labelOf(text)));
    const planted = Object.keys(PLANTED[dimension]).map((text) => ({ text, linearIn: [], movesState: false }));
    const findings = await DIMENSIONS[dimension]([...cases, ...planted]);
    for (const [text, unit] of Object.entries(PLANTED[dimension])) {
      t.regex(`${findings.get(text)}`, new RegExp(unit), `the planted fault in ${text} is detected`);
      findings.delete(text);
    }
    for (const [text, excess] of findings)
      if (excess.every((line) => isExcepted(dimension, labelOf(text), line))) findings.delete(text);
    t.deepEqual(
      [...findings].map(([text, excess]) => `${labelOf(text)} (${text}): ${excess.join('; ')}`),
      [],
    );
  });
}
