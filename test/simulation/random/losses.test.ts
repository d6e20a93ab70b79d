import test from 'ava';
import { decodeObject } from '../../../cluster/versioning/codec.js';
import { objectLength } from '../../../cluster/versioning/encoded.js';
import { ScriptedCluster } from '../fixtures/scripted-cluster.js';
import { viewOf } from '../world/disk-view.js';
import type { Machine, Tampering } from '../world/machine.js';
import { History } from './history.js';
import { dotName, Ledger } from './ledger.js';
import { Losses } from './losses.js';

test('the simulator does not destroy a disk if the only other copy of a write was handed off and is about to be dropped', async (t) => {
  const quorum = { n: 1, r: 1, w: 1 };
  // Prevents the drop, as if the record were still being written to the store.
  let isBusy = true;
  const tampering: Tampering = {
    node(_machine, { replica }) {
      const drop = replica.drop.bind(replica);
      replica.drop = (...row) => !isBusy && drop(...row);
    },
  };
  const staged = await ScriptedCluster.begin({ nodes: 3, keys: 1, sloppy: true, tampering, quorum });
  const { cluster, row } = staged;
  const [key] = staged.keys;
  if (key === undefined) return t.fail();
  const [primary] = cluster.primariesOf(key, row.n);
  const others = cluster.machines.filter((each) => each !== primary);
  if (primary === undefined) return t.fail();
  const holds = ({ disk }: Machine): boolean => viewOf(disk, 'synced').has(key);

  await staged.cut(others, [primary]);
  await staged.put(others[0] ?? primary, key);
  const fallback = others.find(holds);
  const record = fallback && viewOf(fallback.disk).get(key);
  if (fallback === undefined || record === undefined) return t.fail();
  const { siblings } = decodeObject(Buffer.from(record.subarray(0, objectLength(record))));

  const history = new History(() => 0);
  const { host, incarnation } = fallback;
  const request = history.begin({ id: 1, client: 1, session: 1, host, incarnation, key, kind: 'put' });
  request.dot = siblings.map(({ dot }) => dotName(dot))[0];
  history.end(request, 'acknowledged');
  const mayLose = (machine: Machine): boolean =>
    new Losses({
      scheduler: { nowUs: 0 },
      cluster,
      history,
      ledger: new Ledger((text) => t.fail(text)),
      keys: staged.keys,
      rows: [row],
      rowOf: () => row,
      hasShortGrace: false,
    }).mayLose(machine, 'disk');

  t.true(mayLose(primary), 'the fallback keeps the write until the primary has it');
  t.false(mayLose(fallback));

  await staged.heal();
  await staged.until('the write to be handed off', () => fallback.node?.counters.hints_delivered === 1);
  t.true(holds(primary));
  t.true(holds(fallback));
  t.false(mayLose(primary), 'the fallback is about to drop the write');
  t.true(mayLose(fallback));

  // Confirm that losing the disk now does lose the write, which W = 1 permits.
  primary.crash('power');
  primary.replaceDisk(undefined);
  isBusy = false;
  await staged.until('the fallback to drop its copy', () => cluster.recordInMemory(fallback, key) === null);
  primary.start();
  await staged.settle();
  t.is(staged.lost().length, 1);
});
