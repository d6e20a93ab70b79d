import test from 'ava';
import { decode, encode } from '../../../../cluster/bytes/codecs.js';
import { Address } from '../../../../cluster/ring/address.js';
import type { Partition } from '../../../../cluster/ring/slots.js';
import { EXPIRY_RESPONSE, type ExpiryResponse, expiryRequests } from '../../../../cluster/routing/expiry-message.js';

test('the messages of a read near a deadline keep their bytes', (t) => {
  const request = { address: new Address(1 as Partition, 2, 'k'), fingerprint: 3, strippedMs: 4 };
  t.is(encode(expiryRequests(16), request).toString('hex'), '020004010000006b030000000400000000000000');
  const responses: [ExpiryResponse, string][] = [
    [{ kind: 'current', nowMs: 5 }, '000500000000000000'],
    [{ kind: 'read', nowMs: 5, object: undefined }, '01050000000000000000'],
    [{ kind: 'busy' }, '02'],
    [{ kind: 'notLeader' }, '03'],
    [{ kind: 'failed' }, '04'],
  ];
  for (const [response, hex] of responses) {
    t.is(encode(EXPIRY_RESPONSE, response).toString('hex'), hex);
    t.deepEqual(decode(EXPIRY_RESPONSE, Buffer.from(hex, 'hex')), response);
  }
});
