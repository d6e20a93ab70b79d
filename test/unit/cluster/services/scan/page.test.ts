import test from 'ava';
import * as fc from 'fast-check';
import { DB_COUNT } from '../../../../../cluster/ring/address.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { PAGE_ROWS_MAX } from '../../../../../cluster/services/scan/limits.js';
import {
  decodeScanQuery,
  decodeScanResponse,
  encodeScanQuery,
  encodeScanResponse,
} from '../../../../../cluster/services/scan/page.js';
import { HASH_MAX } from '../../../../../cluster/services/scan/scan-position.js';

const hash = fc.integer({ min: 1, max: HASH_MAX });
const position = fc.record({
  partition: fc.integer({ min: 0, max: 255 }).map((partition) => partition as Partition),
  after: fc.integer({ min: 0, max: HASH_MAX }),
});
const binary = fc.uint8Array({ maxLength: 20 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
const row = fc.record({ hash, key: binary, isLive: fc.boolean() });
const page = fc
  .array(row, { maxLength: 5 })
  .map((rows) => ({ rows: rows.sort((a, b) => a.hash - b.hash), upTo: HASH_MAX }));

test('scan queries and responses round-trip', async (t) => {
  const query = fc.record({
    db: fc.integer({ min: 0, max: 15 }),
    rows: fc.integer({ min: 1, max: PAGE_ROWS_MAX }),
    positions: fc.array(position, { maxLength: 10 }),
  });
  await fc.assert(
    fc.property(query, (sent) => {
      t.deepEqual(decodeScanQuery(encodeScanQuery(sent), 256), sent);
    }),
  );
  const pages = fc.array(fc.option(page, { nil: undefined }), { maxLength: 5 });
  await fc.assert(
    fc.property(pages, (answered) => {
      const positions = answered.map(() => ({ partition: 0 as Partition, after: 0 }));
      t.deepEqual(decodeScanResponse(encodeScanResponse(answered), positions), answered);
    }),
  );
});

test('invalid scan queries and responses are rejected', (t) => {
  const positions = [{ partition: 7 as Partition, after: 5 }];
  const query = { db: 0, rows: 1, positions };
  t.is(decodeScanQuery(encodeScanQuery(query), 7), undefined);
  t.is(decodeScanQuery(encodeScanQuery({ ...query, db: DB_COUNT }), 256), undefined);
  t.is(decodeScanQuery(encodeScanQuery({ ...query, rows: 0 }), 256), undefined);
  t.is(decodeScanQuery(encodeScanQuery({ ...query, rows: PAGE_ROWS_MAX + 1 }), 256), undefined);
  const rowAt = (at: number) => ({ hash: at, key: 'k', isLive: true });
  const answer = (upTo: number, hashes: readonly number[]) =>
    decodeScanResponse(encodeScanResponse([{ upTo, rows: hashes.map(rowAt) }]), positions);
  t.truthy(answer(9, [6, 6, 9]));
  t.is(answer(9, [5]), undefined);
  t.is(answer(9, [8, 7]), undefined);
  t.is(answer(9, [10]), undefined);
  t.is(answer(4, []), undefined);
  t.is(decodeScanResponse(Buffer.alloc(0), positions), undefined);
  t.is(decodeScanResponse(encodeScanResponse([undefined, undefined]), positions), undefined);
});

test('the scan decoders do not throw on random bytes', async (t) => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      t.notThrows(() => decodeScanQuery(Buffer.from(bytes), 256));
      t.notThrows(() => decodeScanResponse(Buffer.from(bytes), [{ partition: 0 as Partition, after: 0 }]));
    }),
  );
});
