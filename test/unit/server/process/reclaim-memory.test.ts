import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import test from 'ava';
import type { Timers } from '../../../../cluster/ports/timers.js';
import {
  startBufferLimiter,
  startIdleCollector,
  startMemoryReclaimer,
} from '../../../../server/process/reclaim-memory.js';

const MIB = 1024 * 1024;

/** Given the memory in use at each poll, in MiB, returns the indexes of the polls that trigger garbage collection. */
function collectedAt(held: readonly number[]): number[] {
  const timer = { stop: () => undefined };
  const collected: number[] = [];
  let poll = (): void => undefined;
  let at = 0;
  const timers: Pick<Timers, 'every'> = {
    every: (_ms, run) => {
      poll = run;
      return timer;
    },
  };
  startMemoryReclaimer(
    timers,
    () => held[at] * MIB,
    () => void collected.push(at),
  );
  for (; at < held.length; at++) poll();
  return collected;
}

test('garbage is collected once, after memory use has dropped sharply and levelled off', (t) => {
  t.deepEqual(collectedAt([10, 200, 150, 80, 10, 10, 10, 10]), [5]);
});

test('a small drop in memory use triggers no garbage collection', (t) => {
  t.deepEqual(collectedAt([200, 150, 150, 200, 120, 120]), []);
  t.deepEqual(collectedAt([6, 1, 1, 1]), []);
});

test('dead buffers are collected only if they pile up in a process that exceeds its size, with a heap that is quick to mark', (t) => {
  const collectionsOf = (residentMib: number, heapMib: number): number => {
    let [bufferMib, count, poll] = [100, 0, (): void => undefined];
    const every: Timers['every'] = (_ms, run) => {
      poll = run;
      return { stop: () => undefined };
    };
    const use = () => ({
      bufferBytes: bufferMib * MIB,
      heapBytes: heapMib * MIB,
      pageBytes: heapMib * MIB,
      residentBytes: () => residentMib * MIB,
    });
    startBufferLimiter(
      { every },
      () => 64 * MIB,
      use,
      () => {
        [bufferMib, count] = [100, count + 1];
      },
    );
    for (let left = 50; left > 0; left--, bufferMib++) poll();
    return count;
  };
  t.deepEqual([collectionsOf(320, 30), collectionsOf(300, 30), collectionsOf(320, 200)], [2, 0, 0]);
});

test('a heap that has grown is collected once, when the node falls idle', async (t) => {
  let [cpuUs, heapMib, count, poll] = [0, 30, 0, (): void => undefined];
  const every: Timers['every'] = (_ms, run) => {
    poll = run;
    return { stop: () => undefined };
  };
  const use = () => ({ heapBytes: heapMib * MIB, pageBytes: heapMib * MIB, bufferBytes: 0, residentBytes: () => 0 });
  startIdleCollector(
    { every },
    () => cpuUs,
    use,
    async () => count++,
  );
  const counts: number[] = [];
  for (const [busySeconds, mib] of [
    [0, 50],
    [10, 200],
    [0, 200],
    [0, 200],
  ]) {
    [cpuUs, heapMib] = [cpuUs + busySeconds * 1e6, mib];
    poll();
    counts.push(await Promise.resolve(count));
  }
  t.deepEqual(counts, [0, 0, 1, 1]);
});

test('the collection of an idle node frees memory silently, and keeps optimised code', async (t) => {
  const program = `
    import { startIdleCollector } from '${new URL('../../../../server/process/reclaim-memory.js', import.meta.url)}';
    let poll;
    startIdleCollector({ every: (_ms, run) => (poll = run) }, () => 0);
    globalThis.last = null;
    globalThis.last = 0;
    class Request { constructor(size) { this.size = size; } }
    const sizeOf = (request) => request.size;
    globalThis.serve = function serve(size) { globalThis.last = new Request(size); return sizeOf(last); };
    for (let size = 0; size < 1e6; size++) serve(size);
    (() => { globalThis.burst = new Array(2e7).fill(0); })();
    // As on an idle node, no collection may be in progress: a request for another would finish it in one step.
    gc();
    const timer = setInterval(() => {
      if (process.memoryUsage().heapUsed < 5e7) return clearInterval(timer);
      globalThis.last = globalThis.burst = undefined;
      poll();
    }, 50);`;
  const flags = [
    '--expose-gc',
    '--no-memory-reducer',
    '--retain-maps-for-n-gc=1000000',
    '--no-concurrent-recompilation',
    // V8 may finish while a preempted marking thread still has work, and then retains fewer maps.
    '--no-concurrent-marking',
    '--trace-deopt',
  ];
  const { stdout, stderr } = await promisify(execFile)(
    process.execPath,
    [...flags, '--input-type=module', '-e', program],
    { timeout: 120_000 },
  );
  t.is(stderr, '');
  t.notRegex(stdout, /weak objects/);
});

test('pooled pages are released once, and only if much was freed without shrinking the process', async (t) => {
  const releases = async (freedMib: number, returnedMib: number) => {
    let [heapMib, residentMib, count, poll] = [50, 400, 0, (): void => undefined];
    const every = (_ms: number, run: () => void) => {
      poll = run;
      return { stop: () => undefined };
    };
    const use = () => ({
      bufferBytes: 0,
      heapBytes: heapMib * 2 ** 20,
      pageBytes: heapMib * 2 ** 20,
      residentBytes: () => residentMib * 2 ** 20,
    });
    const collect = async () => {
      [heapMib, residentMib] = [heapMib - freedMib, residentMib - returnedMib];
    };
    startIdleCollector(
      { every },
      () => 0,
      use,
      collect,
      () => count++,
    );
    heapMib += freedMib;
    for (let polls = 0; polls < 4; polls++) await Promise.resolve(poll());
    return count;
  };
  t.deepEqual([await releases(200, 20), await releases(200, 180), await releases(60, 0)], [1, 0, 0]);
});
