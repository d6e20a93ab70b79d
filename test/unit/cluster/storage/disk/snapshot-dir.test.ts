import { readdirSync } from 'node:fs';
import { RocksDatabase } from '@harperfast/rocksdb-js';
import test from 'ava';
import { snapshotDir } from './snapshot-dir.js';
import { tempStoreDir } from './value-fixture.js';

test('a snapshot of a store opens, even if a compaction replaces its tables while it is taken', (t) => {
  const dir = tempStoreDir(t);
  const tables = () => readdirSync(dir).filter((name) => name.endsWith('.sst'));
  const db = RocksDatabase.open(dir);
  for (const value of ['old', 'new']) {
    db.putSync('key', value);
    db.flushSync();
  }
  const before = tables();
  snapshotDir(dir, `${dir} copy`, (name) => {
    if (before.includes(name)) db.compactSync({ bottommost: true });
  });
  t.notDeepEqual(tables(), before);
  db.close();
  const copy = RocksDatabase.open(`${dir} copy`);
  t.is(copy.getSync('key'), 'new');
  copy.close();
});
