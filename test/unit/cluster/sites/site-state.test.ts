import test from 'ava';
import * as fc from 'fast-check';
import { decode, encode } from '../../../../cluster/bytes/codecs.js';
import { joinSiteStates, linksOf, SITE_STATE, UNLINKED } from '../../../../cluster/sites/site-state.js';
import type { SiteId } from '../../../../cluster/versioning/actor.js';

const small = fc.nat(2);
const id = small.map((digit) => `${digit}`.repeat(16) as SiteId);
const text = fc.constantFrom('a', 'b');
const mapWith = <K, V>(key: fc.Arbitrary<K>, value: fc.Arbitrary<V>) =>
  fc.array(fc.tuple(key, value)).map((entries) => new Map(entries));
const state = fc
  .record({
    since: fc.constantFrom(1, 1, 1, 2),
    id: fc.constant(UNLINKED.id),
    table: mapWith(
      id,
      fc.record({
        version: small,
        name: text,
        number: small,
        partitionCount: fc.constant(8),
        addresses: fc.constant([]),
        isRemoved: fc.boolean(),
      }),
    ),
    homes: mapWith(text, fc.record({ term: small, site: id, isActive: fc.boolean() })),
    tokens: mapWith(id, fc.record({ generation: small, current: text, previous: text })),
    progress: mapWith(id, fc.record({ sent: small, received: small, spread: small })),
    removedBy: fc.array(id),
    checkpoint: fc.record({ at: small, horizon: small, reapableBefore: small }),
  })
  .map((each) => decode(SITE_STATE, encode(SITE_STATE, joinSiteStates(each, each))));

test('site states merge to the same result in any order, and a repeated merge changes nothing', async (t) => {
  await fc.assert(
    fc.property(state, state, state, (a, b, c) => {
      const all = joinSiteStates(joinSiteStates(a, b), c);
      t.deepEqual(joinSiteStates(joinSiteStates(c, b), a), all);
      t.is(joinSiteStates(all, b), all);
    }),
  );
});

test('no merge undoes the removal of a site', async (t) => {
  await fc.assert(
    fc.property(state, state, (a, b) => {
      const links = linksOf(joinSiteStates(a, { ...b, since: a.since }));
      t.false([...a.table].some(([site, { isRemoved }]) => isRemoved && links.has(site)));
    }),
  );
});
