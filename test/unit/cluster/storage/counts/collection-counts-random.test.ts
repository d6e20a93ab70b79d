import assert from 'node:assert/strict';
import test from 'ava';
import { Address } from '../../../../../cluster/ring/address.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { CollectionCounts, checksumTerm } from '../../../../../cluster/storage/counts/collection-counts.js';
import { countedDot } from '../../../../../cluster/storage/counts/counted-dot.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import { encodeObject, type ObjectBytes } from '../../../../../cluster/versioning/codec.js';
import { versionFingerprint } from '../../../../../cluster/versioning/encoded.js';
import { newerDotFirst, type VersionVector } from '../../../../../cluster/versioning/object.js';
import { isHidden, stagingActorsOf } from '../../../../../cluster/versioning/staged-rows.js';
import { byMode, SEED } from '../../../../run-mode.js';
import { Prng } from '../../../../simulation/world/prng.js';

const PARTITION = 0 as Partition;
const OWNER = new Address(PARTITION, 0, 'set');
const WRITER = 'a'.repeat(16) as ActorId;
const ACTORS = [WRITER, 'b'.repeat(16) as ActorId, ...stagingActorsOf(WRITER)];
const NAMES = ['a', 'b', 'c'];
const COUNTER_MAX = 6;
const HISTORIES = byMode(2_000, 20_000);

/** A row with one version, or with concurrent versions of two actors. */
function randomRow(random: Prng): ObjectBytes {
  const dots = [...new Set([random.pick(ACTORS), random.pick(ACTORS)])]
    .slice(0, random.between(1, 2))
    .map((actor) => ({ actor, counter: random.between(1, COUNTER_MAX) }))
    .sort(newerDotFirst);
  return encodeObject({
    clock: new Map(dots.map(({ actor, counter }) => [actor, counter])),
    siblings: dots.map((dot) => ({ dot, tombstone: false, expiryMs: 0, value: Buffer.alloc(0) })),
  });
}

function countOf(rows: readonly (readonly [string, ObjectBytes])[]): { count: number; sum: number } {
  const terms = rows.map(([name, row]) => checksumTerm(OWNER.element(name), versionFingerprint(row)));
  return { count: rows.length, sum: terms.reduce((sum, term) => sum ^ term, 0) >>> 0 };
}

test(`a known summary equals a recount after any rows, headers and packing (seed ${SEED})`, (t) => {
  let known = 0;
  for (let seed = SEED; seed < SEED + HISTORIES; seed++) {
    const random = new Prng(seed);
    const counts = new CollectionCounts(1, 'secret');
    counts.begin(PARTITION);
    counts.complete(PARTITION);
    const rows = new Map<string, ObjectBytes>();
    let hidden: VersionVector = new Map();
    const add = (name: string, row: ObjectBytes, change: 1 | -1): void => {
      const element = OWNER.element(name);
      if (change === 1) counts.wroteRow(element, row, true);
      counts.add(element, change, versionFingerprint(row), counts.dotOf(element, row), 0, row);
    };
    for (let step = 0; step < 12; step++) {
      if (random.chance(0.6)) {
        const [name, row] = [random.pick(NAMES), randomRow(random)];
        const before = rows.get(name);
        if (before !== undefined) add(name, before, -1);
        add(name, row, 1);
        rows.set(name, row);
      } else {
        hidden = new Map(random.chance(0.9) ? hidden : []);
        for (const actor of ACTORS)
          if (random.chance(0.4)) hidden = new Map(hidden).set(actor, (hidden.get(actor) ?? 0) + random.between(1, 2));
      }
      const before = counts.table.get(OWNER);
      if (seed % 2 === 0) counts.table.pack(OWNER);
      assert.deepEqual(counts.table.get(OWNER), before);
      counts.hideByHeader(OWNER, hidden);
      const visible = countOf([...rows].filter(([, row]) => !isHidden(hidden, countedDot(row, hidden))));
      const summary = counts.summary(OWNER);
      if (summary === undefined) {
        const read = counts.read(OWNER);
        for (const [name, row] of rows) counts.wroteRow(OWNER.element(name), row, true);
        counts.end(OWNER, read, { all: countOf([...rows]), visible, first: undefined, last: undefined });
        continue;
      }
      known++;
      if (summary.count !== visible.count || summary.sum !== visible.sum)
        t.deepEqual(summary, visible, `step ${step} of seed ${seed}`);
    }
  }
  t.true(known > 6 * HISTORIES, 'most steps need no recount');
});
