/** Histories of commit records that carry patches. */
import assert from 'node:assert/strict';
import type { Machine } from '../world/machine.js';
import { history } from './commit-history.js';
import { COMMIT_MS, type CommitStage, SMALL } from './commit-stage.js';

const LONG = 'x'.repeat(3_000);
const rebuiltAt = ({ node }: Machine) => node?.paths['row rebuilt from a patch'];

async function lengthen(s: CommitStage): Promise<void> {
  await s.run(s.leader, 'LSET', SMALL, '0', LONG);
  await s.scenario.advance(20 * COMMIT_MS);
}

history('the only witness of a patch completes the record when its sender dies', {}, async (s) => {
  await lengthen(s);
  const pending = await s.acceptedOnlyBy(s.second, s.third, 'RPUSH', SMALL, 'c');
  assert.equal(rebuiltAt(s.second), 1);
  s.leader.crash('power');
  assert.match(await s.reply(pending), /3$/);
  await s.endsWith({ [SMALL]: `${LONG} b c` });
});

history('a replica that lacks the base gets the whole row, and later patches again', {}, async (s) => {
  await lengthen(s);
  const { queries } = s.third.node ?? assert.fail();
  const { dispatch } = queries;
  const release = s.hold(s.third);
  for (const value of 'cdef') {
    await s.run(s.leader, 'LSET', SMALL, '1', value);
    await s.scenario.advance(5 * COMMIT_MS);
    assert.equal(s.hasSame(s.leader, s.third, SMALL), value !== 'c');
    Object.assign(queries, { dispatch });
  }
  assert.deepEqual([s.leader.node?.paths['record resent without patches'], rebuiltAt(s.third)], [1, 1]);
  release();
  await s.endsWith({ [SMALL]: `${LONG} f` });
});
