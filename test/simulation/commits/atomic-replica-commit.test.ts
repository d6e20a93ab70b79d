import test from 'ava';
import type { Failure } from '../../../cluster/failure.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { RowGroup } from '../../../cluster/versioning/row-group.js';
import { ScriptedCluster } from '../fixtures/scripted-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';
import { DB } from '../world/row-name.js';

const KEYS = 8;

test('each replica applies the writes of a transaction in one step, even if the keys have different leaders', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const steps = new Map<Machine, number[]>();
  const tampering = {
    node(machine: Machine, { replica }: ClusterNode) {
      for (const method of ['writeTogether', 'mergeInMemory'] as const) {
        const write = replica[method].bind(replica);
        const spy = (rows: RowGroup, ...others: unknown[]) => {
          if (rows.addresses.some(({ db }) => db === DB)) steps.get(machine)?.push(rows.addresses.length);
          return Reflect.apply(write, replica, [rows, ...others]);
        };
        Object.assign(replica, { [method]: spy });
      }
    },
  };
  const staged = await ScriptedCluster.begin({ nodes: 3, keys: KEYS, sloppy: true, tampering, reconcile: 'newest' });
  const { machines } = staged.cluster;
  for (const machine of machines) steps.set(machine, []);
  const session = machines[0]?.node?.openSession();
  if (session === undefined) throw new Error('no node runs');
  const written = { tombstone: false, expiryMs: 0, value: Buffer.from('v') };
  const rows = staged.keys.map((key) => ({
    address: session.addressOf(DB, Buffer.from(key)),
    context: undefined,
    written,
  }));
  let ended: Failure | 'done' | undefined;
  session.transact(
    rows.map(({ address }) => ({ address, reads: false })),
    (within, end) => within.putMany(rows, end),
    (failure) => {
      ended = failure ?? 'done';
    },
  );
  await staged.until('the transaction', () => ended !== undefined);
  t.is(ended, 'done');
  t.deepEqual([...steps.values()], [[KEYS], [KEYS], [KEYS]]);
});
