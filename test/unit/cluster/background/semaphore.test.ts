import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { Semaphore } from '../../../../cluster/background/semaphore.js';

test('the semaphore is FIFO, and admits a weight above its capacity only when idle', async (t) => {
  const semaphore = new Semaphore(10);
  const admitted: number[] = [];
  for (const weight of [4, 6, 50, 1]) void semaphore.acquire(weight).then(() => admitted.push(weight));
  for (const [released, expected] of [
    [4, [4, 6]],
    [6, [4, 6, 50]],
    [50, [4, 6, 50, 1]],
  ] as const) {
    semaphore.release(released);
    await setImmediate();
    t.deepEqual(admitted, [...expected]);
  }
});
