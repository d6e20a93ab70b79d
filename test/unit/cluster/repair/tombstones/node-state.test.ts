import test from 'ava';
import * as fc from 'fast-check';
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
/** The local node went down at 10,000 ms and queries its peers at 20,000 ms. */
const SINCE_MS = 10_000;
const NOW_MS = 20_000;
const CLOCK = new HybridClock({ nowMs: () => NOW_MS, monotonicUs: () => 0 }, { floor: 0 });

const UP = { bornMs: 0, downSinceMs: 500, servesSinceMs: 600 };
const ALSO_DOWN = { bornMs: 0, downSinceMs: 10_100, servesSinceMs: 19_900 };
const STILL_DOWN = { bornMs: 0, downSinceMs: 9_000, servesSinceMs: undefined };
const BACK_BEFORE = { bornMs: 0, downSinceMs: 9_000, servesSinceMs: 15_000 };
const DOWN_LATER = { bornMs: 0, downSinceMs: 15_000, servesSinceMs: undefined };
const NEW = { bornMs: 11_000, downSinceMs: 11_000, servesSinceMs: 11_000 };

type Uptime = Omit<NodeState, 'reapedMs'>;

/** Returns the local node's verdict. `acceptsMajority` means that it has stopped waiting for all peers to respond. */
function verdict(others: readonly (NodeState | undefined)[], acceptsMajority = true): Verdict {
  return judge(others, { sinceMs: SINCE_MS, graceMs: GRACE_MS, acceptsMajority }, CLOCK);
}

function reapedAt(past: Uptime, reapedMs: number): NodeState {
  return { ...past, reapedMs };
}

test('local data is valid if no peer has reaped since the node went down', (t) => {
  t.is(verdict([reapedAt(UP, 0), reapedAt(UP, SINCE_MS)], false), 'valid');
  t.is(verdict([reapedAt(ALSO_DOWN, 9_000), reapedAt(STILL_DOWN, 0)], false), 'valid');
});

test('the source is the longest-serving peer that has reaped, and is awaited if it does not serve yet', (t) => {
  const lateMs = SINCE_MS + 5_000;
  t.is(verdict([reapedAt(ALSO_DOWN, lateMs), reapedAt(UP, lateMs)]), 1);
  t.is(verdict([reapedAt(UP, 0), reapedAt(ALSO_DOWN, lateMs)]), 1, 'one is enough');
  t.is(verdict([reapedAt(DOWN_LATER, lateMs), reapedAt(UP, 0)]), 'wait');
});

test('validation needs all primaries at first, and a majority after a timeout', (t) => {
  const sure = reapedAt(UP, 0);
  t.is(verdict([sure, undefined], false), 'wait');
  t.is(verdict([sure, undefined]), 'valid');
  t.is(verdict([undefined, undefined]), 'wait', 'the data directory may be an old backup');
  t.is(verdict([sure, undefined, undefined, undefined]), 'wait');
  t.is(verdict([sure, sure, undefined, undefined]), 'valid');
  t.is(verdict([sure, undefined, undefined]), 'wait', 'half is not a majority');
});

test('a peer with a newer data directory is no source and does not count towards the majority', (t) => {
  t.is(verdict([reapedAt(NEW, 0), undefined]), 'wait');
  t.is(verdict([reapedAt(NEW, 15_000), undefined]), 'wait');
  t.is(verdict([reapedAt(NEW, 15_000), reapedAt(NEW, 15_000)]), 'valid', 'the local data may be the last copy');
});

test('reaping just after the last heartbeat does not invalidate local data', (t) => {
  const lostMs = heartbeatSlackMs(GRACE_MS);
  t.is(verdict([reapedAt(UP, SINCE_MS + lostMs), reapedAt(UP, 0)]), 'valid');
  t.is(verdict([reapedAt(UP, SINCE_MS + lostMs + 1), reapedAt(UP, 0)]), 0);
});

test('servedMs counts the time a peer has served since the local node went down', (t) => {
  const served = (past: Uptime): number => servedMs(reapedAt(past, 0), SINCE_MS, CLOCK);
  t.is(served(UP), 10_000);
  t.is(served(ALSO_DOWN), 200);
  t.is(served(STILL_DOWN), 0);
  t.is(served(BACK_BEFORE), 5_000);
  t.is(served(DOWN_LATER), 5_000);
});

test('a node state survives encoding and decoding, and a truncated one is rejected', (t) => {
  const states = [reapedAt({ ...UP, bornMs: 7 }, 12), reapedAt({ ...STILL_DOWN, bornMs: 7 }, 0)];
  const answer = serveNodeState(2, (partition) => states[partition] ?? reapedAt(UP, 0));
  answer('a'.repeat(40) as NodeId, Buffer.alloc(0), (reply) => {
    t.deepEqual(readNodeState(reply, 0 as Partition, 2), states[0]);
    t.deepEqual(readNodeState(reply, 1 as Partition, 2), states[1]);
    t.is(readNodeState(reply.subarray(0, -1), 1 as Partition, 2), undefined);
    t.is(readNodeState(Buffer.alloc(0), 0 as Partition, 2), undefined);
  });
});

test('the node state encoding is stable across versions', (t) => {
  const answer = serveNodeState(1, () => ({ bornMs: 1, downSinceMs: 2, servesSinceMs: 3, reapedMs: 4 }));
  answer('a'.repeat(40) as NodeId, Buffer.alloc(0), (reply) => {
    t.is(reply.toString('hex'), ['01', '02', '03', '04'].map((byte) => byte.padEnd(16, '0')).join(''));
  });
});

test('if all nodes need validation, at least one finds its data valid, so they cannot deadlock', async (t) => {
  const wentMs = fc.integer({ min: 0, max: NOW_MS });
  await fc.assert(
    fc.property(fc.array(wentMs, { minLength: 2, maxLength: 5 }), (all) => {
      // The state that a node reports for an unvalidated partition. It last reaped before it went down.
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
