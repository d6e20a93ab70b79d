import test from 'ava';
import { decodeObject } from '../../cluster/versioning/codec.js';
import { objectLength } from '../../cluster/versioning/encoded.js';
import { viewOf } from './disk-view.js';
import { History } from './history.js';
import { dotName, Ledger } from './ledger.js';
import { Losses } from './losses.js';
import type { Machine, Tampering } from './machine.js';
import { Staged } from './staged.js';

test('a disk is not lost with a write that its last other holder has handed over, and is about to remove', async (t) => {
  const quorum = { n: 1, r: 1, w: 1 };
  // As if the record were still on its way to the store, so that it can't be removed yet.
  let isBusy = true;
  const tampering: Tampering = {
    node(_machine, { replica }) {
      const drop = replica.drop.bind(replica);
      replica.drop = (...row) => !isBusy && drop(...row);
    },
  };
  const staged = await Staged.begin({ nodes: 3, keys: 1, sloppy: true, tampering, quorum });
  const { cluster, row } = staged;
  const [key] = staged.keys;
  if (key === undefined) return t.fail();
  const [primary] = cluster.primariesOf(key, row.n);
  const others = cluster.machines.filter((each) => each !== primary);
  if (primary === undefined) return t.fail();
  const holds = ({ disk }: Machine): boolean => viewOf(disk, 'synced').has(key);

  await staged.cut(others, [primary]);
  await staged.put(others[0] ?? primary, key);
  const standIn = others.find(holds);
  const record = standIn && viewOf(standIn.disk).get(key);
  if (standIn === undefined || record === undefined) return t.fail();
  const { siblings } = decodeObject(Buffer.from(record.subarray(0, objectLength(record))));

  const history = new History(() => 0);
  const { host, life } = standIn;
  const request = history.begin({ id: 1, client: 1, session: 1, host, life, key, kind: 'put' });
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
      isForgetful: false,
    }).mayLose(machine, 'disk');

  t.true(mayLose(primary), 'the stand-in keeps the write until the primary has it');
  t.false(mayLose(standIn));

  await staged.heal();
  await staged.until('the write to be handed over', () => standIn.node?.counters.hints_delivered === 1);
  t.true(holds(primary));
  t.true(holds(standIn));
  t.false(mayLose(primary), 'the stand-in keeps the write no longer');
  t.true(mayLose(standIn));

  // That is so: a disk lost now takes the write with it. With W = 1 nothing else is promised.
  primary.crash('power');
  primary.replaceDisk(undefined);
  isBusy = false;
  await staged.until('the stand-in to remove its copy', () => cluster.recordInMemory(standIn, key) === null);
  primary.start();
  await staged.settle();
  t.is(staged.lost().length, 1);
});
