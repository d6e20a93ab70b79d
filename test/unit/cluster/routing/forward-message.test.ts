import test from 'ava';
import * as fc from 'fast-check';
import { FieldWriter, MalformedFields } from '../../../../cluster/bytes/byte-fields.js';
import type { Failure } from '../../../../cluster/failure.js';
import { SLOT_COUNT } from '../../../../cluster/ring/slots.js';
import {
  decodeReply,
  decodeRequest,
  encodeReply,
  encodeRequest,
  type ForwardedReply,
  type ForwardedRequest,
} from '../../../../cluster/routing/forward-message.js';
import { type BitfieldStep, bitfieldUpdate } from '../../../../cluster/updates/bitfield.js';
import { COMPARISONS, type Comparison } from '../../../../cluster/updates/comparison.js';
import type { OperationUpdate } from '../../../../cluster/updates/operation.js';
import {
  appendUpdate,
  deleteIfUpdate,
  GETDEL_UPDATE,
  setBitUpdate,
  setRangeUpdate,
} from '../../../../cluster/updates/string-operations.js';
import type { Update } from '../../../../cluster/updates/update.js';
import { CLOCK_ENTRY_BYTES, encodeObject, objectError } from '../../../../cluster/versioning/codec.js';
import type { VersionedObject } from '../../../../cluster/versioning/object.js';
import { byMode } from '../../../run-mode.js';
import { addressAt } from '../../address-at.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';
import { ACTORS, anyClock, anyWellFormed, anyWritten, inOrder } from '../versioning/objects.js';

const anyValue = fc.uint8Array({ maxLength: 20 }).map((bytes) => Buffer.from(bytes));
const anyContext = fc.option(
  anyClock.map((clock) => new Map(inOrder(clock))),
  { nil: undefined },
);
const anyExpiryMs = fc.oneof(fc.constant(0), fc.nat(Number.MAX_SAFE_INTEGER));
const anyStep: fc.Arbitrary<BitfieldStep> = fc.record({
  kind: fc.constantFrom('get' as const, 'set' as const, 'incrby' as const),
  signed: fc.boolean(),
  bits: fc.integer({ min: 1, max: 63 }),
  offset: fc.nat(0xffff),
  value: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  overflow: fc.constantFrom('wrap' as const, 'sat' as const, 'fail' as const),
});
const anyComparison: fc.Arbitrary<Comparison> = fc.record({ word: fc.constantFrom(...COMPARISONS), to: anyValue });
const anyOperation: fc.Arbitrary<OperationUpdate> = fc.oneof(
  fc.tuple(anyValue, fc.nat(0xffffffff)).map(([value, bytesMax]) => appendUpdate(value, bytesMax)),
  fc.tuple(fc.nat(0xffffffff), anyValue).map(([offset, value]) => setRangeUpdate(offset, value)),
  fc.tuple(fc.maxSafeNat(), fc.constantFrom(0 as const, 1 as const)).map(([offset, bit]) => setBitUpdate(offset, bit)),
  fc.constant(GETDEL_UPDATE),
  anyComparison.map(deleteIfUpdate),
  fc.array(anyStep, { maxLength: 4 }).map(bitfieldUpdate),
);
const anyUpdate: fc.Arbitrary<Update> = fc.oneof(
  fc.record({
    kind: fc.constant('set' as const),
    condition: fc.oneof(fc.constantFrom('always' as const, 'absent' as const, 'present' as const), anyComparison),
    keepExpiry: fc.boolean(),
    expiryMs: anyExpiryMs,
    value: anyValue,
    context: anyContext,
    returnsPrevious: fc.boolean(),
  }),
  fc.record({ kind: fc.constant('delete' as const), context: anyContext }),
  fc.record({ kind: fc.constant('expire' as const), condition: fc.nat(15), expiryMs: anyExpiryMs }),
  anyOperation,
);
const anyAcceptedAt = fc.oneof(fc.constant(0), fc.maxSafeNat());
const anyModification = fc.tuple(anyUpdate, anyAcceptedAt, fc.boolean()).map(([change, acceptedAt, isRetry]) => {
  if (change.kind !== 'set') return { kind: 'modify' as const, change, acceptedAt, isRetry };
  const returnsPrevious = isRetry && change.returnsPrevious;
  const expiryMs = change.keepExpiry ? 0 : change.expiryMs;
  const sent: Update = { ...change, returnsPrevious, expiryMs };
  return { kind: 'modify' as const, change: sent, acceptedAt, isRetry };
});
const anyAddress = fc
  .tuple(fc.nat(PARTITIONS - 1), fc.nat(255), anyValue)
  .map(([partition, db, key]) => addressAt(partition, db, key.toString('latin1')));
