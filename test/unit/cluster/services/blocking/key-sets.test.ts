import { setImmediate as settled } from 'node:timers/promises';
import test from 'ava';
import { Partitioner } from '../../../../../cluster/ring/partitioner.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { decodeKeys, encodeKeys } from '../../../../../cluster/services/blocking/blocking-message.js';
import { LeaderQueues, type QueueDependencies } from '../../../../../cluster/services/blocking/leader-queues.js';
import { WAITER_TTL_MS } from '../../../../../cluster/services/blocking/limits.js';
import { KeySplitter } from '../../../../../cluster/services/blocking/split-keys.js';

const NODE = 'a' as NodeId;
const address = new Partitioner(1).addressOf(0, Buffer.from('list'));
const ADDRESSES = [
  address,
  ...Array.from({ length: 299 }, (_, at) => new Partitioner(1).addressOf(0, Buffer.from(`${at}`))),
];

class Leader {
  /** Length of the list at `address`. */
  elements = 0;
  lookups = 0;
  nowUs = 0;
  written: Parameters<QueueDependencies['listen']>[0];
  sweep = (): void => undefined;
  readonly served: number[] = [];
  readonly queues = new LeaderQueues({
    clock: { nowMs: () => 0, monotonicUs: () => this.nowUs },
    missesWrites: () => false,
    versionOf: () => 0,
    timers: {
      every: (_ms: number, sweep: () => void) => {
        this.sweep = sweep;
        return { stop: () => undefined };
      },
    } as unknown as QueueDependencies['timers'],
    decodeKeys: (keys) => decodeKeys(keys, new Partitioner(1)),
    mayHold: ({ key }) => {
      this.lookups++;
      return key === address.key && this.elements > 0;
    },
    wake: async ({ id }) => {
      this.elements--;
      this.served.push(id);
      return 'served';
    },
    listen: (written) => {
      this.written = written;
    },
  });

  enter(id: number, addresses = ADDRESSES): void {
    this.queues.changeSets(NODE, { left: [], entered: [{ id, type: 'list', keys: encodeKeys(addresses) }] });
  }

  leave(id: number): void {
    this.queues.changeSets(NODE, { left: [id], entered: [] });
  }

  push(count: number): Promise<void> {
    this.written?.(address);
    this.elements += count;
    return settled();
  }
}

test('repeated waits on the same empty keys look at each key once', (t) => {
  const leader = new Leader();
  for (let id = 1; id <= 10; id++) {
    leader.enter(id);
    leader.leave(id);
  }
  t.is(leader.lookups, ADDRESSES.length);
});

test('waiters of different sets and of single keys are served in the order of their arrival', async (t) => {
  const leader = new Leader();
  leader.enter(1);
  leader.queues.enter(NODE, [{ id: 2, type: 'list', address }]);
  leader.enter(3, ADDRESSES.slice(0, 20));
  for (const id of [4, 5]) leader.enter(id);
  leader.leave(4);
  await leader.push(5);
  t.deepEqual(leader.served, [1, 2, 3, 5]);
});

test('a push before a wait wakes it, whether its set is new or known', async (t) => {
  const leader = new Leader();
  for (const id of [1, 2]) {
    await leader.push(1);
    leader.enter(id);
    await settled();
    t.is(leader.served.at(-1), id);
    leader.leave(id);
    leader.sweep();
  }
});

test('the sweep finds an element whose write was not reported', async (t) => {
  const leader = new Leader();
  leader.enter(1);
  leader.elements = 1;
  leader.sweep();
  await settled();
  t.deepEqual(leader.served, [1]);
});

test('a waiter is listed for all its keys, and expires with its key set when its node goes silent', (t) => {
  const leader = new Leader();
  leader.enter(1);
  t.is(leader.queues.awaited().length, ADDRESSES.length);
  leader.nowUs = WAITER_TTL_MS * 1000 + 1;
  leader.sweep();
  t.deepEqual(leader.queues.awaited(), []);
  t.is(leader.written, undefined);
});

test('keys are encoded regardless of their order, and again only when a leader changes', (t) => {
  let leader = NODE;
  const splitter = new KeySplitter((key) => (key === address ? leader : NODE));
  const sets = splitter.split(ADDRESSES).sets;
  t.is(splitter.split(ADDRESSES).sets, sets);
  t.deepEqual(splitter.split(ADDRESSES.toReversed()).sets, sets);
  leader = 'b' as NodeId;
  t.is(splitter.split(ADDRESSES).sets.get(leader), encodeKeys([address]));
});
