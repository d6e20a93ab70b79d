import test from 'ava';
import type { World } from '../../../cluster/ports/world.js';
import { decodeStamp, encodeStamp, STAMP_BYTES } from '../../../cluster/wire/forward-stamp.js';
import type { Peer, QueryHandler } from '../../../cluster/wire/peer.js';
import { FEATURE_VERSIONS } from '../../../cluster/wire/versions.js';
import { longTest } from '../../long-test.js';
import { byMode } from '../../run-mode.js';
import { ABSENT, type Access, checkReadOrder } from '../checkers/read-order.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine, Tampering } from '../world/machine.js';
import { simulateMonotonicReads } from './monotonic-reads.js';

const FIRST_SEED = 7_000;
const SEEDS = byMode(2, 6);
/** The search for the planted fault starts here. */
const MUTATION_SEED = FIRST_SEED + 44;
const SEEDS_MAX = 200;
const DURATION_MS = 5_000;
const WITHIN_MS = 500;
const HEDGE_DELAY_MS = 45;

function access(kind: Access['kind'], value: string, startUs: number, endUs?: number, wasRetried = false): Access {
  return { kind, key: 'k', value, startUs, endUs, wasRetried, by: 'c' };
}

test('the order check detects a read older than an acknowledged write', (t) => {
  const [a, b] = [access('write', '1', 0, 10), access('write', '2', 20, 30)];
  t.deepEqual(checkReadOrder([a, b, access('read', '2', 40, 50), access('read', '1', 15, 50)]), []);
  t.regex(checkReadOrder([a, b, access('read', '1', 40, 50)])[0] ?? '', /^wrong order: read 1 of k/);
  t.is(checkReadOrder([a, b, access('read', ABSENT, 40, 50)]).length, 1);
});

test('overlapping writes may apply in either order, and an unacknowledged write at any time but only once', (t) => {
  const [a, b] = [access('write', '1', 0, 25), access('write', '2', 20, 30)];
  t.deepEqual(checkReadOrder([a, b, access('read', '1', 40, 50)]), []);
  const lost = access('write', '1', 0);
  t.deepEqual(checkReadOrder([lost, b, access('read', '1', 40, 50)]), []);
  t.is(checkReadOrder([lost, access('read', '1', 5, 10), b, access('read', '1', 40, 50)]).length, 1);
});

test('a retried write may apply again until it is acknowledged', (t) => {
  const history = [access('read', '1', 5, 10), access('write', '2', 20, 30), access('read', '1', 40, 50)];
  t.is(checkReadOrder([access('write', '1', 0, 35), ...history]).length, 1);
  t.deepEqual(checkReadOrder([access('write', '1', 0, 35, true), ...history]), []);
});

test('writes less than one message delay apart may apply in either order', (t) => {
  const [a, b] = [access('write', '1', 0, 10), access('write', '2', 20, 30)];
  t.deepEqual(checkReadOrder([a, b, access('read', '1', 40, 50)], 10), []);
  t.is(checkReadOrder([a, b, access('read', '1', 40, 50)], 9).length, 1);
});

test('the order check accepts a missing key only after a deletion', (t) => {
  const history = [access('write', '1', 0, 10), access('write', ABSENT, 20, 30), access('write', '2', 40, 50)];
  t.deepEqual(checkReadOrder([...history, access('read', ABSENT, 35, 60)]), []);
  t.is(checkReadOrder([...history, access('read', ABSENT, 60, 70)]).length, 1);
  t.deepEqual(checkReadOrder([...history, access('write', ABSENT, 51, 55), access('read', ABSENT, 60, 70)]), []);
});

test.serial('no read goes back in time while several nodes stall briefly at once', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    const { violations, answered } = await simulateMonotonicReads({ seed, durationMs: DURATION_MS });
    t.deepEqual(violations, [], `seed ${seed}`);
    t.true(answered > 100);
  }
});

longTest('forwarding a write to a second coordinator while the first may still respond is detected', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (let seed = MUTATION_SEED; seed < MUTATION_SEED + SEEDS_MAX; seed++) {
    // As during an upgrade, any primary coordinates. Otherwise only the leader would accept the write.
    const options = { seed, durationMs: DURATION_MS, protocolVersionMax: FEATURE_VERSIONS.ordering - 1 };
    const { violations } = await simulateMonotonicReads({ ...options, tampering: HEDGED_FORWARDS });
    if (violations.length === 0) continue;
    t.regex(violations[0] ?? '', /^wrong order/);
    t.deepEqual((await simulateMonotonicReads(options)).violations, []);
    t.log(`seed ${seed}`);
    return;
  }
  t.fail('no seed detected the mutation');
});

/** The mutation below also sends a slow forwarded request to a second peer, and uses the first response. */
const worlds = new Map<Machine, World>();
const HEDGED_FORWARDS: Tampering = {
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
        const once = new FirstResponse(handler);
        forward(once, body);
        timers.after(HEDGE_DELAY_MS, () => {
          const other = [...node.peers.values()].find((each) => each !== peer && each.reachable());
          const stamp = decodeStamp(body);
          if (once.isOver || other === undefined || stamp === undefined) return;
          const newStamp = encodeStamp({ ...stamp, sentUs: clock.monotonicUs(), withinMs: WITHIN_MS });
          once.awaited++;
          other.forward(once, Buffer.concat([newStamp, body.subarray(STAMP_BYTES)]));
        });
      };
    });
  },
};

class FirstResponse implements QueryHandler {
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
