import test from 'ava';
import {
  type Outcome,
  outcomeTable,
  percentileCurve,
  percentilePlot,
} from '../../../../../scripts/bench/load/outcomes.js';
import { renderSvg } from '../../../../../scripts/harness/chart.js';
import { emptyHistogram, encode, record } from '../../../../../scripts/harness/load/latencies.js';

/** A thousand latencies of 0.1 ms to 100 ms. */
function histogramOfThousand() {
  const histogram = emptyHistogram();
  for (let i = 1; i <= 1000; i++) record(histogram, i * 100);
  return histogram;
}

const late = emptyHistogram();
record(late, 250);
const OUTCOME: Outcome = {
  name: 'three nodes',
  tally: {
    seconds: 2,
    latencies: encode(histogramOfThousand()),
    p99sMs: [7, 900, 8],
    lateness: encode(late),
    refused: 3,
    lost: 4,
  },
};
const NOTHING: Outcome = {
  name: 'nobody there',
  tally: { ...OUTCOME.tally, latencies: encode(emptyHistogram()), p99sMs: [], lateness: encode(emptyHistogram()) },
};

test("the table shows percentiles in ms, errors and the load generator's lag", (t) => {
  const [, , row = '', empty = ''] = outcomeTable([OUTCOME, NOTHING]).split('\n');
  t.regex(row, /^three nodes +500 +50\.0\d +99\.0\d +99\.9\d +100\.\d\d +8\.00 +3 +4 +0\.25$/);
  t.regex(empty, /^nobody there +0 +0\.00/);
});

test('a percentile curve extends as far as the sample count allows, with 90, 99 and 99.9 evenly spaced', (t) => {
  const points = percentileCurve(histogramOfThousand());
  t.is(points.length, 91);
  t.is(points[30]?.x, 10);
  t.true(Math.abs((points[30]?.y ?? 0) - 90) < 0.2);
  t.true(Math.abs((points[90]?.y ?? 0) - 99.9) < 0.2);
  t.true(points.every(({ y }, k) => k === 0 || y >= (points[k - 1]?.y ?? 0)));
  t.deepEqual(percentileCurve(emptyHistogram()), []);
});

test('the percentile plot has a labelled curve per run and ticks at 90, 99 and 99.9', async (t) => {
  const svg = await renderSvg(percentilePlot('a title', [OUTCOME, NOTHING, { ...OUTCOME, name: 'again' }]));
  t.is(svg.match(/"line mark"/g)?.length, 2);
  for (const words of ['a title', 'three nodes', 'nobody there', '90', '99', '99.9', '0.1', '100']) {
    t.true(svg.includes(`>${words}<`), words);
  }
  t.false(/NaN|Infinity/.test(svg));
  t.false(/NaN|Infinity/.test(await renderSvg(percentilePlot('nothing', [NOTHING]))));
});
