/** Golden bytes of the voter state on disk. Later releases read it, so it must not change. */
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
import { RecordingLog } from '../storage/disk/manual-world.js';

const { kept } = queriesOf(8);
const ID = 'ab'.repeat(20) as NodeId;

test('the stored state of a replication group matches its golden bytes', (t) => {
  const record = { config: { epoch: 5, voters: [[{ id: ID, dirId: 7 }]] }, open: ['1 2'], committed: [], promised: 6 };
  const voters = `01000000 01000000 ${ID} 0700000000000000`;
  const hex = `01 0500000000000000 24000000 ${voters} 01000000 03000000312032 00000000 0600000000000000`;
  const bytes = encode(kept.record, record);
  t.is(bytes.toString('hex'), hex.replaceAll(' ', ''));
  t.deepEqual(decode(kept.record, bytes), record);
  for (let end = 0; end < bytes.length; end++)
    t.throws(() => decode(kept.record, bytes.subarray(0, end)), { instanceOf: MalformedFields });
});

test('a prepared write matches its golden bytes and must name an existing group', (t) => {
  const bytes = encode(kept.prepare, { id: '1 2', epochs: new Map([[strictGroup(7 as Partition, 3), 5]]), rows: [] });
  t.is(bytes.toString('hex'), '03000000312032 01000000 07000300 0500000000000000 00000000'.replaceAll(' ', ''));
  t.throws(() => decode(queriesOf(4).kept.prepare, bytes), { instanceOf: MalformedFields });
});

test('a corrupt strict row makes the node discard its voter identity and all prepared writes', async (t) => {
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
  t.is((await loadStrictRows(store as Store, new RecordingLog())).size, 0);
  t.deepEqual(
    written,
    rows.map(({ key }) => ({ key, value: undefined })),
  );
});
