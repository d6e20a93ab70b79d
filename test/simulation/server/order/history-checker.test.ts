import test from 'ava';
import { checkHistory } from './history-checker.js';
import type { Operation, Rules } from './operation.js';
import { findRepeatedSet } from './repeated-set.js';

const FORMS: Readonly<Record<string, Operation['form'] | undefined>> = {
  WATCH: 'watch',
  LOCK: 'lock',
  EVENTS: 'events',
};

/**
 * A line has the connection, the start and end in ms, the request and its replies. `EXEC a:` is a transaction that watches
 * `a`.
 */
function operationOf(line: string, sequence: number): Operation {
  const [, connection, sent, ended, watched, text, replies] =
    /^(\w) (\d+)-(\d+) (?:EXEC ?(\w?): )?(.*) → (.*)$/.exec(line) ?? [];
  return {
    connection,
    sequence,
    sentUs: 1_000 * Number(sent),
    endedUs: 1_000 * Number(ended),
    form: watched !== undefined ? 'transaction' : (FORMS[text.split(' ')[0]] ?? 'command'),
    commands: text.split('; ').map((command) => command.split(' ')),
    replies: replies === 'aborted' ? null : JSON.parse(`[${replies.replaceAll('OK', '"OK"')}]`),
    watched: watched ? [watched] : undefined,
  };
}

function violationIn(history: string, rules: Rules = {}): string | undefined {
  return checkHistory({}, history.split(' | ').map(operationOf), rules).violation;
}

const WRONG: Readonly<Record<string, readonly string[]>> = {
  'writes not serializable': [
    'A 0-5 SET a 1 → OK | B 0-5 SET a 2 NX → OK | A 6-7 GETDEL a → "2"',
    'A 0-5 MSET a 1 b 1 → OK | B 0-5 MSET a 2 b 2 → OK | A 6-7 EXEC: GET a; GET b → "1", "2"',
    'A 0-1 WATCH a → OK | B 2-3 INCR a → 1 | A 4-5 EXEC a: SET b 1 → OK',
    'A 0-5 INCR a → 2 | A 0-5 INCR a → 1',
    'A 0-1 SET a 1 → OK | A 2-3 DEL a b → 2',
    'A 0-1 SET a 1 → OK | A 2-3 DEL a b → 0',
  ],
  'key not linearizable': [
    'A 0-9 SET a 1 → OK | B 1-2 GET a → "1" | C 3-4 GET a → null',
    'A 0-1 WATCH a → OK | B 2-3 DEL a → 0 | A 4-5 EXEC a: SET b 1 → aborted',
  ],
  'read misses a cause': ['A 0-9 EXEC: SET a 1; LPUSH q x → OK, 1 | B 1-2 RPOP q → "x" | B 3-4 GET a → null'],
  'connection out of order': [
    'A 0-1 SETNX l 1 → 1 | A 2-9 SET a 1 → OK | A 2-9 DEL l → 1 | B 2-9 SETNX l 2 → 1 | B 2-9 GET a → null',
  ],
};
const ONLY_WITHOUT_FULL_ORDER = [
  'A 0-9 SET a 1 → OK | A 0-9 SET b 1 → OK | B 1-2 EXEC: GET a; GET b → null, "1"',
  'A 0-9 MSET a 1 b 1 → OK | B 1-2 MGET a b → ["1", null]',
  'A 0-9 MSET a 1 b 1 → OK | B 1-2 DEL a b → 1',
  'A 0-9 MSET a 1 b 1 → OK | B 1-2 GET a → "1" | B 3-4 GET b → null',
];

test('the history checker names the part of the promise that a history breaks', (t) => {
  for (const [kind, histories] of Object.entries(WRONG)) {
    for (const history of histories) t.is(violationIn(history)?.split(':')[0], kind, history);
  }
});

test('the history checker demands more of connections with full order', (t) => {
  for (const history of ONLY_WITHOUT_FULL_ORDER) {
    t.is(violationIn(history), undefined, history);
    t.regex(`${violationIn(history, { isFullOrder: true })}`, /^not in full order/, history);
  }
});

