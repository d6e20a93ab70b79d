/** Compares the writes that edit bytes and skip merging with those that decode and merge everything. */
import assert from 'node:assert/strict';
import test from 'ava';
import * as fc from 'fast-check';
import { loggedWrite } from '../../../../cluster/collections/closing.js';
import { runToCompletion } from '../../../../cluster/collections/key-command.js';
import { OneRow } from '../../../../cluster/collections/one-row.js';
import { actorBytes } from '../../../../cluster/versioning/actor.js';
import type { Written } from '../../../../cluster/versioning/codec.js';
import { decodeCollection } from '../../../../cluster/versioning/collection.js';
import { encodeReplacing } from '../../../../cluster/versioning/encoded.js';
import {
  deleteCollections,
  expireCollection,
  writeCollection,
} from '../../../../cluster/versioning/merging/collection-write.js';
import { expirePlainString, writeString } from '../../../../cluster/versioning/merging/string-write.js';
import type { Sibling } from '../../../../cluster/versioning/object.js';
import { byMode, SEED } from '../../../run-mode.js';
import { Prng } from '../../../simulation/world/prng.js';
import { COMMANDS, heldOf, meet, requestOf, Side } from '../collections/partition-side.js';
import { updateEnv } from '../updates/update-env.js';
import { ACTORS } from './objects.js';

/** A deleted string changes no collection, but makes a write take the general path. */
const BYSTANDER: Sibling = {
  dot: { actor: ACTORS[0], counter: 0 },
  tombstone: true,
  expiryMs: 0,
  value: Buffer.alloc(0),
};
/** `f` stands for a name, `v` for a value and `n` for a number. */
const TEMPLATES = {
  hash: ['HSET f v f n', 'HINCRBY f n', 'HINCRBY f n', 'HDEL f', 'HEXPIRE 99 FIELDS 1 f', 'HPERSIST FIELDS 1 f'],
  set: ['SADD f f f', 'SREM f'],
  zset: ['ZADD n f n f', 'ZINCRBY n f', 'ZREM f', 'ZPOPMIN'],
  list: ['LPUSH v', 'RPUSH n v', 'LPOP', 'LSET n v', 'LINSERT AFTER n v', 'LREM 1 n'],
};

function wordsOf(random: Prng, template: string): string[] {
  const fill: Record<string, () => string> = {
    f: () => `${random.below(24)}`.padEnd(random.chance(0.05) ? random.between(127, 128) : 0),
    v: () => 'v'.repeat(random.pick([0, 1, 9, 127, 128, random.chance(0.1) ? 16_384 : 300])),
    n: () => `${random.below(5)}`,
  };
  const [name, ...rest] = template.split(' ').map((word) => fill[word]?.() ?? word);
  return [name, 'k', ...rest];
}

/** Returns both results of a random write, or none if it has changed nothing. */
function writeTwice(random: Prng, side: Side, type: keyof typeof TEMPLATES): Written[] {
  const held = heldOf(side.object);
  const { newest, stored } = held;
  const both = [stored, [...stored, BYSTANDER]];
  if (newest !== undefined && random.chance(0.15)) {
    const [revision, expiryMs] = [side.revision(side.nextDot()), random.pick([0, 5_000, 500_000, -1])];
    return both.map((siblings) =>
      expiryMs < 0 ? deleteCollections(siblings, revision) : expireCollection(siblings, newest, expiryMs, revision),
    );
  }
  const live = OneRow.open(COMMANDS.types.get(type) ?? assert.fail(), held, side) ?? assert.fail();
  if (type !== 'zset' && newest) assert.deepEqual([...live.each()], decodeCollection(newest.value).elements);
  for (let left = random.pick([1, 1, 3, 30]); left > 0; left--) {
    live.log.beginCommand();
    const reply = COMMANDS.decode(requestOf(wordsOf(random, random.pick(TEMPLATES[type])))).run(live, side);
    if (!Buffer.isBuffer(reply)) runToCompletion(reply);
  }
  if (!live.isChanged) return [];
  return [
    live.encode(),
    writeCollection(both[1], loggedWrite(type, held, live.log), [...live.each()], side.revision(live.lastDot)),
  ];
}

for (const type of ['hash', 'set', 'zset', 'list'] as const) {
  test(`a write to a ${type} gives the bytes of the general merge`, (t) => {
    for (let seed = SEED; seed < SEED + byMode(8, 32); seed++) {
      const random = new Prng(seed);
      const sides = ACTORS.slice(0, random.between(1, ACTORS.length)).map((actor) => new Side(actor));
      for (let step = 0; step < 60; step++) {
        const side = random.pick(sides);
        if (random.chance(0.5)) meet(side, random.pick(sides));
        const [fast, general] = writeTwice(random, side, type);
        assert.deepEqual(fast, general, `seed ${seed}, step ${step}`);
        if (fast)
          side.object = encodeReplacing(side.object ?? undefined, actorBytes(side.actor), side.nextDot().counter, fast);
      }
      t.truthy(sides[0].object);
    }
  });
}

test('a change of the TTL of a plain string gives the bytes of the general merge', async (t) => {
  const dot = fc.record({ actor: fc.constantFrom(...ACTORS), counter: fc.integer({ min: 1, max: 9 }) });
  const expiry = fc.constantFrom(0, 1_001, 5_000);
  const write = fc.record({ dot, aheadMs: fc.constantFrom(0, 3), prunable: fc.nat(20) });
  await fc.assert(
    fc.property(dot, fc.string(), expiry, expiry, write, (origin, text, oldMs, expiryMs, circumstances) => {
      const value = Buffer.from(text);
      const before: Sibling = { dot: origin, tombstone: false, expiryMs: oldMs, value };
      const revision = { ...updateEnv(1_000).revise(), ...circumstances };
      t.deepEqual(
        expirePlainString(before, expiryMs, revision),
        writeString([before], { before, value, intent: { kind: 'expire' }, expiryMs }, revision),
      );
    }),
  );
});
