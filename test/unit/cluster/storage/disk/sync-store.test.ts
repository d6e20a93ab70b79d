import test from 'ava';
import { type Store, StoreError, type StoreWrite } from '../../../../../cluster/ports/store.js';
import { syncStore } from '../../../../../cluster/storage/disk/sync-store.js';

function fakeStore(error: StoreError | undefined) {
  const batches: { writes: readonly StoreWrite[]; sync: boolean }[] = [];
  const store: Pick<Store, 'write'> = {
    write: (writes, sync, done) => {
      batches.push({ writes, sync });
      done(error);
    },
  };
  return { batches, store };
}

test('syncStore writes one synced row, which makes all earlier batches durable', async (t) => {
  const { batches, store } = fakeStore(undefined);
  await syncStore(store, 1_700_000_000_000);
  t.is(batches.length, 1);
  t.true(batches[0]?.sync);
  t.is(batches[0]?.writes[0]?.value?.readDoubleLE(), 1_700_000_000_000);
});

test('syncStore rejects if the write fails', async (t) => {
  const { store } = fakeStore(new StoreError('disk full'));
  await t.throwsAsync(syncStore(store, 1), { instanceOf: StoreError, message: 'disk full' });
});
