import test from 'ava';
import { MalformedFields } from '../../../../../cluster/bytes/byte-fields.js';
import {
  batchEncoder,
  decodeBatch,
  EMPTY_BATCH,
  type Portion,
  packRows,
  unpackRows,
} from '../../../../../cluster/quorum/batches/batch-message.js';
import { encodeReceipts, type TrackedRequest } from '../../../../../cluster/quorum/batches/receipts.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { LOG } from '../../../../../cluster/storage/cache/waiters.js';
import { addressAt } from '../../../address-at.js';
import { actorNamed, objectWith } from '../../../scripted-node.js';

const PARTITIONS = 8;
const ROWS = ['a', 'b'].map((key) => ({
  address: addressAt(1, 0, key),
  object: objectWith({ actor: actorNamed('a'), counter: 5, value: key }),
}));

function encoded(portion?: Portion): Buffer {
  return Buffer.from(batchEncoder({ ...EMPTY_BATCH, rows: ROWS }, 1, 2, LOG, PARTITIONS)([], portion).subarray(1));
}

test('a portion follows the bytes that protocol 13 knows', (t) => {
  const cases: [Portion, string][] = [
    [{ kind: 'share', rows: [1] }, '01 01000000 01000000'],
    [{ kind: 'step', at: 2, count: 3, rows: packRows([], PARTITIONS) }, '02 02000000 03000000 04000000 00000000'],
  ];
  t.is(decodeBatch(encoded(), PARTITIONS).portion, undefined);
  for (const [portion, hex] of cases) {
    t.is(encoded(portion).toString('hex'), encoded().toString('hex') + hex.replaceAll(' ', ''));
    t.deepEqual(decodeBatch(encoded(portion), PARTITIONS).portion, portion);
  }
});

test('a portion outside its record is malformed', (t) => {
  const portions: Portion[] = [
    { kind: 'share', rows: [2] },
    { kind: 'step', at: 3, count: 3, rows: Buffer.alloc(4) },
  ];
  for (const portion of portions)
    t.throws(() => decodeBatch(encoded(portion), PARTITIONS), { instanceOf: MalformedFields });
});

test('a step holds its rows as a batch message does', (t) => {
  const step = packRows(ROWS, PARTITIONS);
  t.true(encoded().includes(step));
  t.deepEqual(
    unpackRows(step, PARTITIONS).map(({ address, object }) => [address.name, object]),
    ROWS.map(({ address, object }) => [address.name, object]),
  );
});

test('large receipts are split into lists that fit a message', (t) => {
  const requests = [10, 10, 200, 10].map(
    (bytes, id): TrackedRequest => ({
      id,
      confirmed: 0,
      origin: 'ab'.repeat(20) as NodeId,
      peersKnown: 0,
      writeReply: (to) => void to.raw(Buffer.alloc(bytes)),
      end: () => undefined,
    }),
  );
  t.deepEqual(
    encodeReceipts(requests, 100).map(({ firstId, lastId, bytes }) => [firstId, lastId, bytes.length]),
    [
      [0, 1, 44],
      [2, 2, 212],
      [3, 3, 22],
    ],
  );
});
