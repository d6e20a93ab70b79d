import test from 'ava';
import { Distribution } from '../../../../../server/monitoring/cluster/latency-distribution.js';

test('the packed format is the one that earlier releases send', (t) => {
  const packed = 'AAGfAcgB/gED';
  const [sent, received] = [new Distribution(), new Distribution()];
  sent.add(1, 1);
  sent.add(1000, 200);
  sent.add(60_000_000, 3);
  t.is(sent.packed(), packed);
  received.addPacked(packed);
  t.is(received.percentile(50), 981);
  t.is(received.percentile(100), 58_930_044);
});
