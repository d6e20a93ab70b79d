import test from 'ava';
import { ElementSweep } from '../../../../../cluster/repair/tombstones/element-sweep.js';
import { SWEEP_PAUSE_MS, SWEEP_PERIOD_MS } from '../../../../../cluster/repair/tombstones/limits.js';
import type { Address } from '../../../../../cluster/ring/address.js';
import { isLiveRecord } from '../../../../../cluster/storage/cache/record.js';
import { BUFFER } from '../../../../../cluster/storage/replica/replica.js';
import { type ActorId, actorBytes } from '../../../../../cluster/versioning/actor.js';
import { encodeObject } from '../../../../../cluster/versioning/codec.js';
import { encodeReplacing, newestDot } from '../../../../../cluster/versioning/encoded.js';
import { LARGE } from '../../../../../cluster/versioning/kinds.js';
import { encodeHeader } from '../../../../../cluster/versioning/large-collection.js';
import { addressAt } from '../../../address-at.js';
import { ScriptedNode } from '../../../scripted-node.js';

const ACTOR = '0a'.repeat(8) as ActorId;
const YEAR_US = 365 * 24 * 3_600 * 1_000_000;
const PAGE_MS = 100;
const THROTTLE = { admit: () => Promise.resolve(true) };

/** Opens a single node on which a string has replaced a large collection. */
async function withOrphanedRows(
  aheadUs: number,
  reconcile: 'newest' | 'siblings' = 'newest',
): Promise<{ scripted: ScriptedNode; owner: Address; sweep: ElementSweep }> {
  const scripted = await ScriptedNode.open({ nodes: 1, keyspace: { n: 1, r: 1, w: 1, reconcile } });
  const { core, node } = scripted;
  node.hybridClock.observe(node.hybridClock.nowUs() + aheadUs);
  const owner = addressAt(0, 0, 'key');
  for (const address of [owner.element('a'), owner.element('b'), owner]) {
    const dot = { actor: ACTOR, counter: node.hybridClock.next() };
    const sibling = { dot, tombstone: false, expiryMs: 0, value: Buffer.from('v') };
    const object = encodeObject({ clock: new Map([[ACTOR, dot.counter]]), siblings: [sibling] });
    node.replica.merge(address, object, BUFFER, { stored: () => undefined });
  }
  return {
    scripted,
    owner,
    sweep: new ElementSweep(
      node,
      core.large,
      { ...core.routing, reader: core.reader, verdicts: core.verdicts },
      THROTTLE,
    ),
  };
}

test('the rows of a replaced collection are deleted though counters are a year ahead of the time of day', async (t) => {
  const { scripted, owner, sweep } = await withOrphanedRows(YEAR_US);
  const { elements } = scripted.node.replica;
  t.is(elements.owners().length, 1);
  // No commands run here.
  elements.takeEmptied = () => [];
  sweep.start();
  await scripted.advance(1.5 * SWEEP_PERIOD_MS);
  t.deepEqual(elements.owners(), []);
  t.is(scripted.node.replica.peek(owner)?.includes('v'), true);
  const ended = sweep.stop();
  await scripted.world.timers.until(ended);
});

test('a failed sweep unlocks its key', async (t) => {
  const { scripted, owner, sweep } = await withOrphanedRows(0);
  const { replica } = scripted.node;
  let ended: Promise<unknown> | undefined;
  replica.elements.page = () => {
    ended = t.throwsAsync(sweep.stop(), { message: 'broken' });
    return Promise.reject(new Error('broken'));
  };
  sweep.start();
  await scripted.advance(1.5 * SWEEP_PERIOD_MS);
  t.truthy(ended);
  await ended;
  t.true(scripted.core.routing.table.isFree(owner.name));
});

test('a sweep can stop while a transaction holds the lock of its key', async (t) => {
  const { scripted, owner, sweep } = await withOrphanedRows(0);
  t.true(scripted.core.routing.table.tryLock(owner.name));
  sweep.start();
  await scripted.advance(1.5 * SWEEP_PERIOD_MS);
  await t.notThrowsAsync(scripted.world.timers.until(sweep.stop()));
});

