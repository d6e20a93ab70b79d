/**
 * While a membership change spreads, nodes disagree about the primaries. With five nodes, the preference list of
 * SLOT_OF_OWN is the node under test, then peers 0 to 3. With four nodes, the node under test is last for
 * SLOT_OF_OTHERS.
 */

import test from 'ava';
import { acceptsForwarded, coordinate } from '../../../../cluster/routing/serve.js';
import { addressAt } from '../../address-at.js';
import {
  actorNamed,
  objectWith,
  partitionOfSlot,
  ScriptedNode,
  SLOT_OF_OTHERS,
  SLOT_OF_OWN,
} from '../../scripted-node.js';

const NEW = objectWith({ actor: actorNamed('a'), counter: 9, value: 'new' });

function refuseForwards(scripted: ScriptedNode): void {
  for (const peer of scripted.peers) for (const forward of peer.forwards.splice(0)) forward.fail('refused');
}

function peersSent(scripted: ScriptedNode, what: string): number[] {
  return scripted.peers.flatMap(({ order }, index) => (order.at(-1) === what ? [index] : []));
}

test('a retiring holder accepts forwarded requests, and a receiver does not', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 5, keyspace: { n: 1, r: 1, w: 1 } });
  const accepts = (): boolean => acceptsForwarded(scripted.node, addressAt(partitionOfSlot(SLOT_OF_OTHERS), 0, 'k'));
  const { id } = scripted.membership.self;
  const ring = scripted.membership.ring();
  const [first] = ring.preferenceList(partitionOfSlot(SLOT_OF_OTHERS));
  if (first === undefined) throw new Error('a list without nodes');
  t.false(accepts(), 'it holds nothing');
  scripted.membership.change({ holders: () => [first, id] });
  t.true(accepts());
  scripted.heldBy(1);
  t.false(acceptsForwarded(scripted.node, addressAt(partitionOfSlot(SLOT_OF_OWN), 0, 'k')), 'it is the receiver');
});

test('a fallback whose forwarded get is declined reads from R primaries', async (t) => {
  for (const [n, r] of [
    [1, 1],
    [3, 2],
  ] as const) {
    const scripted = await ScriptedNode.open({ nodes: 4, keyspace: { n, r, w: n } });
    const client = scripted.openClient(SLOT_OF_OTHERS);
    client.get('k');
    for (let i = 0; i < 4 && client.ended().length === 0; i++) refuseForwards(scripted);
    const primaries = peersSent(scripted, 'get');
    t.is(primaries.length, r, `N = ${n}`);
    t.deepEqual(client.ended(), []);
    for (const index of primaries) scripted.peer(index).gets[0]?.reply(NEW);
    t.deepEqual(client.last().values, ['new']);
  }
});

test('a fallback counts towards R while a primary is unreachable', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.get('k');
  scripted.peer(0).up = false;
  for (let i = 0; i < 4 && peersSent(scripted, 'get').length === 0; i++) refuseForwards(scripted);
  t.is(peersSent(scripted, 'get').length, 1);
});

test('a fallback whose forwarded put is declined needs W primaries besides itself', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.put('k', 'v');
  for (let i = 0; i < 4 && peersSent(scripted, 'put').length === 0; i++) refuseForwards(scripted);
  const primaries = peersSent(scripted, 'put');
  t.is(primaries.length, 3);
  const [a, b] = primaries.map((index) => scripted.peer(index));
  a?.puts[0]?.reply();
  t.deepEqual(client.ended(), [], 'the local replica and one primary');
  b?.puts[0]?.reply();
  t.is(client.last().failure, undefined);
});

test('a put coordinated by a retiring holder needs W primaries and leaves no hint', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4, keyspace: { sloppy: false } });
  const others = scripted.peers.map(({ id }) => id);
  scripted.membership.change({ holders: () => [...others, scripted.membership.self.id] });
  const written = { tombstone: false, expiryMs: 0, value: Buffer.from('v') };
  let ended = false;
  coordinate(
    scripted.core.routing,
    {
      kind: 'put',
      address: addressAt(partitionOfSlot(SLOT_OF_OTHERS), 0, 'k'),
      context: undefined,
      written,
      acceptedAt: 0,
    },
    ({ failure }) => {
      t.is(failure, undefined);
      ended = true;
    },
  );
  scripted.peer(0).puts[0]?.reply();
  t.false(ended, 'W primaries are needed besides the local replica');
  scripted.peer(1).puts[0]?.reply();
  t.true(ended);
  t.deepEqual(scripted.hints.kept, []);
});
