import test from 'ava';
import { measureScale, scaleTable } from '../../../../../scripts/experiments/ring-study/scale.js';

test('the membership log grows with nodes, ownership data also with partitions, and gossip with neither', (t) => {
  const few = measureScale(5, 64, 1);
  const many = measureScale(20, 64, 1);
  const finer = measureScale(20, 128, 1);
  t.true(Math.abs(many.historyBytes / few.historyBytes - 4) < 0.1);
  t.is(finer.ownershipBytes - many.ownershipBytes, 20 * 8);
  t.is(many.gossipBytesPerSecond, few.gossipBytesPerSecond);
  t.is(finer.gossipBytesPerSecond, few.gossipBytesPerSecond);
  t.true(few.gossipBytesPerSecond < 200);
});

test('the scale table shows exact byte counts and times in milliseconds', (t) => {
  const row = {
    nodes: 1_000,
    historyBytes: 81_000,
    ownershipBytes: 554_000,
    gossipBytesPerSecond: 81,
    foldMs: 3_210.4,
    eventMs: 4.25,
  };
  const [, , line = ''] = scaleTable([row]).split('\n');
  t.regex(line, /^1,000 +81,000 +554,000 +81 +3210 +4\.3$/);
});
