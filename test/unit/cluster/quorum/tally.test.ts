import test from 'ava';
import * as fc from 'fast-check';
import { QUORUM_FAILED, QUORUM_MET, QUORUM_PENDING, Tally } from '../../../../cluster/quorum/tally.js';

/**
 * One letter for each request. Regular replicas: `a` acknowledged, `f` failed, `?` outstanding. Transitional ones: `A`,
 * `F` and `!`.
 */
function tallyOf(responses: string, isSloppy = true): Tally {
  const tally = new Tally(isSloppy);
  tally.expect(responses.length);
  tally.awaitTransitional(responses.replaceAll(/[af?]/g, '').length);
  for (const response of responses) {
    if (response === 'a') tally.count();
    else if (response === 'A') tally.countTransitional();
    else if (response === 'f' || response === 'F') tally.discard();
  }
  return tally;
}

test('a quorum is decided as soon as it is met or can no longer be met', (t) => {
  t.is(tallyOf('a??').verdict(2), QUORUM_PENDING);
  t.is(tallyOf('aa?').verdict(2), QUORUM_MET);
  t.is(tallyOf('aff').verdict(2), QUORUM_FAILED);
  t.is(tallyOf('af?').verdict(3), QUORUM_FAILED);
});

test('while a partition moves, a write waits for one more acknowledgement per transitional replica, if it can come', (t) => {
  t.is(tallyOf('aa?!').verdict(2), QUORUM_PENDING);
  t.is(tallyOf('aa?A').verdict(2), QUORUM_MET);
  t.is(tallyOf('aaa!').verdict(2), QUORUM_MET, 'any three of the four include two of these');
  t.is(tallyOf('aafF').verdict(2), QUORUM_MET);
  t.is(tallyOf('aafF!').verdict(2), QUORUM_MET);
});

test('transitional replicas count towards W only in a sloppy quorum', (t) => {
  t.is(tallyOf('affA').verdict(2), QUORUM_MET);
  t.is(tallyOf('affA', false).verdict(2), QUORUM_FAILED);
  t.is(tallyOf('af?A', false).verdict(2), QUORUM_PENDING);
  t.is(tallyOf('aafA', false).verdict(2), QUORUM_MET);
});

const responsesOf = (letters: string, minLength: number): fc.Arbitrary<string> =>
  fc.string({ unit: fc.constantFrom(...letters), minLength, maxLength: 5 });

test('without failures, an acknowledged write is on W of any N of the old and new replicas', async (t) => {
  await fc.assert(
    fc.property(responsesOf('a?', 1), responsesOf('A!', 0), (regular, transitional) => {
      const n = regular.length;
      const w = Math.floor(n / 2) + 1;
      const tally = tallyOf(regular + transitional);
      t.is(tally.verdict(w) === QUORUM_MET, n - tally.outstanding >= w);
    }),
  );
});

test('a verdict is final, and is reached once no response is outstanding', async (t) => {
  const quorums = fc.integer({ min: 1, max: 5 });
  await fc.assert(
    fc.property(responsesOf('afAF', 1), quorums, fc.boolean(), (responses, quorum, isSloppy) => {
      const last = tallyOf(responses, isSloppy).verdict(quorum);
      t.not(last, QUORUM_PENDING);
      for (let arrived = 0; arrived < responses.length; arrived++) {
        const outstanding = responses.slice(arrived).replaceAll(/[af]/g, '?').replaceAll(/[AF]/g, '!');
        const early = tallyOf(responses.slice(0, arrived) + outstanding, isSloppy).verdict(quorum);
        t.true(early === QUORUM_PENDING || early === last, `after ${arrived} of ${responses}`);
      }
    }),
  );
});
