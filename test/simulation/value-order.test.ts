import test from 'ava';
import type { World } from '../../cluster/ports/world.js';
import { decodeStamp, encodeStamp, STAMP_BYTES } from '../../cluster/wire/forward-stamp.js';
import type { Peer, QueryHandler } from '../../cluster/wire/peer.js';
import { byMode } from '../run-mode.js';
import { BUSY_MS } from './busy.js';
import type { Machine, Tampering } from './machine.js';
import { ABSENT, type Access, wrongOrders } from './order.js';
import { simulateRising } from './rising.js';

const FIRST_SEED = 7_000;
const SEEDS = byMode(2, 12);
/** The search for the planted fault starts here. */
const SHOWING_SEED = FIRST_SEED + 36;
const SEEDS_MAX = 200;
const DURATION_MS = 5_000;
const WITHIN_MS = 500;
const PATIENCE_MS = 45;

function access(kind: Access['kind'], value: string, startUs: number, endUs?: number, ranAgain = false): Access {
  return { kind, key: 'k', value, startUs, endUs, ranAgain, by: 'c' };
}

test('a read that goes back behind an acknowledged write is found', (t) => {
  const [a, b] = [access('write', '1', 0, 10), access('write', '2', 20, 30)];
  t.deepEqual(wrongOrders([a, b, access('read', '2', 40, 50), access('read', '1', 15, 50)]), []);
  t.regex(wrongOrders([a, b, access('read', '1', 40, 50)])[0] ?? '', /^wrong order: read 1 of k/);
  t.is(wrongOrders([a, b, access('read', ABSENT, 40, 50)]).length, 1);
});

test('writes that overlap may come in either order, and one without an answer at any time, but once', (t) => {
  const [a, b] = [access('write', '1', 0, 25), access('write', '2', 20, 30)];
  t.deepEqual(wrongOrders([a, b, access('read', '1', 40, 50)]), []);
  const lost = access('write', '1', 0);
  t.deepEqual(wrongOrders([lost, b, access('read', '1', 40, 50)]), []);
  t.is(wrongOrders([lost, access('read', '1', 5, 10), b, access('read', '1', 40, 50)]).length, 1);
});

test('a write that was run again is over only with its answer', (t) => {
  const story = [access('read', '1', 5, 10), access('write', '2', 20, 30), access('read', '1', 40, 50)];
  t.is(wrongOrders([access('write', '1', 0, 35), ...story]).length, 1);
  t.deepEqual(wrongOrders([access('write', '1', 0, 35, true), ...story]), []);
});

test('writes that follow each other faster than messages may come in either order', (t) => {
  const [a, b] = [access('write', '1', 0, 10), access('write', '2', 20, 30)];
  t.deepEqual(wrongOrders([a, b, access('read', '1', 40, 50)], 10), []);
  t.is(wrongOrders([a, b, access('read', '1', 40, 50)], 9).length, 1);
});

test('a key that was deleted again may be absent', (t) => {
  const story = [access('write', '1', 0, 10), access('write', ABSENT, 20, 30), access('write', '2', 40, 50)];
  t.deepEqual(wrongOrders([...story, access('read', ABSENT, 35, 60)]), []);
  t.is(wrongOrders([...story, access('read', ABSENT, 60, 70)]).length, 1);
  t.deepEqual(wrongOrders([...story, access('write', ABSENT, 51, 55), access('read', ABSENT, 60, 70)]), []);
});

test.serial('no read goes back in time while several nodes stall briefly at once', async (t) => {
  t.timeout(BUSY_MS);
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    const { violations, answered } = await simulateRising({ seed, durationMs: DURATION_MS });
    t.deepEqual(violations, [], `seed ${seed}`);
    t.true(answered > 100);
  }
});

test.serial('a write that a second coordinator is given while the first may yet answer is found', async (t) => {
  t.timeout(BUSY_MS);
  for (let seed = SHOWING_SEED; seed < SHOWING_SEED + SEEDS_MAX; seed++) {
    const { violations } = await simulateRising({ seed, durationMs: DURATION_MS, tampering: IMPATIENT });
    if (violations.length === 0) continue;
    t.regex(violations[0] ?? '', /^wrong order/);
    t.log(`seed ${seed}`);
    return;
  }
  t.fail('no seed shows it');
});

/** What takes longer than a moment is asked of another peer too, and the first answer counts. */
const worlds = new Map<Machine, World>();
const IMPATIENT: Tampering = {
  world(machine, world) {
    worlds.set(machine, world);
    return world;
  },
  node(machine, node) {
    const world = worlds.get(machine);
    if (world === undefined) throw new Error('a node is without a world');
    const { clock, timers } = world;
    node.peers.onAdded((peer) => {
      const forward = peer.forward.bind(peer);
      peer.forward = (handler, body) => {
        const once = new FirstAnswer(handler);
        forward(once, body);
        timers.after(PATIENCE_MS, () => {
          const other = [...node.peers.values()].find((each) => each !== peer && each.reachable());
          const stamp = decodeStamp(body);
          if (once.isOver || other === undefined || stamp === undefined) return;
          const again = encodeStamp({ ...stamp, sentUs: clock.monotonicUs(), withinMs: WITHIN_MS });
          once.awaited++;
          other.forward(once, Buffer.concat([again, body.subarray(STAMP_BYTES)]));
        });
      };
    });
  },
};

class FirstAnswer implements QueryHandler {
  awaited = 1;
  isOver = false;

  constructor(readonly handler: QueryHandler) {}

  forwardReplied(peer: Peer, body: Buffer): void {
    if (this.isOver) return;
    this.isOver = true;
    this.handler.forwardReplied(peer, body);
  }

  failed(peer: Peer, reason: 'unreachable' | 'timeout' | 'refused'): void {
    if (--this.awaited > 0 || this.isOver) return;
    this.isOver = true;
    this.handler.failed(peer, reason);
  }
}
