import test from 'ava';
import { ReplicaSync } from '../../../../cluster/collections/replica-sync.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { encodeObject } from '../../../../cluster/versioning/codec.js';
import { addressAt } from '../../address-at.js';
import { ScriptedNode } from '../../scripted-node.js';

const ACTOR = '0a'.repeat(8) as ActorId;
const DIFFERS = Buffer.of(0);
const SAME = Buffer.of(1);

test('a replica that fails to return an element does not count towards the read quorum', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 3, keyspace: { n: 3, r: 2, w: 2 } });
  const { world, node, peers } = scripted;
  const owner = addressAt(0, 0, 'key');
  const row = owner.element('member');
  const [first, second] = peers;
  if (first === undefined || second === undefined) return t.fail();
  const step = (): Promise<unknown> => world.timers.advance(1);
  const dot = { actor: ACTOR, counter: node.hybridClock.next() };
  const sibling = { dot, tombstone: false, expiryMs: 0, value: Buffer.from('v') };
  const object = encodeObject({ clock: new Map([[ACTOR, dot.counter]]), siblings: [sibling] });

  const failed = new ReplicaSync(node).syncRows(owner, [row]);
  for (const peer of [first, second]) {
    await step();
    peer.queries.at(-1)?.reply(DIFFERS);
    await step();
    peer.gets.at(-1)?.fail('unreachable');
  }
  await step();
  t.false(await failed);

  const read = new ReplicaSync(node).syncRows(owner, [row]);
  await step();
  first.queries.at(-1)?.reply(DIFFERS);
  await step();
  first.gets.at(-1)?.reply(object);
  await step();
  t.true(await read);
  t.not(node.replica.peek(row), null);
  t.is(first.puts.length, 0, 'the replica already has this version');

  const same = new ReplicaSync(node).syncRows(owner, [row]);
  await step();
  first.queries.at(-1)?.fail('timeout');
  await step();
  second.queries.at(-1)?.reply(SAME);
  await step();
  t.true(await same);
});
