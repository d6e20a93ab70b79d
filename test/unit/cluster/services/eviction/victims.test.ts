import test from 'ava';
import { addressAt } from '../../../address-at.js';
import { ScriptedNode } from '../../../scripted-node.js';

const MEMORY_BYTES = 200_000;

test('a spilled key is the victim only if it is at least as idle as the sampled key', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 1, keyspace: { n: 1, r: 1, w: 1 }, memoryBytesMax: MEMORY_BYTES });
  const { replica } = scripted.node;
  const { victims } = replica.space;
  const client = scripted.openClient();
  const sampled = addressAt(0, 0, 'sampled');
  victims.trackSpilled('allkeys-lru');
  for (const key of ['sampled', 'spilled']) {
    client.put(key, 'v');
    if (key === 'sampled') replica.peek(sampled);
    await scripted.advance(120_000);
    replica.updateTime();
  }
  replica.setMemoryLimit(replica.space.bytes - 1);
  t.false(replica.space.isCached(addressAt(0, 0, 'spilled')));
  t.is(victims.takeSpilled('allkeys-lru', sampled), undefined);
  replica.peek(sampled);
  t.is(victims.takeSpilled('allkeys-lru', sampled)?.address.key, 'spilled');
  t.is(victims.takeSpilled('allkeys-lru', sampled), undefined);
});
