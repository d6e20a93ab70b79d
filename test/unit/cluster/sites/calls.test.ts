import test from 'ava';
import * as fc from 'fast-check';
import { decode, encode } from '../../../../cluster/bytes/codecs.js';
import { Partitioner } from '../../../../cluster/ring/partitioner.js';
import { siteCalls } from '../../../../cluster/sites/calls.js';
import { CallHandlers, invoke, LinkError } from '../../../../cluster/sites/rpc.js';
import { encodeReplacing } from '../../../../cluster/versioning/encoded.js';
import { COUNTER_MAX } from '../../../../cluster/versioning/hybrid-clock.js';

const calls = siteCalls(new Partitioner(1_024));
const objectAt = (counter: number) =>
  encodeReplacing(undefined, Buffer.alloc(8, 1), counter, { tombstone: false, expiryMs: 0, value: Buffer.from('v') });
const elementIn = (partitionCount: number) =>
  new Partitioner(partitionCount).addressOf(3, Buffer.from('list')).element('{name}');

test("a row gets the partition of its collection's key in the receiver's ring", (t) => {
  const bytes = encode(siteCalls(new Partitioner(8)).merge.request, [{ address: elementIn(8), object: objectAt(1) }]);
  t.deepEqual(decode(calls.merge.request, bytes)[0].address, elementIn(1_024));
});

test('a malformed call gets an error response and never reaches its handler', async (t) => {
  const handlers = new CallHandlers<undefined>();
  handlers.on(calls.merge, () => t.fail());
  const merge = (counter: number, damage: (bytes: Buffer) => Buffer) =>
    invoke((bytes) => handlers.handle(damage(bytes), undefined), calls.merge, [
      { address: elementIn(8), object: objectAt(counter) },
    ]);
  await t.throwsAsync(
    merge(COUNTER_MAX + 1, (bytes) => bytes),
    { message: 'impossible timestamp' },
  );
  await fc.assert(
    fc.property(fc.nat(), async (length) => {
      await t.throwsAsync(
        // The call's code alone is a valid call without rows.
        merge(1, (bytes) => bytes.subarray(0, length % bytes.length === 1 ? 0 : length % bytes.length)),
        { instanceOf: LinkError },
      );
    }),
  );
});
