/** Tests a stream dumped by Redis 8.8.0 that has idempotency IDs and entries released by `XNACK`. */

import test from 'ava';
import { NO_DOTS, RollbackLog } from '../../../../../cluster/collections/rollback-log.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import { idText } from '../../../../../server/types/stream/id.js';
import { Stream } from '../../../../../server/types/stream/stream.js';
import { dumped, restored } from './words.js';

const PAYLOAD =
  'GwEQAAAAAAAAAAEAAAAAAAAAAMM7QEIRQgAAABkABAEAAQEBgWECAAECIApADAAEIAkAASAJAAJgCUAVAANgCQr0BN3UoaIBAAAJACAPAgQB/wSBAAABoqHU3QUAAQAAAAQBAWcDAAMDAAAAAAAAAAEAAAAAAAAAAAAAAAAAAAAAAQAAAAAAAAACAAAAAAAAAAAi3dShogEAAAEAAAAAAAAAAwAAAAAAAAAAAAAAAAAAAACBf/////////8CAWMi3dShogEAACLd1KGiAQAAAQAAAAAAAAACAAAAAAAAAAAEaWRsZSTd1KGiAQAA//////////8AAgAAAAAAAAADAAAAAAAAAAAAAAAAAAAAAQAAAAAAAAAAgAABUYAHAQFwAQNvbmWBAAABoqHU3QUAAQEOAKldwjT1WNFf';
const IDMP_ENTRY_MS = 1798011411717;

function streamOf(payload: Buffer): Stream {
  const value = restored(payload, 1_000_000);
  if (typeof value === 'string') throw new Error(value);
  const dot = { actor: 'a'.repeat(16) as ActorId, counter: 1 };
  const elements = value.words.flatMap((word, at) =>
    at % 2 === 0 ? [{ name: word.toString('latin1'), value: value.words[at + 1] as Buffer, dot, expiryMs: 0 }] : [],
  );
  return new Stream(elements, new RollbackLog({ ...NO_DOTS, nextDot: () => dot }));
}

test('released entries and never-active consumers are restored', (t) => {
  const group = streamOf(Buffer.from(PAYLOAD, 'base64')).group('g');
  t.deepEqual(
    Array.from(group?.delivered ?? [], ({ id, consumer, count }) => [idText(id), consumer?.name, count]),
    [
      ['3-0', undefined, 2 ** 63],
      ['1-0', undefined, 1],
      ['2-0', 'c', 1],
    ],
  );
  t.deepEqual(
    group?.consumers().map(({ name, activeMs }) => [name, activeMs > IDMP_ENTRY_MS]),
    [
      ['c', true],
      ['idle', false],
    ],
  );
});

test('idempotency IDs survive a restore', (t) => {
  const { producers, idmpCounts } = streamOf(Buffer.from(PAYLOAD, 'base64'));
  t.deepEqual(producers.settings, { durationSeconds: 86_400, namesMax: 7 });
  t.deepEqual(idmpCounts, { first: 1, duplicates: 1 });
  const id = producers.idOf({ producer: 'p', name: 'one' }, IDMP_ENTRY_MS + 1);
  t.is(id && idText(id), `${IDMP_ENTRY_MS}-0`);
});

test('a dump for Redis 7.0 assigns released entries to a consumer with an empty name', (t) => {
  const value = restored(Buffer.from(PAYLOAD, 'base64'), 1_000_000);
  if (typeof value === 'string') return t.fail(value);
  const older = streamOf(dumped(value)).group('g');
  t.deepEqual(
    older?.consumers().map(({ name, pending }) => [name, Array.from(pending, ({ id }) => idText(id))]),
    [
      ['', ['1-0', '3-0']],
      ['c', ['2-0']],
      ['idle', []],
    ],
  );
});