const anyRequest: fc.Arbitrary<ForwardedRequest> = fc
  .tuple(
    anyAddress,
    fc.oneof(
      fc.constant({ kind: 'get' as const }),
      fc.record({
        kind: fc.constant('put' as const),
        context: anyContext,
        written: anyWritten,
        acceptedAt: anyAcceptedAt,
      }),
      anyModification,
    ),
  )
  .map(([address, operation]) => ({ address, ...operation }));

const anyCount = fc.nat(0xffff);
const anyReason = fc.string({ unit: 'binary', maxLength: 12 });
const anyFailure: fc.Arbitrary<Failure> = fc.oneof(
  fc.record({
    code: fc.constant('WriteQuorumNotMet' as const),
    answered: anyCount,
    needed: anyCount,
    attempted: fc.boolean(),
  }),
  fc.record({ code: fc.constant('ReadQuorumNotMet' as const), answered: anyCount, needed: anyCount }),
  fc.record({
    code: fc.constantFrom(
      'StoreFailed' as const,
      'OutcomeUnknown' as const,
      'Overloaded' as const,
      'Refused' as const,
      'NotApplicable' as const,
    ),
    reason: anyReason,
  }),
);
const anyReply: fc.Arbitrary<ForwardedReply> = fc.oneof(
  anyFailure.map((failure) => ({ failure, applied: false, content: undefined, object: undefined })),
  fc.record({
    failure: fc.constant(undefined),
    applied: fc.boolean(),
    content: fc.option(fc.record({ kind: fc.constant('value' as const), bytes: anyValue }, { noNullPrototype: true }), {
      nil: undefined,
    }),
    object: fc.option(
      anyWellFormed.map((object) => encodeObject(object)),
      { nil: undefined },
    ),
  }),
);

/** Returns a copy of `bytes` with some bytes overwritten, `cut` bytes truncated and `tail` appended. */
function mutated(bytes: Buffer, edits: readonly (readonly [number, number])[], cut: number, tail: Buffer): Buffer {
  const copy = Buffer.from(bytes);
  for (const [at, byte] of edits) if (copy.length > 0) copy[at % copy.length] = byte;
  return Buffer.concat([copy.subarray(0, copy.length - Math.min(cut, copy.length)), tail]);
}

const anyEdits = fc.array(fc.tuple(fc.nat(), fc.nat(0xff)), { maxLength: 4 });
const anyCut = fc.oneof(fc.constant(0), fc.nat(30));
const anyTail = fc.oneof(fc.constant(Buffer.of()), anyValue);

test('a forwarded request round-trips', async (t) => {
  await fc.assert(
    fc.property(
      anyRequest,
      (request) => void t.deepEqual(decodeRequest(encodeRequest(request, PARTITIONS), PARTITIONS), request),
    ),
  );
});

test('a forwarded reply round-trips', async (t) => {
  await fc.assert(
    fc.property(anyReply, fc.constantFrom({}, { isWritten: true }, { awaitsOrigin: true }), (reply, effect) => {
      const sent = reply.applied ? { ...reply, ...effect } : reply;
      t.deepEqual(decodeReply(encodeReply(sent)), sent);
    }),
  );
});

const withNote = (object: VersionedObject): Buffer => Buffer.concat([encodeObject(object), Buffer.alloc(8, 7)]);

test('bytes after an object, such as a record trailer, are not sent', async (t) => {
  await fc.assert(
    fc.property(anyWellFormed, (object) => {
      const reply = { failure: undefined, applied: true, content: undefined, object: withNote(object) };
      t.deepEqual(decodeReply(encodeReply(reply)).object, encodeObject(object));
    }),
  );
});

test('a decoded request does not alias the receive buffer', (t) => {
  const request: ForwardedRequest = {
    kind: 'put',
    address: addressAt(0, 0, 'k'),
    context: undefined,
    written: { tombstone: false, expiryMs: 0, value: Buffer.from('value') },
    acceptedAt: 0,
  };
  const received = Buffer.from(encodeRequest(request, PARTITIONS));
  const decoded = decodeRequest(received, PARTITIONS);
  received.fill(0);
  t.deepEqual(decoded, request);
});

