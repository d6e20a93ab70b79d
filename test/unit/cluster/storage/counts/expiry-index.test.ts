import test from 'ava';
import * as fc from 'fast-check';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import { Address } from '../../../../../cluster/ring/address.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { ExpiryIndex } from '../../../../../cluster/storage/counts/expiry-index.js';
import { EXPIRY_ROWS } from '../../../../../cluster/storage/counts/limits.js';
import { MemoryStore } from '../../../../simulation/world/memory-store.js';

test('the expiry index returns every key, also an overdue one, and never reads behind its last page', async (t) => {
  /** Each round adds one batch that expires this many seconds from now, and then reads some pages. */
  const round = fc.record({ inS: fc.integer({ min: -5, max: 3 }), pages: fc.nat(3) });
  const run = fc.property(fc.array(round, { maxLength: 8 }), async (rounds) => {
    const timers = new NodeTimers();
    const store = new MemoryStore(timers);
    const index = new ExpiryIndex(store, timers);
    const starts: Buffer[] = [];
    const scan = store.scan.bind(store);
    store.scan = (from, to) => {
      starts.push(from);
      return scan(from, to);
    };
    const left = new Set<string>();
    let nowS = 1_000;
    const sweep = async (pages: number): Promise<void> => {
      await new Promise((resolve) => store.write([], false, resolve));
      for (let page = 0; page < pages; page++) {
        const due = await index.readExpired(nowS * 1000);
        for (const { address } of due) t.true(left.delete(address.key));
        await index.remove(due);
      }
    };
    for (const { inS, pages } of rounds) {
      for (let at = 0; at < EXPIRY_ROWS; at++) {
        left.add(`${nowS}:${at}`);
        index.add(new Address((at % 4) as Partition, 0, `${nowS}:${at}`), (nowS + inS) * 1000);
      }
      await sweep(pages);
      nowS++;
    }
    nowS += 10;
    await sweep(rounds.length);
    index.stop();
    t.is(left.size, 0);
    t.deepEqual(starts, starts.toSorted(Buffer.compare));
    if (rounds.length > 1) t.notDeepEqual(starts.at(-1), starts[0]);
  });
  await fc.assert(run, { numRuns: 50 });
});
