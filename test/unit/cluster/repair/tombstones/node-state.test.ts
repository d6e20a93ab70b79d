import test from 'ava';
import fc from 'fast-check';
import { heartbeatSlackMs } from '../../../../../cluster/repair/tombstones/limits.js';
import {
  judge,
  type NodeState,
  readNodeState,
  servedMs,
  serveNodeState,
  type Verdict,
} from '../../../../../cluster/repair/tombstones/node-state.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { HybridClock } from '../../../../../cluster/versioning/hybrid-clock.js';

const GRACE_MS = 1_000;
/** This node went away at 10,000 and asks at 20,000. */
const SINCE_MS = 10_000;
const NOW_MS = 20_000;
const CLOCK = new HybridClock({ nowMs: () => NOW_MS, monotonicUs: () => 0 }, { floor: 0 });

const UP = { bornMs: 0, downSinceMs: 500, servesSinceMs: 600 };
const AWAY_TOO = { bornMs: 0, downSinceMs: 10_100, servesSinceMs: 19_900 };
const AWAY_STILL = { bornMs: 0, downSinceMs: 9_000, servesSinceMs: undefined };
const BACK_BEFORE = { bornMs: 0, downSinceMs: 9_000, servesSinceMs: 15_000 };
const WENT_LATER = { bornMs: 0, downSinceMs: 15_000, servesSinceMs: undefined };
const NEW = { bornMs: 11_000, downSinceMs: 11_000, servesSinceMs: 11_000 };

type Past = Omit<NodeState, 'reapedMs'>;

/** What this node finds after so long that it no longer awaits the others, or before. */
function verdict(others: readonly (NodeState | undefined)[], acceptsMajority = true): Verdict {
  return judge(others, { sinceMs: SINCE_MS, graceMs: GRACE_MS, acceptsMajority }, CLOCK);
}

function forgot(past: Past, reapedMs: number): NodeState {
  return { ...past, reapedMs };
}

test('what a node had is valid if the others have forgotten nothing since, however long they were up', (t) => {
  t.is(verdict([forgot(UP, 0), forgot(UP, SINCE_MS)], false), 'valid');
  t.is(verdict([forgot(AWAY_TOO, 9_000), forgot(AWAY_STILL, 0)], false), 'valid');
});

test('who has forgotten deletions since is the source, the one that served longest; who serves not yet is awaited', (t) => {
  const lateMs = SINCE_MS + 5_000;
  t.is(verdict([forgot(AWAY_TOO, lateMs), forgot(UP, lateMs)]), 1);
  t.is(verdict([forgot(UP, 0), forgot(AWAY_TOO, lateMs)]), 1, 'one is enough');
  t.is(verdict([forgot(WENT_LATER, lateMs), forgot(UP, 0)]), 'wait');
});

test('after a while most of the primaries are enough, with this node, and before all have to answer', (t) => {
  const sure = forgot(UP, 0);
  t.is(verdict([sure, undefined], false), 'wait');
  t.is(verdict([sure, undefined]), 'valid');
  t.is(verdict([undefined, undefined]), 'wait', 'it may be an older copy of a folder');
  t.is(verdict([sure, undefined, undefined, undefined]), 'wait');
  t.is(verdict([sure, sure, undefined, undefined]), 'valid');
  t.is(verdict([sure, undefined, undefined]), 'wait', 'half are not most');
});

test('a younger folder knows nothing: it is no source, and not one of most', (t) => {
  t.is(verdict([forgot(NEW, 0), undefined]), 'wait');
  t.is(verdict([forgot(NEW, 15_000), undefined]), 'wait');
  t.is(verdict([forgot(NEW, 15_000), forgot(NEW, 15_000)]), 'valid', 'what is here may be the last copy');
});

test('what was forgotten within moments of the last sign of life this node had still', (t) => {
  const lostMs = heartbeatSlackMs(GRACE_MS);
  t.is(verdict([forgot(UP, SINCE_MS + lostMs), forgot(UP, 0)]), 'valid');
  t.is(verdict([forgot(UP, SINCE_MS + lostMs + 1), forgot(UP, 0)]), 0);
});

test('a node has served for as long as it was up and settled since this one went away', (t) => {
  const served = (past: Past): number => servedMs(forgot(past, 0), SINCE_MS, CLOCK);
  t.is(served(UP), 10_000);
  t.is(served(AWAY_TOO), 200);
  t.is(served(AWAY_STILL), 0);
  t.is(served(BACK_BEFORE), 5_000);
  t.is(served(WENT_LATER), 5_000);
});

test('an answer is read as it was given, and a cut one says nothing', (t) => {
  const states = [forgot({ ...UP, bornMs: 7 }, 12), forgot({ ...AWAY_STILL, bornMs: 7 }, 0)];
  const answer = serveNodeState(2, (partition) => states[partition] ?? forgot(UP, 0));
  answer('a'.repeat(40) as NodeId, Buffer.alloc(0), (reply) => {
    t.deepEqual(readNodeState(reply, 0 as Partition, 2), states[0]);
    t.deepEqual(readNodeState(reply, 1 as Partition, 2), states[1]);
    t.is(readNodeState(reply.subarray(0, -1), 1 as Partition, 2), undefined);
    t.is(readNodeState(Buffer.alloc(0), 0 as Partition, 2), undefined);
  });
});

test('the bytes of an answer are those that other versions read', (t) => {
  const answer = serveNodeState(1, () => ({ bornMs: 1, downSinceMs: 2, servesSinceMs: 3, reapedMs: 4 }));
  answer('a'.repeat(40) as NodeId, Buffer.alloc(0), (reply) => {
    t.is(reply.toString('hex'), ['01', '02', '03', '04'].map((byte) => byte.padEnd(16, '0')).join(''));
  });
});

test('where all have started over, one of them finds that what it had is valid: no two wait for each other', (t) => {
  const wentMs = fc.integer({ min: 0, max: NOW_MS });
  fc.assert(
    fc.property(fc.array(wentMs, { minLength: 2, maxLength: 5 }), (all) => {
      // As a node tells of a partition that it has yet to settle. What it has forgotten was before it went away.
      const stateOf = (downSinceMs: number): NodeState => {
        return { bornMs: 0, downSinceMs, servesSinceMs: undefined, reapedMs: downSinceMs };
      };
      const verdicts = all.map((sinceMs, at) => {
        const others = all.filter((_, other) => other !== at).map(stateOf);
        return judge(others, { sinceMs, graceMs: GRACE_MS, acceptsMajority: false }, CLOCK);
      });
      t.true(verdicts.includes('valid'));
    }),
  );
});
