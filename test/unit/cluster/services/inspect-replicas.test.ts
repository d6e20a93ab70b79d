import test from 'ava';
import { inspectReplicas, type ReplicaState, unionOf } from '../../../../cluster/services/inspect-replicas.js';
import { addressAt } from '../../address-at.js';
import { partitionOfSlot, ScriptedNode, SLOT_OF_OWN } from '../../scripted-node.js';
import { foreignObject } from '../storage/replica/opened-replica.js';

const A = `${'0a'.repeat(6)}0000`;
const B = `${'0b'.repeat(6)}0000`;

function textOf({ role, held }: ReplicaState): string {
  if (held === undefined || typeof held === 'string') return `${role} ${held ?? 'nothing'}`;
  return `${role} ${held.siblings.map(({ value }) => value.toString()).join()}`;
}

test('inspectReplicas reports the state of every node in the preference list, including unreachable ones', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  scripted.hold('key', foreignObject(A, 5, 'mine'));
  const [first, second, third] = scripted.peers;
  if (first !== undefined) first.up = false;
  const pending = inspectReplicas(scripted.node, addressAt(partitionOfSlot(SLOT_OF_OWN), 0, 'key'));
  second?.gets[0]?.reply(foreignObject(B, 6, 'theirs'));
  third?.gets[0]?.reply(undefined);
  const replicas = await pending;
  t.deepEqual(replicas.map(textOf).toSorted(), [
    'fallback nothing',
    'primary mine',
    'primary theirs',
    'primary unreachable',
  ]);
  t.deepEqual(
    unionOf(replicas)?.siblings.map(({ value }) => value.toString()),
    ['theirs', 'mine'],
  );
  t.is(second?.puts.length, 0, 'inspection triggers no read repair');
});

test('inspectReplicas loads an uncached key, and a missing key has no union', async (t) => {
  const before = await ScriptedNode.open({ nodes: 1 });
  before.hold('key', foreignObject(A, 5, 'stored'));
  const disk = await before.opened.stop();
  const scripted = await ScriptedNode.open({ nodes: 1, cold: true, disk });
  const read = inspectReplicas(scripted.node, addressAt(partitionOfSlot(SLOT_OF_OWN), 0, 'key'));
  await scripted.advance(100);
  t.deepEqual((await read).map(textOf), ['primary stored']);
  const absent = inspectReplicas(scripted.node, addressAt(partitionOfSlot(SLOT_OF_OWN), 0, 'absent'));
  await scripted.advance(100);
  t.is(unionOf(await absent), undefined);
});

test('inspectReplicas reports a replica that does not serve the partition as refused', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 1 });
  scripted.hold('key', foreignObject(A, 5, 'old'));
  scripted.node.replica.setServes(partitionOfSlot(SLOT_OF_OWN), false);
  t.deepEqual((await inspectReplicas(scripted.node, addressAt(partitionOfSlot(SLOT_OF_OWN), 0, 'key'))).map(textOf), [
    'primary refused',
  ]);
});
