/** What voters keep on their disks is read by later versions, so its bytes stay. */
import test from 'ava';
import { MalformedFields } from '../../../../cluster/bytes/byte-fields.js';
import { decode, encode } from '../../../../cluster/bytes/codecs.js';
import type { Store, StoreWrite } from '../../../../cluster/ports/store.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import type { Partition } from '../../../../cluster/ring/slots.js';
import { STORAGE_KIND, storageKey } from '../../../../cluster/storage/disk/layout.js';
import { loadStrictRows } from '../../../../cluster/strict/disk.js';
import { strictGroup } from '../../../../cluster/strict/epoch-config.js';
import { queriesOf } from '../../../../cluster/strict/queries.js';
import { KeptLog } from '../storage/disk/manual-world.js';

const { kept } = queriesOf(8);
const ID = 'ab'.repeat(20) as NodeId;

test('the bytes of what is kept of a place', (t) => {
  const record = { config: { epoch: 5, voters: [[{ id: ID, dirId: 7 }]] }, open: ['1 2'], committed: [], promised: 6 };
  const voters = `01000000 01000000 ${ID} 0700000000000000`;
  const hex = `01 0500000000000000 24000000 ${voters} 01000000 03000000312032 00000000 0600000000000000`;
  const bytes = encode(kept.record, record);
  t.is(bytes.toString('hex'), hex.replaceAll(' ', ''));
  t.deepEqual(decode(kept.record, bytes), record);
  for (let end = 0; end < bytes.length; end++)
    t.throws(() => decode(kept.record, bytes.subarray(0, end)), { instanceOf: MalformedFields });
});

test('the bytes of a vote, which must be of a place that there is', (t) => {
  const bytes = encode(kept.prepare, { id: '1 2', epochs: new Map([[strictGroup(7 as Partition, 3), 5]]), rows: [] });
  t.is(bytes.toString('hex'), '03000000312032 01000000 07000300 0500000000000000 00000000'.replaceAll(' ', ''));
  t.throws(() => decode(queriesOf(4).kept.prepare, bytes), { instanceOf: MalformedFields });
});

test('a node with a damaged row forgets who it was, and all that it has voted', async (t) => {
  const rows = Object.entries({ folder: 'mine', 'place 1': '', 'vote 1 2': 'rows' }).map(([name, text]) => ({
    key: storageKey(STORAGE_KIND.strict, 0, 0, name),
    value: Buffer.from(text),
  }));
  const written: StoreWrite[] = [];
  const store: Pick<Store, 'scan' | 'write'> = {
    scan: () => ({ next: async () => rows, close: async () => undefined }),
    write(writes, _sync, done) {
      written.push(...writes);
      done(undefined);
    },
  };
  t.is((await loadStrictRows(store as Store, new KeptLog())).size, 0);
  t.deepEqual(
    written,
    rows.map(({ key }) => ({ key, value: undefined })),
  );
});
