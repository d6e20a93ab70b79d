import test from 'ava';
import { keyspaceText } from '../../../../../cluster/placement/keyspaces/keyspace-text.js';
import { type KeyspaceRow, Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { QuorumChanges } from '../../../../../cluster/placement/keyspaces/quorum-changes.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';

const ROW: KeyspaceRow = { prefix: '', n: 3, r: 2, w: 2, sloppy: false, reconcile: 'newest', durability: 'log' };
const SINGLE = keyspaceText([ROW, { ...ROW, prefix: 'a:', n: 1, r: 1, w: 1 }]);
const PEER = 'bb'.repeat(20) as NodeId;

test('only writes that may be on too few primaries need a fill', (t) => {
  const needsFill = (earlier: Partial<KeyspaceRow>): boolean =>
    new QuorumChanges(new Keyspaces([ROW]), [keyspaceText([{ ...ROW, ...earlier }])]).isActive;
  t.true([{ n: 2 }, { n: 5 }, { w: 1 }, { sloppy: true }].every(needsFill));
  t.false([{ r: 1 }, { w: 3 }, { durability: 'fsync' } as const, { w: 1, strict: true }].some(needsFill));
});

test('a change affects only the keys whose settings differ', (t) => {
  const changes = new QuorumChanges(new Keyspaces([ROW]), [SINGLE]);
  const counts = ['', 'a', 'a:1', 'b'].map((prefix) => changes.under(prefix).length);
  t.deepEqual(counts, [1, 1, 1, 0]);
});

test('the keyspaces of a peer stay on record until the fill', (t) => {
  const saved: (readonly string[])[] = [];
  const changes = new QuorumChanges(new Keyspaces([ROW]), [], (texts) => saved.push(texts));
  changes.noteReport(PEER, { current: SINGLE, unfilled: [] });
  t.true(changes.hasOtherWriters);
  changes.noteReport(PEER, { current: changes.text, unfilled: [] });
  t.like(changes, { hasOtherWriters: false, isActive: true });
  changes.markFilled();
  t.deepEqual(saved, [[changes.text, SINGLE], [changes.text]]);
  t.false(changes.isActive);
});

test('a change lasts while a reachable peer reports that it needs a fill', (t) => {
  const changes = new QuorumChanges(new Keyspaces([ROW]));
  changes.noteReport(PEER, { current: changes.text, unfilled: [SINGLE] });
  t.deepEqual([changes.isActive, changes.unfilled], [true, []]);
  changes.retain(() => false);
  t.false(changes.isActive);
});
