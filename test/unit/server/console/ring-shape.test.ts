import test from 'ava';
import { partitionsPath, shareSpans } from '../../../../server/console/ring-shape.js';

test('neighbouring partitions make one arc, clockwise from the top', (t) => {
  const arc = 'A10,10 0 0 1 ';
  t.is(partitionsPath([0, 1, 3], 4, 10), `M0,-10${arc}10,0${arc}0,10M-10,0${arc}-7.07,-7.07${arc}0,-10`);
});

test('nodes are grouped by zone and sized by share, and a leaving node stays visible', (t) => {
  const spans = shareSpans([
    { id: 'a', zone: 'east', share: 0.5 },
    { id: 'b', zone: 'west', share: 0.25 },
    { id: 'c', zone: 'east', share: 0.25 },
  ]);
  t.deepEqual(Object.fromEntries(spans), {
    a: { from: 0, to: 0.5 },
    c: { from: 0.5, to: 0.75 },
    b: { from: 0.75, to: 1 },
  });
  const leaving = shareSpans([0, 1].map((share) => ({ id: String(share), zone: '', share }))).get('0');
  t.true((leaving?.to ?? 0) > 0.1);
});
