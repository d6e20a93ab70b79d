import test from 'ava';
import { build } from 'hdr-histogram-js';
import { parseStats, sumOf } from '../../../../../scripts/bench/background/node-stats.js';
import { outcomeTable } from '../../../../../scripts/bench/background/report.js';

test('the table shows latencies in ms and whether the repair finished', (t) => {
  const latencies = build({ numberOfSignificantValueDigits: 3 });
  for (let us = 1; us <= 10_000; us++) latencies.recordValue(us);
  const outcome = {
    setting: 'governed',
    latencies,
    errors: 2,
    seconds: 10,
    backgroundKeys: 5_000,
    repair: 'done' as const,
  };
  const others = [
    { ...outcome, repair: 'unfinished' as const },
    { ...outcome, repair: 'none' as const },
  ];
  const [, , row = '', unfinished = '', none = ''] = outcomeTable([outcome, ...others]).split('\n');
  t.deepEqual(row.split(/\s{2,}/), [
    'governed',
    '5.00 ms',
    '9.90 ms',
    '9.99 ms',
    '10.00 ms',
    '1000',
    '2',
    '500',
    'in 10.0 s',
  ]);
  t.true(unfinished.endsWith('not in 10 s'));
  t.true(none.endsWith('nothing to repair'));
});

test('parseStats reads numeric INFO fields and skips the rest', (t) => {
  const stats = parseStats('# Dynamo\r\nnode_id:ab12\r\nhints_kept:12\r\nshare:0.5\r\nzone:\r\n');
  t.deepEqual(
    [...stats],
    [
      ['hints_kept', 12],
      ['share', 0.5],
    ],
  );
  t.is(sumOf([stats, stats, new Map()], ['hints_kept', 'share']), 25);
});
