import test from 'ava';
import * as fc from 'fast-check';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { encodeObject, objectError } from '../../../../cluster/versioning/codec.js';
import { decodeCollection, encodeCollection } from '../../../../cluster/versioning/collection.js';
import { foldSiblings } from '../../../../cluster/versioning/folded.js';
import { counterError } from '../../../../cluster/versioning/format-10/counter.js';
import { COLLECTION } from '../../../../cluster/versioning/kinds.js';
import {
  join,
  NEVER_WRITTEN,
  put,
  truncateClock,
  type VersionedObject,
} from '../../../../cluster/versioning/object.js';
import { byMode } from '../../../run-mode.js';
import { addToSums, incrementCounter } from './format-10-writers.js';

const KINDS = ['INCRBY', 'HINCRBY', 'ZINCRBY'] as const;
const GRACE = 1_000_000;
const MISSING: VersionedObject = { clock: new Map(), siblings: [] };
const TOMBSTONE = { tombstone: true, expiryMs: 0, value: Buffer.alloc(0) };

let now = 10 * GRACE;
const newId = () => (++now).toString(16).padStart(16, '0') as ActorId;

/** One site's replica of a number. */
class Site {
  object = MISSING;
  actor = newId();

  /** A site without an `id` writes as an unlinked cluster does. */
  constructor(
    readonly kind: (typeof KINDS)[number] = 'INCRBY',
    readonly id: ActorId | null = newId(),
  ) {}

  get newest() {
    return foldSiblings(this.object.siblings, 0).at(0);
  }

  get value(): number {
    const { newest, kind } = this;
    if (newest === undefined || kind === 'INCRBY') return Number(newest?.value.toString() ?? 0);
    const [{ value }] = decodeCollection(newest.value).elements;
    return kind === 'ZINCRBY' ? value.readDoubleLE(0) : Number(value.toString());
  }

  /** With `recreates`, the element is removed first. */
  add(by: number, recreates = false): void {
    const dot = { actor: this.actor, counter: ++now };
    const site = this.id === null ? undefined : { id: this.id, reapedBefore: now - GRACE };
    if (this.kind === 'INCRBY') {
      const env = { nowMs: 0, newestDecides: true, actor: this.actor, absentOrigin: NEVER_WRITTEN, site };
      const written = incrementCounter(this.newest, { units: BigInt(by), scale: 0 }, env);
      this.object = put(this.object, undefined, { ...written, value: Buffer.from(written.value), dot });
      return;
    }
    const type = this.kind === 'ZINCRBY' ? 'zset' : 'hash';
    const before = this.newest && decodeCollection(this.newest.value);
    const sum = (recreates ? 0 : this.value) + by;
    const number = type === 'zset' ? Buffer.from(Float64Array.of(sum).buffer) : Buffer.from(`${sum}`);
    const sums = addToSums(type, recreates ? undefined : before?.elements[0], `${by}`, dot, site?.id);
    const elements = [{ name: 'field', value: number, dot, expiryMs: 0, ...(sums && { sums }) }];
    const value = encodeCollection({ type, clock: new Map(before?.clock).set(dot.actor, dot.counter), elements });
    this.object = put(this.object, undefined, { tombstone: false, kind: COLLECTION, expiryMs: 0, value, dot });
  }

  /** Each of `count` new actors adds 1. */
  restart(count: number): void {
    for (let left = count; left > 0; left--) {
      this.actor = newId();
      this.add(1);
    }
  }

  delete(): void {
    this.object = put(this.object, undefined, { ...TOMBSTONE, dot: { actor: this.actor, counter: ++now } });
  }

  receive({ object }: Pick<Site, 'object'>): this {
    this.object = join(this.object, object);
    return this;
  }
}

const STEP = fc.record({
  at: fc.nat(2),
  actor: fc.nat(39),
  by: fc.integer({ min: -9, max: 9 }),
  receives: fc.option(fc.nat(), { freq: 2 }),
});

