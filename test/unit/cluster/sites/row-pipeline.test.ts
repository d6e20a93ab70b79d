import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { Partitioner } from '../../../../cluster/ring/partitioner.js';
import { WINDOW_BYTES, WINDOW_ROWS } from '../../../../cluster/sites/limits.js';
import { newWindow, RowPipeline } from '../../../../cluster/sites/row-pipeline.js';

const address = new Partitioner(16).addressOf(0, Buffer.from('k'));
const rowsOf = (count: number, bytes: number) => new Array(count).fill({ address, object: Buffer.alloc(bytes - 1) });

for (const [bytes, fitting] of [
  [10, WINDOW_ROWS],
  [WINDOW_BYTES / 4, 4],
  [WINDOW_BYTES + 1, 1],
]) {
  test(`the pipelines of a link keep ${fitting} rows of ${bytes} bytes in flight`, async (t) => {
    const window = newWindow();
    let started = 0;
    let acknowledge = (): void => undefined;
    const acknowledged = new Promise<void>((resolve) => {
      acknowledge = resolve;
    });
    const pushes = [new RowPipeline(window), new RowPipeline(window)].map((pipeline) =>
      pipeline.push(rowsOf(fitting, bytes), (rows) => {
        started += rows.length;
        return acknowledged;
      }),
    );
    await setImmediate();
    t.is(started, fitting);
    acknowledge();
    await Promise.all(pushes);
    t.is(started, 2 * fitting);
  });
}

test('a failed delivery fails its pipeline and frees the window', async (t) => {
  const window = newWindow();
  const pipeline = new RowPipeline(window);
  const error = new Error('cut');
  await pipeline.push(rowsOf(1, WINDOW_BYTES), () => setImmediate().then(() => Promise.reject(error)));
  await t.throwsAsync(pipeline.drain(), { is: error });
  await t.throwsAsync(
    pipeline.push(rowsOf(1, 10), async () => undefined),
    { is: error },
  );
  await window.drained();
});
