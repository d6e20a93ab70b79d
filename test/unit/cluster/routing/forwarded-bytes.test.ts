/** Golden bytes of forwarded requests. This wire format must never change. */

import test from 'ava';
import { decodeRequest, encodeRequest, type ForwardedRequest } from '../../../../cluster/routing/forward-message.js';
import { bitfieldUpdate } from '../../../../cluster/updates/bitfield.js';
import { plainSet } from '../../../../cluster/updates/set.js';
import {
  appendUpdate,
  GETDEL_UPDATE,
  setBitUpdate,
  setRangeUpdate,
} from '../../../../cluster/updates/string-operations.js';
import type { Update } from '../../../../cluster/updates/update.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { decodeObject, encodeObject } from '../../../../cluster/versioning/codec.js';
import { encodeCounter } from '../../../../cluster/versioning/format-10/counter.js';
import { COUNTER } from '../../../../cluster/versioning/kinds.js';
import { addressAt } from '../../address-at.js';

const PARTITIONS = 256;
const actor = 'a1b2c3d4e5f60007' as ActorId;
const dot = { actor, counter: 1_700_000_000_000_001 };
const context = new Map([[actor, dot.counter]]);
const acceptedAt = dot.counter + 1;
const value = Buffer.from('milk');
const step = { kind: 'incrby', signed: true, bits: 8, offset: 4, value: -2n, overflow: 'sat' } as const;

const KEY = '030000020000006bff';
const CONTEXT = '011100000001a1b2c3d4e5f6000701401e18240a0600';
const MILK = '040000006d696c6b';
const ACCEPTED_AT = '02401e18240a0600';

const address = addressAt(0, 3, 'k\xff');
const by = (change: Update, isRetry = false): ForwardedRequest => ({
  address,
  kind: 'modify',
  change,
  acceptedAt,
  isRetry,
});

const REQUESTS: Readonly<Record<string, readonly [ForwardedRequest, string]>> = {
  get: [{ address, kind: 'get' }, `01${KEY}`],
  put: [
    { address, kind: 'put', context, written: { tombstone: false, expiryMs: 7, value }, acceptedAt },
    `42${KEY}${CONTEXT}000700000000000000${MILK}${ACCEPTED_AT}`,
  ],
  'put of a tombstone': [
    {
      address,
      kind: 'put',
      context: undefined,
      written: { tombstone: true, expiryMs: 0, value: Buffer.alloc(0) },
      acceptedAt,
    },
    `42${KEY}0001000000000000000000000000${ACCEPTED_AT}`,
  ],
  set: [
    by({
      kind: 'set',
      condition: 'absent',
      keepExpiry: true,
      expiryMs: 7,
      value,
      context,
      returnsPrevious: false,
    }),
    `43${KEY}01010700000000000000${MILK}${CONTEXT}${ACCEPTED_AT}`,
  ],
  'retried set': [
    by(
      {
        kind: 'set',
        condition: 'present',
        keepExpiry: false,
        expiryMs: 0,
        value,
        context: undefined,
        returnsPrevious: true,
      },
      true,
    ),
    `c3${KEY}02000000000000000000${MILK}0001${ACCEPTED_AT}`,
  ],
  delete: [by({ kind: 'delete', context }), `44${KEY}${CONTEXT}${ACCEPTED_AT}`],
  'retried expire': [
    by({ kind: 'expire', condition: 5, expiryMs: 7 }, true),
    `c5${KEY}050700000000000000${ACCEPTED_AT}`,
  ],
  'expire with a TTL': [
    by({ kind: 'expire', condition: 0, expiryMs: 7, ttlMs: 3 }),
    `65${KEY}0300000000000000000700000000000000${ACCEPTED_AT}`,
  ],
  'put with a TTL': [
    {
      address,
      kind: 'put',
      context: undefined,
      written: { tombstone: false, expiryMs: 7, ttlMs: 3, value },
      acceptedAt,
    },
    `62${KEY}030000000000000000000700000000000000${MILK}${ACCEPTED_AT}`,
  ],
  'set unless its first attempt was seen': [
    by({ ...plainSet({ tombstone: false, expiryMs: 7, ttlMs: 3, value }, undefined), unlessSeen: dot }),
    `63${KEY}030000000000000004${actor}01401e18240a0600000700000000000000${MILK}00${ACCEPTED_AT}`,
  ],
  increment: [
    by({ kind: 'increment', by: { units: -12n, scale: 0 }, isFloat: false }),
    `47${KEY}00030000002d3132${ACCEPTED_AT}`,
  ],
  'increment by a fraction': [
    by({ kind: 'increment', by: { units: 5n * 10n ** 16n, scale: 17 }, isFloat: true }),
    `47${KEY}0103000000302e35${ACCEPTED_AT}`,
  ],
  append: [by(appendUpdate(value, 99)), `46${KEY}01${MILK}63000000${ACCEPTED_AT}`],
  setrange: [by(setRangeUpdate(9, value)), `46${KEY}0209000000${MILK}${ACCEPTED_AT}`],
  'retried setbit': [by(setBitUpdate(9, 1), true), `c6${KEY}03090000000000000001${ACCEPTED_AT}`],
  getdel: [by(GETDEL_UPDATE), `46${KEY}04${ACCEPTED_AT}`],
  bitfield: [by(bitfieldUpdate([step])), `46${KEY}0501000000020108010400000000000000feffffffffffffff${ACCEPTED_AT}`],
};

for (const [name, [request, bytes]] of Object.entries(REQUESTS)) {
  test(`a forwarded request matches its golden bytes: ${name}`, (t) => {
    t.is(encodeRequest(request, PARTITIONS).toString('hex'), bytes);
    t.deepEqual(decodeRequest(Buffer.from(bytes, 'hex'), PARTITIONS), request);
  });
}

test('a counter and the tombstone of an expired value match their golden bytes', (t) => {
  const totals = new Map([[actor, { added: 3n, subtracted: 1n }]]);
  const counter = encodeCounter({ epoch: { actor, counter: 5 }, scale: 0, base: 40n, totals, expirySetAt: 6 });
  const clock = '01010100a1b2c3d4e5f6000701401e18240a0600a1b2c3d4e5f6000701401e18240a0600';
  for (const [sibling, bytes] of [
    [
      { dot, tombstone: false, kind: COUNTER, expiryMs: 0, value: counter },
      '0200000000000000002c0000000234320001a1b2c3d4e5f6000705000000000000000600000000000000012801a1b2c3d4e5f6000701030101',
    ],
    [{ dot, tombstone: true, expiryMs: 9, value: Buffer.alloc(0) }, '01090000000000000000000000'],
  ] as const) {
    const object = { clock: context, siblings: [sibling] };
    t.is(encodeObject(object).toString('hex'), clock + bytes);
    t.deepEqual(decodeObject(Buffer.from(clock + bytes, 'hex')), object);
  }
});
