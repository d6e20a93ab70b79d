import test from 'ava';
import type { Link } from '../../../../cluster/ports/transport.js';
import { BatchedWriter } from '../../../../cluster/wire/batched-writer.js';
import { HELD_BYTES_MAX, HELD_FRAMES_MAX, HELD_TICKS_MAX, OUT_BYTES_FLUSH } from '../../../../cluster/wire/limits.js';

/** Wraps a writer whose ticks the test ends manually, and records the length of each write. */
class ManualTicks {
  readonly writes: number[] = [];
  readonly writer: BatchedWriter;
  #ends: (() => void)[] = [];

  constructor() {
    const timer = { stop: () => undefined };
    const timers = {
      after: () => timer,
      every: () => timer,
      endOfTick: (callback: () => void) => {
        this.#ends.push(callback);
      },
    };
    const link: Link = {
      remoteAddress: 'test:1',
      write: (bytes) => {
        this.writes.push(bytes.length);
        return true;
      },
      queuedBytes: () => 0,
      pause: () => undefined,
      resume: () => undefined,
      close: () => undefined,
    };
    this.writer = new BatchedWriter(timers, link, () => undefined);
  }

  append(frames: number, frameBytes = 10): void {
    for (let i = 0; i < frames; i++) {
      this.writer.out.claim(frameBytes);
      this.writer.appended();
    }
  }

  end(): void {
    const ends = this.#ends;
    this.#ends = [];
    for (const end of ends) end();
  }
}

test('a single frame is sent at the end of its tick', (t) => {
  const ticks = new ManualTicks();
  ticks.append(1);
  t.true(ticks.writer.pending);
  ticks.end();
  t.deepEqual(ticks.writes, [10]);
  t.false(ticks.writer.pending);
});

test('a few frames are held for one tick, and sent if it adds at most one more', (t) => {
  for (const more of [0, 1]) {
    const ticks = new ManualTicks();
    ticks.append(3);
    ticks.end();
    t.deepEqual(ticks.writes, []);
    t.true(ticks.writer.pending);
    ticks.append(more);
    ticks.end();
    t.deepEqual(ticks.writes, [30 + 10 * more]);
    t.false(ticks.writer.pending);
  }
});

test('under steady traffic, held frames are sent at the tick limit or the frame limit', (t) => {
  const ticks = new ManualTicks();
  for (let tick = 0; tick <= HELD_TICKS_MAX; tick++) {
    t.deepEqual(ticks.writes, []);
    ticks.append(2);
    ticks.end();
  }
  t.deepEqual(ticks.writes, [20 * (HELD_TICKS_MAX + 1)]);
  ticks.append(2);
  ticks.end();
  ticks.append(HELD_FRAMES_MAX - 2);
  ticks.end();
  t.deepEqual(ticks.writes.slice(1), [10 * HELD_FRAMES_MAX]);
});

test('many frames or large frames are sent at the end of their tick', (t) => {
  const ticks = new ManualTicks();
  ticks.append(HELD_FRAMES_MAX);
  ticks.end();
  ticks.append(2, HELD_BYTES_MAX / 2);
  ticks.end();
  t.deepEqual(ticks.writes, [10 * HELD_FRAMES_MAX, HELD_BYTES_MAX]);
});

test('frames flushed in mid-tick do not affect the batching of later frames', (t) => {
  const ticks = new ManualTicks();
  ticks.append(3, OUT_BYTES_FLUSH);
  t.deepEqual(ticks.writes, [OUT_BYTES_FLUSH, OUT_BYTES_FLUSH, OUT_BYTES_FLUSH]);
  ticks.append(1);
  ticks.end();
  t.deepEqual(ticks.writes.slice(3), [10]);
  ticks.append(2);
  ticks.writer.flush();
  ticks.end();
  t.deepEqual(ticks.writes.slice(4), [20]);
  t.false(ticks.writer.pending);
});
