import test from 'ava';
import { ClusterKeys, deriveKeys } from '../../../../cluster/replicated-config/cluster-keys.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import { MemoryStore } from '../../../../cluster/storage/disk/memory-store.js';
import type { Peer, QueryHandler } from '../../../../cluster/wire/peer.js';
import { ManualTimers, RecordingLog } from '../storage/disk/manual-world.js';

test('the keys of a downgraded node win after every rotation', (t) => {
  const timers = new ManualTimers();
  const deps = {
    world: { timers, log: new RecordingLog() },
    store: new MemoryStore(timers),
    peers: new Map<NodeId, Peer>(),
  };
  const downgraded: Peer = {
    id: '0a'.repeat(20),
    query: (handler: QueryHandler) => handler.forwardReplied(downgraded, Buffer.alloc(0)),
  } as unknown as Peer;
  let secret = 'one';
  const keys = new ClusterKeys(
    deps,
    deriveKeys(secret, 5),
    () => secret,
    () => undefined,
  );
  for (secret of ['two', 'one', 'two']) {
    keys.syncWith(downgraded);
    t.deepEqual(keys.current.scan, deriveKeys(secret, 0).scan);
  }
});