test('the history checker leaves out operations that do not contribute to a violation', (t) => {
  const violation = violationIn('A 0-1 INCR a → 1 | B 0-1 SADD b x → 1 | B 2-3 TTL a → -1 | A 4-5 GET a → null');
  t.deepEqual(violation?.match(/#\d \w+/g), ['#0 INCR', '#3 GET']);
});

const lockers = (count: number, times: string): string =>
  Array.from({ length: count }, (_, at) => `${at} ${times} SET a ${at} NX PX 100 → OK`).join(' | ');
const EXPIRING = 'A 0-1 SET a 1 PX 10 → OK';
const EXPIRING_FIELD = 'A 0-1 HSETEX a PX 10 FIELDS 2 f 1 g 2 → 1';

/** Each row has a history that Redis can produce, and a similar one that it cannot. */
const WITH_CLOCK: Readonly<Record<string, readonly [string, string]>> = {
  'gives a lock to one client per TTL': [lockers(4, '0-350'), lockers(10, '0-350')],
  'starts no TTL while a script holds the key': [
    `S 0-300 LOCK a → 0 | ${lockers(1, '1-350')}`,
    `S 0-300 LOCK a → 0 | ${lockers(2, '1-350')}`,
  ],
  'starts no TTL before the preceding write': [
    'A 0-60 SET a 1 GET PX 20 → "0" | B 50-60 SET a 0 → OK | B 75-76 GET a → null',
    'A 0-60 SET a 1 GET PX 20 → "0" | B 50-60 SET a 0 → OK | B 65-66 GET a → null',
  ],
  'lets a TTL start before reads see its write, but not before its request': [
    'A 10-60 SET a 1 PX 100 → OK | B 50-51 GET a → null | B 70-71 PTTL a → 40',
    'A 10-60 SET a 1 PX 100 → OK | B 50-51 GET a → null | B 70-71 PTTL a → 38',
  ],
  'lets no renewal bring back a key that was seen expired': [
    `${EXPIRING} | A 8-30 PERSIST a → 0 | B 15-16 GET a → null`,
    `${EXPIRING} | A 8-30 PERSIST a → 1 | B 15-16 GET a → null`,
  ],
  'remembers what PTTL has shown': [
    'A 0-50 SET a 1 PX 100 → OK | A 60-61 PTTL a → 80 | A 139-140 GET a → "1"',
    'A 0-50 SET a 1 PX 100 → OK | A 60-61 PTTL a → 80 | A 145-146 GET a → "1"',
  ],
  'stops the clock during a transaction': [
    'A 0-50 EXEC: SET a 1 PX 10; PTTL a → OK, 10',
    'A 0-50 EXEC: SET a 1 PX 10; PTTL a → OK, 9',
  ],
  'expires each field by itself': [
    `${EXPIRING_FIELD} | A 2-3 HPERSIST a FIELDS 1 f → [1] | A 20-21 HGETALL a → ["f=1"]`,
    `${EXPIRING_FIELD} | A 2-3 HPERSIST a FIELDS 1 f → [1] | A 20-21 HGETALL a → []`,
  ],
  'aborts a transaction for the late removal of a hash only if its last field has expired': [
    'A 0-1 HSETEX a PX 5 FIELDS 1 f 1 → 1 | A 20-21 WATCH a → OK | A 22-23 EXEC a: SET b 1 → aborted',
    'A 0-1 HSETEX a PX 5 FIELDS 1 f 1 → 1 | A 10-11 HSET a g 1 → 1 | A 20-21 WATCH a → OK | A 22-23 EXEC a: SET b 1 → aborted',
  ],
  'aborts a transaction whose watched key has expired': [
    `${EXPIRING} | A 2-3 WATCH a → OK | A 20-21 EXEC a: SET b 1 → aborted`,
    `${EXPIRING} | A 2-3 WATCH a → OK | A 20-21 EXEC a: SET b 1 → OK`,
  ],
  'expects one event for an expiry': [
    `${EXPIRING} | A 20-21 SET a 2 → OK | E 99-100 EVENTS a → [""]`,
    `${EXPIRING} | E 99-100 EVENTS a → ["", ""]`,
  ],
  'expects no event for a key that was renewed in time': [
    `${EXPIRING} | A 8-30 PERSIST a → 1 | E 99-100 EVENTS a → []`,
    `${EXPIRING} | A 8-30 PERSIST a → 1 | E 99-100 EVENTS a → [""]`,
  ],
};

for (const [behaviour, [right, wrong]] of Object.entries(WITH_CLOCK)) {
  test(`the history checker's clock ${behaviour}`, (t) => {
    t.is(violationIn(right, { hasClock: true }), undefined);
    t.not(violationIn(wrong, { hasClock: true }), undefined);
  });
}

test('the history checker lets a cache lose a key, but not regain it or hide it from WATCH', (t) => {
  const lost = 'B 2-3 SET a 1 → OK | B 4-5 GET a → null';
  t.is(violationIn(lost, { evicts: true }), undefined);
  t.not(violationIn(`${lost} | B 6-7 GET a → "1"`, { evicts: true }), undefined);
  t.not(violationIn(`A 0-1 WATCH a → OK | ${lost} | A 6-7 EXEC a: SET b 1 → OK`, { evicts: true }), undefined);
});

test('a SET counts as repeated only if its value returns after it was seen and replaced', (t) => {
  const found = (rest: string) => findRepeatedSet(`A 0-9 SET a 1 → OK | ${rest}`.split(' | ').map(operationOf));
  t.truthy(found('B 1-2 GET a → "1" | B 3-4 SET a 2 → OK | B 10-11 EXEC: GET a → "1"'));
  t.truthy(found('B 1-2 GETDEL a → "1" | B 3-4 GETDEL a → "1"'));
  t.falsy(found('B 3-4 SET a 2 → OK | B 10-11 EXEC: GET a → "1"'));
  t.falsy(found('B 1-2 GET a → "1" | B 3-4 SET a 2 → OK | B 5-6 GET a → "1"'));
});
