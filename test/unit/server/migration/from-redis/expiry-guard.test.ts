import test from 'ava';
import { ExpiryGuard, mayHaveExpired } from '../../../../../server/migration/from-redis/expiry-guard.js';
import { TIMED_HASH } from '../../../../../server/types/hash/timed-rdb.js';

/** Returns the expiry probes for a command whose keys are its first `keyCount` arguments. */
function probes(guard: ExpiryGuard, command: string, keyCount = 1): string[] {
  const words = command.split(' ').map((word) => Buffer.from(word));
  return guard.probesFor(String(words[0]), words, words.slice(1, 1 + keyCount)).map((probe) => probe.join(' '));
}

test('only commands that depend on a key that had a TTL are probed', (t) => {
  const guard = new ExpiryGuard();
  t.deepEqual(probes(guard, 'incr k'), []);
  t.deepEqual(probes(guard, 'set k 1 PXAT 5'), []);
  t.deepEqual(probes(guard, 'incr k'), ['PEXPIRETIME k']);
  t.deepEqual(probes(guard, 'set k 1 KEEPTTL'), ['PEXPIRETIME k']);
  t.deepEqual(probes(guard, 'set k 1'), []);
  t.deepEqual(probes(guard, 'rename k other', 2), ['PEXPIRETIME k']);
  t.deepEqual(probes(guard, 'append other x'), ['PEXPIRETIME other']);
});

test('the fields that a command reads are probed in a hash that had field TTLs', (t) => {
  const guard = new ExpiryGuard();
  guard.noteValue(Buffer.from('h'), 0, TIMED_HASH);
  t.deepEqual(probes(guard, 'hset h f 1'), ['PEXPIRETIME h']);
  t.is(probes(guard, 'hincrby h f 1').at(-1), 'HPEXPIRETIME h FIELDS 1 f');
  t.is(probes(guard, 'hsetex h KEEPTTL FIELDS 2 f 1 g 2').at(-1), 'HPEXPIRETIME h FIELDS 2 f g');
  t.deepEqual(probes(guard, 'hpexpireat new 5 FIELDS 1 f'), []);
  t.is(probes(guard, 'hpersist new FIELDS 2 f g').at(-1), 'HPEXPIRETIME new FIELDS 2 f g');
});

test('a resumed copy probes every key if the source has any TTL', (t) => {
  const guard = new ExpiryGuard();
  guard.noteUnseen('db0:keys=5,expires=0,avg_ttl=0,subexpiry=0');
  t.deepEqual(probes(guard, 'hincrby h f 1'), []);
  guard.noteUnseen('db0:keys=5,expires=2,avg_ttl=9,subexpiry=0');
  t.deepEqual(probes(guard, 'hincrby h f 1'), ['PEXPIRETIME h']);
  guard.noteUnseen('db0:keys=5,expires=0,avg_ttl=0,subexpiry=1');
  t.is(probes(guard, 'hincrby h f 1').length, 2);
});

test('a missing key or field, or one that is about to expire, fails its probe', (t) => {
  const replies = [-1, 99_000, [-1, 99_000], -2, 10_500, [-1, -2]];
  t.deepEqual(
    replies.map((reply) => mayHaveExpired(reply, 10_000)),
    [false, false, false, true, true, true],
  );
});
