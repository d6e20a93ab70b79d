import test from 'ava';
import { LatencySpikes } from '../../../../../server/monitoring/node/latency-spikes.js';

function watched(thresholdMs: number) {
  const clock = { ms: 1_000_000, nowMs: () => clock.ms, monotonicUs: () => clock.ms * 1000 };
  return { clock, spikes: new LatencySpikes(clock, () => thresholdMs) };
}

test('only durations at or above the threshold are recorded as spikes', (t) => {
  const { spikes } = watched(5);
  spikes.record('command', 4_999);
  t.deepEqual(spikes.all(), []);
  spikes.record('command', 5_000);
  t.deepEqual(spikes.series('command'), { event: 'command', spikes: [{ atS: 1000, ms: 5 }], maxMs: 5 });
});

test('a threshold of 0 disables spike recording', (t) => {
  const { spikes } = watched(0);
  spikes.record('command', 60_000_000);
  t.deepEqual(spikes.all(), []);
});

test('only the longest spike in each second is kept', (t) => {
  const { spikes } = watched(1);
  for (const ms of [7, 9, 8]) spikes.record('command', ms * 1000);
  t.deepEqual(spikes.series('command')?.spikes, [{ atS: 1000, ms: 9 }]);
});

test('the last 160 spikes and the all-time maximum are kept', (t) => {
  const { clock, spikes } = watched(1);
  for (let at = 0; at < 200; at++) {
    spikes.record('command', (500 - at) * 1000);
    clock.ms += 1000;
  }
  const series = spikes.series('command');
  t.is(series?.spikes.length, 160);
  t.deepEqual(series?.spikes[0], { atS: 1040, ms: 460 });
  t.is(series?.maxMs, 500);
});

test("reset clears an event's spikes", (t) => {
  const { spikes } = watched(1);
  spikes.record('command', 2000);
  t.true(spikes.reset('command'));
  t.false(spikes.reset('command'));
  t.deepEqual(spikes.all(), []);
});
