import test from 'ava';
import { type Claim, COMMON_LINEAGE, givesWay, Lineages, newLineage } from '../../../../cluster/membership/lineage.js';
import { DiallingHandshake, type HandshakeStep, ListeningHandshake } from '../../../../cluster/wire/handshake.js';
import { HELLO } from '../../../../cluster/wire/messages.js';
import { DIALLER, DIALLER_NONCE, LISTENER, LISTENER_NONCE } from '../wire/parties.js';

const OLD = newLineage(999, 'ffffffffffff');
const NEW = newLineage(1_800_000_000_000, '000000000001');
const MEMBER: Claim = { lineage: OLD, founders: Buffer.alloc(20, 1), hasState: false, isAlone: false, isEmpty: false };
const WIPED: Claim = { ...MEMBER, lineage: NEW, isAlone: true, isEmpty: true };

function nodeWith(claim: Claim, knowsPeer = false): { claim: Claim; readonly lineages: Lineages } {
  const node = { claim, lineages: new Lineages() };
  node.lineages.attach({
    claim: () => node.claim,
    knows: () => knowsPeer,
    take: (lineage) => {
      node.claim = { ...node.claim, lineage };
    },
  });
  return node;
}

/** Returns the last step. `meanwhile` runs after both sides have made their claims. */
function shake(dialling: Lineages | undefined, listening: Lineages, meanwhile?: () => void): HandshakeStep {
  const extension = Buffer.from('time');
  const dialler = new DiallingHandshake({ ...DIALLER, extension, lineages: dialling }, DIALLER_NONCE, undefined);
  const listener = new ListeningHandshake({ ...LISTENER, extension, lineages: listening }, LISTENER_NONCE);
  meanwhile?.();
  let step = listener.receive(HELLO, dialler.hello());
  for (const side of [dialler, listener, dialler])
    if (step.step !== 'refuse' && step.body !== undefined) step = side.receive(step.kind, step.body);
  return step;
}

function claimsOf(lineage: string): Claim[] {
  return Array.from({ length: 16 }, (_, bits) => ({
    lineage,
    founders: Buffer.alloc(20, bits >> 3),
    hasState: (bits & 1) !== 0,
    isAlone: (bits & 2) !== 0,
    isEmpty: (bits & 4) !== 0,
  }));
}

test('two nodes never both give way, and a node with state never does', (t) => {
  for (const older of claimsOf(OLD))
    for (const newer of claimsOf(NEW)) {
      const yielding = [givesWay(older, newer) && older, givesWay(newer, older) && newer].filter((each) => !!each);
      t.true(yielding.length <= 1 && yielding.every(({ hasState }) => !hasState));
    }
});

test('a node with keys gives way to state only as the lone founder of that cluster, whatever the clocks say', (t) => {
  for (const [ours, theirs] of [
    [OLD, NEW],
    [NEW, OLD],
  ])
    for (const own of claimsOf(ours).filter(({ isEmpty, hasState }) => !isEmpty && !hasState))
      for (const other of claimsOf(theirs).filter(({ hasState }) => hasState))
        t.is(givesWay(own, other), own.isAlone && !other.isAlone && own.founders.equals(other.founders));
});

test('a cluster does not give way to a wiped founder whose clock is behind', (t) => {
  t.false(givesWay({ ...MEMBER, lineage: NEW }, { ...WIPED, lineage: OLD, hasState: true }));
});

test('a member with keys does not follow an empty one that has given way to a flushed cluster', (t) => {
  const empty = nodeWith({ ...MEMBER, lineage: NEW, isEmpty: true });
  const full = nodeWith({ ...MEMBER, lineage: NEW });
  t.is(shake(empty.lineages, nodeWith({ ...MEMBER, hasState: true }).lineages).step, 'ready');
  t.deepEqual([shake(empty.lineages, full.lineages).step, full.claim.lineage], ['refuse', NEW]);
});

test('a wiped founder takes the lineage of its cluster, at either end of the link', (t) => {
  for (const dials of [true, false]) {
    const [member, wiped] = [nodeWith(MEMBER), nodeWith(WIPED)];
    const step = dials ? shake(wiped.lineages, member.lineages) : shake(member.lineages, wiped.lineages);
    t.like(step, { step: 'ready', extension: Buffer.from('time') });
    t.deepEqual([member.claim.lineage, wiped.claim.lineage], [OLD, OLD]);
  }
});

test('a node that is flushed during the handshake does not give way', (t) => {
  const wiped = nodeWith(WIPED);
  const step = shake(nodeWith(MEMBER).lineages, wiped.lineages, () => {
    wiped.claim = { ...WIPED, hasState: true };
  });
  t.deepEqual([step.step, wiped.claim.lineage], ['refuse', NEW]);
});

test('an earlier release has the common lineage, and a starting node suits any', (t) => {
  const flushed = { ...WIPED, hasState: true };
  t.is(shake(undefined, nodeWith({ ...flushed, lineage: COMMON_LINEAGE }).lineages).step, 'ready');
  t.like(shake(undefined, nodeWith(flushed).lineages), { step: 'refuse', reason: 'cluster' });
  t.is(shake(new Lineages(), nodeWith(flushed).lineages).step, 'ready');
});

test('a node with keys but no state takes the common lineage from an unknown node of an earlier release', (t) => {
  const node = nodeWith({ ...WIPED, isEmpty: false });
  t.deepEqual([shake(undefined, node.lineages).step, node.claim.lineage], ['ready', COMMON_LINEAGE]);
});

test('a cluster keeps its lineage and its link to a member that is downgraded', (t) => {
  for (const hasState of [false, true]) {
    const node = nodeWith({ ...MEMBER, hasState }, true);
    t.deepEqual([shake(undefined, node.lineages).step, node.claim.lineage], ['ready', OLD]);
  }
});