for (const kind of KINDS) {
  test(`${kind} at three sites adds up, whichever actors write and however late or often versions arrive`, async (t) => {
    await fc.assert(
      fc.property(fc.array(STEP, { minLength: 100, maxLength: 200, size: 'max' }), (steps) => {
        const sites = [new Site(kind), new Site(kind), new Site(kind)];
        const actors = sites.map(() => Array.from({ length: 40 }, newId));
        const versions = [MISSING];
        for (const { at, actor, by, receives } of steps) {
          const site = sites[at];
          if (receives !== null) site.receive({ object: versions[receives % versions.length] });
          site.actor = actors[at][actor];
          site.add(by);
          // Truncation lets superseded versions return as siblings.
          site.object = truncateClock(site.object, 10, () => true);
          versions.push(site.object);
        }
        const sum = steps.reduce((total, { by }) => total + by, 0);
        for (const site of sites) for (const other of sites) site.receive(other);
        return sites.every(({ value, object }) => value === sum && objectError(encodeObject(object)) === undefined);
      }),
      { numRuns: byMode(5, 25), endOnFailure: true },
    );
    t.pass();
  });

  test(`${kind} stays exact when two sites each pass 64 actors during a cut, but only with site ids`, (t) => {
    const sumAfterCut = (id?: null): number => {
      const [a, b] = [new Site(kind, id), new Site(kind, id)];
      a.restart(3);
      b.receive(a).restart(70);
      a.restart(80);
      return a.receive(b).value;
    };
    t.is(sumAfterCut(), 153);
    t.is(sumAfterCut(null), 83);
  });

  test(`${kind} keeps the increments of a partitioned leader while the rest of its site compacts`, (t) => {
    for (let actors = 18; actors < 30; actors++) {
      const leader = new Site(kind);
      leader.restart(actors);
      const rest = new Site(kind, leader.id).receive(leader);
      rest.restart(3);
      leader.add(100);
      t.is(rest.receive(leader).value, actors + 103);
    }
  });
}

test('a field that one site removes and recreates does not get its compacted increments back', (t) => {
  const [a, b] = [new Site('HINCRBY'), new Site('HINCRBY')];
  a.restart(30);
  b.receive(a).add(100, true);
  a.restart(1);
  t.is(a.receive(b).value, 101);
});

test('the increments of a recreated field are not mistaken for those that were compacted before', (t) => {
  const [a, b] = [new Site('HINCRBY'), new Site('HINCRBY')];
  a.restart(30);
  b.receive(a).add(1_000);
  a.add(100, true);
  a.restart(10);
  t.is(a.receive(b).value, 1_110);
});

test('eight sites fit into a counter that had 64 actors before they were linked', (t) => {
  const before = new Site('INCRBY', null);
  before.restart(64);
  const sites = Array.from({ length: 8 }, () => new Site().receive(before));
  for (const site of sites) site.restart(24);
  const [first, second] = sites;
  for (const site of sites) first.receive(site);
  first.add(1);
  second.add(1);
  t.is(first.receive(second).value, 64 + 8 * 24 + 2);
});

test('increments add up after only one site has reaped the tombstone, but only with site ids', (t) => {
  const sumsAfterReaping = (id?: null): number[] => {
    const [a, b] = [new Site('INCRBY', id), new Site('INCRBY', id)];
    a.delete();
    now += 2 * GRACE;
    b.add(10);
    const withTombstone = new Site().receive(a).receive(b).value;
    a.add(1);
    a.receive(b).add(1);
    b.add(10);
    return [withTombstone, a.receive(b).value];
  };
  t.deepEqual(sumsAfterReaping(), [10, 22]);
  t.deepEqual(sumsAfterReaping(null), [0, 2]);
});

test('a deleted count does not return after a cut that outlasts the grace period', (t) => {
  const [a, b, c] = [new Site(), new Site(), new Site()];
  a.add(100);
  b.receive(a);
  a.delete();
  now += 2 * GRACE;
  c.add(1);
  b.receive(c).add(1);
  t.true(a.receive(b).newest?.tombstone);
});

test('truncated site fields are rejected', (t) => {
  const site = new Site();
  site.restart(30);
  site.add(300);
  const [{ value }] = site.object.siblings;
  t.is(counterError(value), undefined);
  t.is(counterError(value.subarray(0, -1)), 'trailing bytes after the counter');
});
