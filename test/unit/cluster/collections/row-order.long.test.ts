import test from 'ava';
import * as fc from 'fast-check';
import { SORTED_PER_STEP } from '../../../../cluster/collections/limits.js';
import { sortByRowName } from '../../../../cluster/collections/row-order.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { byMode } from '../../../run-mode.js';

const DOT = { actor: 'ff00000000000001' as ActorId, counter: 1 };
const BYTES = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', 'u', '\xff'), maxLength: 9 });

test('elements are sorted by name for any common prefix, and the sort yields between steps', async (t) => {
  const holds = fc.property(BYTES, fc.array(BYTES), fc.array(BYTES), async (start, ends, others) => {
    const first = Array.from({ length: SORTED_PER_STEP }, (_, at) => `${start}${(at * 7_919) % SORTED_PER_STEP}`);
    const names = [...new Set([...first, ...ends.map((end) => start + end), ...others])];
    const elementOf = (name: string) => ({ name, value: Buffer.from(name), dot: DOT, expiryMs: name.length });
    let pauses = 0;
    const sorted = await sortByRowName(names.map(elementOf), async () => void pauses++);
    t.deepEqual([...sorted], names.sort().map(elementOf));
    t.is(pauses, Math.ceil(names.length / SORTED_PER_STEP));
  });
  await fc.assert(holds, { numRuns: byMode(7, 30) });
});
