import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import type { StoreRow } from '../../../../../cluster/ports/store.js';
import { openRocksStore } from '../../../../../cluster/storage/disk/rocks-store.js';
import { byMode, SEED } from '../../../../run-mode.js';
import { Prng } from '../../../../simulation/world/prng.js';
import { write } from './store-contract.js';

const ROWS = 200;
const SCANS = byMode(12, 100);

/** Stores `rows` in one table file, flips a bit in the value of `victim`, and reopens the store. */
async function storeWithCorruptBlock(dir: string, rows: StoreRow[], victim: StoreRow) {
  const store = await openRocksStore(dir);
  await write(store, rows);
  await store.close();
  const table = join(dir, readdirSync(dir).find((name) => name.endsWith('.sst')) ?? '');
  const bytes = readFileSync(table);
  // Random values do not compress, so they appear verbatim in the file.
  bytes[bytes.indexOf(victim.value)] ^= 1;
  writeFileSync(table, bytes);
  return openRocksStore(dir);
}

// The longest prefix exceeds the bounds that the RocksDB binding accepts.
for (const prefixBytes of [0, 40, 2_100]) {
  test(`a scan ends, and returns every row or reports the corrupt block: prefix of ${prefixBytes} bytes`, async (t) => {
    const dir = mkdtempSync(join(tmpdir(), 'cartwheel-scan-'));
    t.teardown(() => rmSync(dir, { recursive: true, force: true }));
    const prng = new Prng(SEED + prefixBytes);
    const rows = Array.from({ length: ROWS }, (_, at) => ({
      key: Buffer.from(`${'k'.repeat(prefixBytes)}${1_000 + at}`),
      value: prng.bytes(400),
    }));
    const victim = prng.between(50, 150);
    const store = await storeWithCorruptBlock(join(dir, 'data'), rows, rows[victim]);
    const ranges = [[rows[victim].key, Buffer.concat([rows[victim].key, Buffer.of(0)])]];
    const bound = () =>
      prng.pick([Buffer.from('0'), Buffer.from('z'), rows[victim].key, rows[victim + prng.between(-49, 49)].key]);
    while (ranges.length < SCANS) {
      const [from, to] = [bound(), Buffer.concat([bound(), prng.bytes(prng.pick([0, 1, 100]))])].sort(Buffer.compare);
      if (!from.equals(to)) ranges.push([from, to]);
    }
    for (const [at, [from, to]] of ranges.entries()) {
      const scan = store.scan(from, to);
      const found = await scan.next(ROWS + 1);
      await scan.close();
      const label = `range ${at}, TEST_SEED=${SEED}`;
      const isInRange = ({ key }: StoreRow) => from.compare(key) <= 0 && to.compare(key) > 0;
      const intact = found.filter(({ value }) => value.length > 0);
      const isFound = (row: StoreRow) =>
        intact.some(({ key, value }) => key.equals(row.key) && value.equals(row.value));
      t.true(found.every(isInRange), label);
      t.true(found.length - intact.length <= 1, label);
      t.is(rows.filter(isFound).length, intact.length, label);
      if (found.length === intact.length) t.is(intact.length, rows.filter(isInRange).length, label);
    }
    await store.close();
  });
}
