import test from 'ava';
import * as fc from 'fast-check';
import { MalformedFields } from '../../../../../cluster/bytes/byte-fields.js';
import { REAP_KEY_BYTES_MAX, REAP_KEYS_MAX } from '../../../../../cluster/repair/tombstones/limits.js';
import {
  type Candidate,
  decodeReapRequest,
  encodeReapRequest,
  ROUND_DROP,
  splitIntoRequests,
} from '../../../../../cluster/repair/tombstones/reap-request.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { byMode } from '../../../../run-mode.js';
import { addressAt } from '../../../address-at.js';

const anyKey = fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
const anyRows = fc.array(fc.record({ db: fc.nat(15), fingerprint: fc.nat(0xffffffff), key: anyKey }), {
  maxLength: 20,
});

test('a reap request round-trips, and is malformed if truncated or extended', async (t) => {
  await fc.assert(
    fc.property(anyRows, fc.nat(0xffff), (rows, partition) => {
      const candidates = rows.map(({ db, key, fingerprint }) => ({
        address: addressAt(partition, db, key),
        fingerprint,
      }));
      const request = { round: ROUND_DROP, partition: partition as Partition, candidates };
      const body = encodeReapRequest(request);
      t.deepEqual(decodeReapRequest(body), request);
      for (let end = 0; end < body.length; end++) {
        t.throws(() => decodeReapRequest(body.subarray(0, end)), { instanceOf: MalformedFields });
      }
      t.throws(() => decodeReapRequest(Buffer.concat([body, Buffer.of(0)])), { instanceOf: MalformedFields });
    }),
    { numRuns: byMode(7, 30) },
  );
});

test('many or long keys are split across reap requests, in order and without loss', (t) => {
  const key = (length: number): Candidate => ({ address: addressAt(0, 0, 'k'.repeat(length)), fingerprint: length });
  const many = Array.from({ length: 2 * REAP_KEYS_MAX + 1 }, (_, i) => key(i % 7));
  t.deepEqual(
    splitIntoRequests(many).map((list) => list.length),
    [REAP_KEYS_MAX, REAP_KEYS_MAX, 1],
  );
  t.deepEqual(splitIntoRequests(many).flat(), many);
  const long = [key(10), key(REAP_KEY_BYTES_MAX), key(REAP_KEY_BYTES_MAX), key(10)];
  t.deepEqual(
    splitIntoRequests(long).map((list) => list.length),
    [1, 1, 1, 1],
  );
  t.deepEqual(splitIntoRequests([]), []);
});
