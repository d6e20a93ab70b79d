import test from 'ava';
import * as fc from 'fast-check';
import { deriveKeys } from '../../../../cluster/replicated-config/cluster-keys.js';
import { ContextTokens } from '../../../../cluster/versioning/context-token.js';
import { addressAt } from '../../address-at.js';
import { anyClock, inOrder } from './objects.js';

const tokens = new ContextTokens(() => deriveKeys('a secret', 0).token);
const anyKey = fc.uint8Array({ maxLength: 20 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
const anyDb = fc.integer({ min: 0, max: 15 });

test('a context token decodes to its version vector on any node with the secret', async (t) => {
  await fc.assert(
    fc.property(anyDb, anyKey, anyClock, (db, key, clock) => {
      const token = Buffer.from(tokens.issue(addressAt(0, db, key), clock));
      t.deepEqual(inOrder(tokens.open(addressAt(0, db, key), token)), inOrder(clock));
      t.deepEqual(
        inOrder(new ContextTokens(() => deriveKeys('a secret', 0).token).open(addressAt(0, db, key), token)),
        inOrder(clock),
      );
    }),
  );
});

test('a context token is invalid for any other key, database or secret', async (t) => {
  await fc.assert(
    fc.property(anyDb, anyKey, anyKey, anyClock, (db, key, otherKey, clock) => {
      const token = Buffer.from(tokens.issue(addressAt(0, db, key), clock));
      if (otherKey !== key) t.is(tokens.open(addressAt(0, db, otherKey), token), undefined);
      t.is(tokens.open(addressAt(0, (db + 1) % 16, key), token), undefined);
      t.is(
        new ContextTokens(() => deriveKeys('another secret', 0).token).open(addressAt(0, db, key), token),
        undefined,
      );
    }),
  );
  t.pass();
});

test('a truncated, extended or modified context token is invalid', async (t) => {
  await fc.assert(
    fc.property(anyKey, anyClock, fc.nat(), fc.integer({ min: 1, max: 255 }), (key, clock, at, mask) => {
      const token = Buffer.from(tokens.issue(addressAt(0, 0, key), clock));
      const changed = Buffer.from(token);
      const index = at % token.length;
      changed[index] = token.readUInt8(index) ^ mask;
      t.is(tokens.open(addressAt(0, 0, key), changed), undefined);
      t.is(tokens.open(addressAt(0, 0, key), token.subarray(0, index)), undefined);
      t.is(tokens.open(addressAt(0, 0, key), Buffer.concat([token, Buffer.from('A')])), undefined);
      t.is(tokens.open(addressAt(0, 0, key), Buffer.concat([token, Buffer.from('=')])), undefined);
    }),
  );
});

test('random bytes are rejected as a context token without throwing', async (t) => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 80 }), (bytes) =>
      t.is(tokens.open(addressAt(0, 0, 'key'), Buffer.from(bytes)), undefined),
    ),
  );
});
