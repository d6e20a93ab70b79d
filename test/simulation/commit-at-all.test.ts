import test from 'ava';
import type { Failure } from '../../cluster/failure.js';
import type { ClusterNode } from '../../cluster/node.js';
import { BUSY_MS } from './busy.js';
import type { Machine } from './machine.js';
import { DB } from './row-name.js';
import { Staged } from './staged.js';

const KEYS = 8;

test('what a transaction writes on keys of several leads reaches each replica in one step', async (t) => {
  t.timeout(BUSY_MS);
  const steps = new Map<Machine, number[]>();
  const tampering = {
    node(machine: Machine, { replica }: ClusterNode) {
      const writeTogether = replica.writeTogether.bind(replica);
      replica.writeTogether = (rows, ...others) => {
        if (rows.addresses.some(({ db }) => db === DB)) steps.get(machine)?.push(rows.addresses.length);
        return writeTogether(rows, ...others);
      };
    },
  };
  const staged = await Staged.begin({ nodes: 3, keys: KEYS, sloppy: true, tampering, reconcile: 'newest' });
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
