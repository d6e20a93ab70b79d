import test from 'ava';
import { checkHistory } from './history-checker.js';
import type { Operation } from './operation.js';

/**
 * A line has the connection, the start and end, the request and its replies. `EXEC a:` is a transaction that watches
 * `a`.
 */
function operationOf(line: string, sequence: number): Operation {
  const [, connection, sent, ended, watched, text, replies] =
    /^(\w) (\d+)-(\d+) (?:EXEC ?(\w?): )?(.*) → (.*)$/.exec(line) ?? [];
  return {
    connection,
    sequence,
    sentUs: Number(sent),
    endedUs: Number(ended),
    form: watched !== undefined ? 'transaction' : text.startsWith('WATCH') ? 'watch' : 'command',
    commands: text.split('; ').map((command) => command.split(' ')),
    replies: replies === 'aborted' ? null : JSON.parse(`[${replies.replaceAll('OK', '"OK"')}]`),
    watched: watched ? [watched] : undefined,
  };
}

function violationIn(history: string, isFullOrder = false): string | undefined {
  return checkHistory({}, history.split(' | ').map(operationOf), isFullOrder).violation;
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
    t.regex(`${violationIn(history, true)}`, /^not in full order/, history);
  }
});

test('the history checker leaves out operations that do not contribute to a violation', (t) => {
  const violation = violationIn('A 0-1 INCR a → 1 | B 0-1 SADD b x → 1 | B 2-3 TTL a → -1 | A 4-5 GET a → null');
  t.deepEqual(violation?.match(/#\d \w+/g), ['#0 INCR', '#3 GET']);
});
