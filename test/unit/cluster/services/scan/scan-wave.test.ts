import test from 'ava';
import { HEDGE_MS } from '../../../../../cluster/services/scan/limits.js';
import { quorumClasses } from '../../../../../cluster/services/scan/scan-quorum.js';
import { runWave, type WaveOutcome } from '../../../../../cluster/services/scan/scan-wave.js';
import { actorNamed, objectWith } from '../../../scripted-node.js';
import { FIRST_PARTITION, pageOf, replyPages, ScriptedScan } from './scripted-scan.js';

const OBJECT = objectWith({ actor: actorNamed('a'), counter: 1, value: 'x' });
const ONE_REPLICA = { prefix: 'one:', n: 1, r: 1, w: 1, sloppy: true, reconcile: 'newest', durability: 'log' } as const;

/** Starts a scan of the first partition. `outcome` is set when it completes. */
async function startWave(scan: ScriptedScan, waitMs = HEDGE_MS): Promise<{ outcome?: WaveOutcome }> {
  const ended: { outcome?: WaveOutcome } = {};
  const query = { db: 0, rows: 10, positions: [{ partition: FIRST_PARTITION, after: 0 }] };
  void runWave(scan.node, scan.responder, quorumClasses(scan.node.keyspaces), query).then((outcome) => {
    ended.outcome = outcome;
  });
  await scan.scripted.advance(waitMs);
  return ended;
}

function keysOf({ outcome }: { outcome?: WaveOutcome }): unknown {
  const [first] = outcome ?? [];
  return first === undefined || 'code' in first ? first : first.keys.map(({ key }) => key).sort();
}

test('a scan wave queries only R primaries, and another as soon as one fails', async (t) => {
  const scan = await ScriptedScan.open();
  const queryCounts = (): number[] => scan.scripted.peers.map(({ queries }) => queries.length);
  const first = await startWave(scan, 1);
  replyPages(scan.scripted.peer(0), pageOf('a'));
  await scan.scripted.advance(2 * HEDGE_MS);
  t.deepEqual([keysOf(first), queryCounts()], [['a'], [1, 0]]);

  const second = await startWave(scan, 1);
  scan.scripted.peer(0).queries[1].fail('timeout');
  await scan.scripted.advance(1);
  replyPages(scan.scripted.peer(1), pageOf('b'));
  await scan.scripted.advance(1);
  t.deepEqual([keysOf(second), queryCounts()], [['b'], [2, 1]]);
});

test('a late scan wave queries all primaries and completes with R responses', async (t) => {
  const scan = await ScriptedScan.open();
  scan.scripted.hold('mine', OBJECT);
  const ended = await startWave(scan);
  t.deepEqual(
    scan.scripted.peers.map(({ queries }) => queries.length),
    [1, 1],
  );
  t.is(keysOf(ended), undefined);
  replyPages(scan.scripted.peer(1), pageOf('theirs'));
  await scan.scripted.advance(1);
  t.deepEqual(keysOf(ended), ['mine', 'theirs']);
  replyPages(scan.scripted.peer(0), pageOf('late'));
  await scan.scripted.advance(1);
  t.deepEqual(keysOf(ended), ['mine', 'theirs']);
});

test('a scan wave with too few responses fails with ReadQuorumNotMet', async (t) => {
  const scan = await ScriptedScan.open();
  const ended = await startWave(scan);
  scan.scripted.peer(0).queries[0]?.fail('timeout');
  await scan.scripted.advance(1);
  t.is(keysOf(ended), undefined);
  replyPages(scan.scripted.peer(1), undefined);
  await scan.scripted.advance(1);
  t.deepEqual(keysOf(ended), { code: 'ReadQuorumNotMet', answered: 1, needed: 2 });
});

test('a scan wave waits for the highest R of all keyspaces', async (t) => {
  const scan = await ScriptedScan.open({ keyspace: { r: 1 } }, [{ ...ONE_REPLICA, prefix: 'all:', n: 3, r: 3 }]);
  const ended = await startWave(scan);
  t.is(keysOf(ended), undefined);
  replyPages(scan.scripted.peer(0), pageOf('a'));
  await scan.scripted.advance(1);
  t.is(keysOf(ended), undefined);
  replyPages(scan.scripted.peer(1), pageOf('b'));
  await scan.scripted.advance(1);
  t.deepEqual(keysOf(ended), ['a', 'b']);
});

test('for a keyspace with N = 1, a scan trusts only the single primary', async (t) => {
  const scan = await ScriptedScan.open({}, [ONE_REPLICA]);
  scan.scripted.hold('one:mine', OBJECT);
  scan.scripted.hold('both', OBJECT);
  const ended = await startWave(scan);
  replyPages(scan.scripted.peer(0), pageOf('both one:left-over'));
  await scan.scripted.advance(1);
  const [page] = ended.outcome ?? [];
  t.deepEqual(
    page !== undefined &&
      'keys' in page &&
      page.keys
        .filter(({ isCertain }) => isCertain)
        .map(({ key }) => key)
        .sort(),
    ['both', 'one:mine'],
  );
});

test('a scan uses fallbacks for unreachable primaries only with sloppy quorum', async (t) => {
  for (const sloppy of [true, false]) {
    const scan = await ScriptedScan.open({ nodes: 4, keyspace: { sloppy } });
    scan.scripted.peer(0).up = false;
    scan.scripted.peer(1).up = false;
    const ended = await startWave(scan);
    if (sloppy) {
      replyPages(scan.scripted.peer(2), pageOf('-gone taken'));
      await scan.scripted.advance(1);
      t.deepEqual(keysOf(ended), ['taken']);
    } else {
      t.deepEqual(keysOf(ended), { code: 'ReadQuorumNotMet', answered: 1, needed: 2 });
      t.is(scan.scripted.peer(2).queries.length, 0);
    }
  }
});

test('a scan waits for a node whose page is not ready only if the quorum needs it', async (t) => {
  const scan = await ScriptedScan.open();
  const ended = await startWave(scan);
  replyPages(scan.scripted.peer(0), pageOf('', 0));
  await scan.scripted.advance(1);
  t.is(keysOf(ended), undefined);
  replyPages(scan.scripted.peer(1), pageOf('k'));
  await scan.scripted.advance(1);
  t.deepEqual(keysOf(ended), ['k']);

  const second = await startWave(scan);
  replyPages(scan.scripted.peer(0), pageOf('', 0));
  scan.scripted.peer(1).queries.at(-1)?.fail('timeout');
  await scan.scripted.advance(1);
  t.deepEqual(second.outcome, [{ keys: [], examined: 0, upTo: 0 }]);
});

test('a scan skips a replica that does not serve the partition', async (t) => {
  const scan = await ScriptedScan.open();
  scan.scripted.hold('mine', OBJECT);
  scan.node.replica.setServes(FIRST_PARTITION, false);
  const ended = await startWave(scan);
  replyPages(scan.scripted.peer(0), pageOf('a'));
  replyPages(scan.scripted.peer(1), pageOf('b'));
  await scan.scripted.advance(1);
  t.deepEqual(keysOf(ended), ['a', 'b']);
});