for (const [name, isAwaited, pauseMs] of [
  ['a sweep that blocked a command pauses for as long as it held the lock', true, PAGE_MS],
  ['a sweep that blocked no command continues after the minimum pause', false, SWEEP_PAUSE_MS],
] as const) {
  test(name, async (t) => {
    const { scripted, owner, sweep } = await withOrphanedRows(0);
    const { replica, world } = scripted.node;
    const { table } = scripted.core.routing;
    const { elements } = replica;
    const page = elements.page.bind(elements);
    const beganMs: number[] = [];
    elements.takeEmptied = () => [];
    elements.page = async (of, from) => {
      beganMs.push(world.clock.nowMs());
      if (isAwaited) table.lock(owner.name, () => table.unlock(owner.name));
      await new Promise<void>((resolve) => world.timers.after(PAGE_MS, resolve));
      return page(of, from, 1);
    };
    sweep.start();
    await scripted.advance(1.5 * SWEEP_PERIOD_MS);
    const betweenMs = beganMs[1] - beganMs[0] - PAGE_MS;
    // The margin allows for store latency.
    t.true(betweenMs >= pauseMs && betweenMs < pauseMs + PAGE_MS / 2, `${betweenMs} ms`);
    await scripted.world.timers.until(sweep.stop());
  });
}

test('a collection is scanned only if its header hides a row', async (t) => {
  for (const hidesRow of [false, true]) {
    const { scripted, owner, sweep } = await withOrphanedRows(0);
    const { hybridClock, replica } = scripted.node;
    const first = newestDot(replica.peek(owner.element('a')) ?? Buffer.alloc(0));
    const value = encodeHeader({
      type: 'hash',
      hidden: new Map(hidesRow ? [[ACTOR, first.counter]] : []),
      grownFrom: new Map(),
    });
    const header = encodeReplacing(undefined, actorBytes(ACTOR), hybridClock.next(), {
      tombstone: false,
      kind: LARGE,
      expiryMs: 0,
      value,
    });
    replica.merge(owner, header, BUFFER, { stored: () => undefined });
    const page = replica.elements.page.bind(replica.elements);
    let isScanned = false;
    replica.elements.page = (...range) => {
      isScanned = true;
      return page(...range);
    };
    sweep.start();
    await scripted.advance(1.5 * SWEEP_PERIOD_MS);
    t.is<boolean, boolean>(isScanned, hidesRow);
    t.is(isLiveRecord(replica.peek(owner.element('a')) ?? Buffer.alloc(0)), !hidesRow);
    await scripted.world.timers.until(sweep.stop());
  }
});

test('a collection behind a newer string or its tombstone keeps its rows only with reconcile siblings', async (t) => {
  for (const reconcile of ['newest', 'siblings'] as const) {
    for (const tombstone of [false, true]) {
      const { scripted, owner, sweep } = await withOrphanedRows(0, reconcile);
      const { hybridClock, replica } = scripted.node;
      const value = encodeHeader({ type: 'hash', hidden: new Map(), grownFrom: new Map() });
      for (const [actor, written] of [
        [ACTOR, { tombstone: false, kind: LARGE, expiryMs: 0, value }],
        ['0b'.repeat(8) as ActorId, { tombstone, expiryMs: 0, value: Buffer.alloc(0) }],
      ] as const) {
        const object = encodeReplacing(undefined, actorBytes(actor), hybridClock.next(), written);
        replica.merge(owner, object, BUFFER, { stored: () => undefined });
      }
      replica.elements.takeEmptied = () => [];
      sweep.start();
      await scripted.advance(3 * SWEEP_PERIOD_MS);
      t.is(replica.elements.owners().length, Number(reconcile === 'siblings'), `${reconcile} ${tombstone}`);
      await scripted.world.timers.until(sweep.stop());
    }
  }
});