test('a truncated request is malformed', async (t) => {
  await fc.assert(
    fc.property(anyRequest, fc.nat(), (request, at) => {
      const bytes = encodeRequest(request, PARTITIONS);
      t.throws(() => decodeRequest(bytes.subarray(0, at % bytes.length), PARTITIONS), { instanceOf: MalformedFields });
    }),
  );
});

test('a truncated reply is malformed', async (t) => {
  await fc.assert(
    fc.property(anyReply, fc.nat(), (reply, at) => {
      const bytes = encodeReply(reply);
      t.throws(() => decodeReply(bytes.subarray(0, at % bytes.length)), { instanceOf: MalformedFields });
    }),
  );
});

test('a corrupt request is malformed or decodes to a valid request', async (t) => {
  await fc.assert(
    fc.property(anyRequest, anyEdits, anyCut, anyTail, (request, edits, cut, tail) => {
      const bytes = mutated(encodeRequest(request, PARTITIONS), edits, cut, tail);
      try {
        const decoded = decodeRequest(bytes, PARTITIONS);
        t.true(decoded.address.partition < PARTITIONS);
        t.deepEqual(decodeRequest(encodeRequest(decoded, PARTITIONS), PARTITIONS), decoded);
      } catch (error) {
        t.true(error instanceof MalformedFields, String(error));
      }
    }),
    { numRuns: byMode(250, 1000) },
  );
});

test('a corrupt reply is malformed or decodes to a valid reply', async (t) => {
  await fc.assert(
    fc.property(anyReply, anyEdits, anyCut, anyTail, (reply, edits, cut, tail) => {
      const bytes = mutated(encodeReply(reply), edits, cut, tail);
      try {
        const { object, failure } = decodeReply(bytes);
        if (object !== undefined) t.is(objectError(object), undefined);
        t.true(object === undefined || failure === undefined);
      } catch (error) {
        t.true(error instanceof MalformedFields, String(error));
      }
    }),
    { numRuns: byMode(250, 1000) },
  );
});

test('decoding random bytes throws only MalformedFields', async (t) => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      for (const decode of [decodeRequest, (body: Buffer) => decodeReply(body)]) {
        try {
          decode(Buffer.from(bytes), PARTITIONS);
        } catch (error) {
          t.true(error instanceof MalformedFields, String(error));
        }
      }
    }),
    { numRuns: byMode(250, 1000) },
  );
});

const KIND_GET = 1;
const KIND_PUT = 2;

test('slots that do not exist are malformed', (t) => {
  for (const slot of [SLOT_COUNT, 0xffff]) {
    const bytes = new FieldWriter().u8(KIND_GET).u8(0).u16(slot).text('k').finish();
    t.throws(() => decodeRequest(bytes, PARTITIONS), { instanceOf: MalformedFields });
  }
});

test('out-of-range times and counters are malformed', (t) => {
  const tooLarge = Number.MAX_SAFE_INTEGER + 1;
  const put = () => new FieldWriter().u8(KIND_PUT).u8(0).u16(0).text('k');
  t.throws(() => decodeRequest(put().u8(0).u8(0).u64(tooLarge).text('v').finish(), PARTITIONS), {
    instanceOf: MalformedFields,
  });
  const context = Buffer.alloc(1 + CLOCK_ENTRY_BYTES, 0xff);
  context[0] = 1;
  const withContext = put().optionalBytes(context).u8(0).u64(0).text('v').finish();
  t.throws(() => decodeRequest(withContext, PARTITIONS), { instanceOf: MalformedFields });
});

test('a tombstone with a value is malformed', (t) => {
  const bytes = new FieldWriter().u8(KIND_PUT).u8(0).u16(0).text('k').u8(0).u8(1).u64(0).text('v').finish();
  t.throws(() => decodeRequest(bytes, PARTITIONS), { instanceOf: MalformedFields });
});

test('a context with unsorted or duplicate actors is malformed', (t) => {
  const entry = (actor: string): Buffer =>
    Buffer.concat([Buffer.from(actor, 'hex'), Buffer.from([1, 0, 0, 0, 0, 0, 0, 0])]);
  const [first, second] = [...ACTORS].sort();
  const orders = [
    [second, first],
    [first, first],
  ];
  for (const [a, b] of orders) {
    const context = Buffer.concat([Buffer.of(2), entry(a ?? ''), entry(b ?? '')]);
    const put = new FieldWriter().u8(KIND_PUT).u8(0).u16(0).text('k').optionalBytes(context);
    t.throws(() => decodeRequest(put.u8(0).u64(0).text('v').finish(), PARTITIONS), { instanceOf: MalformedFields });
  }
});
