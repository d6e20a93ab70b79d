import test from 'ava';
import { chartOf } from '../../../../../scripts/experiments/ring-study/chart.js';
import { FIGURE_8 } from '../../../../../scripts/experiments/ring-study/paper.js';
import { partitionsWithin, study, studyTable } from '../../../../../scripts/experiments/ring-study/study.js';
import { renderSvg } from '../../../../../scripts/harness/chart.js';
import { longTest } from '../../../../long-test.js';

const result = study(1, 3);

longTest('the same seed produces the same results, table and chart', (t) => {
  const again = study(1, 3);
  t.deepEqual(again, result);
  t.is(studyTable(again), studyTable(result));
  t.deepEqual(chartOf(again), chartOf(result));
});

test('partitionsWithin never exceeds the metadata budget', (t) => {
  t.is(partitionsWithin(60), 32);
  t.is(partitionsWithin(64), 64);
  t.is(partitionsWithin(30_720), 16_384);
  t.is(partitionsWithin(1e6), 16_384);
});

test("the table compares measured and published values for each size in the paper's Figure 8", (t) => {
  const [header = '', , ...rows] = studyTable(result).split('\n');
  t.regex(header, /^metadata +T +1 +paper +2 +paper +Q of 3 +3 +paper$/);
  t.is(rows.length, FIGURE_8.length);
  t.regex(rows[1] ?? '', /^960 +32 +0\.\d{3} +0\.82 +0\.\d{3} +0\.82 +512 +0\.948 +0\.94$/);
});

test('from 1,000 metadata entries up, the strategies rank as in the paper: 3, 1, 2', (t) => {
  const [first, second, third] = result.measured;
  for (const [at, { metadata, efficiency }] of first.entries()) {
    if (metadata < 1_000) continue;
    const claimed = third.find((point) => point.metadata === partitionsWithin(metadata));
    t.true((claimed?.efficiency ?? 0) > efficiency);
    t.true(efficiency > (second[at]?.efficiency ?? 1));
  }
});

test('all points of the chart lie inside the plot area', async (t) => {
  const svg = await renderSvg(chartOf(result));
  t.true(svg.startsWith('<svg xmlns="http://www.w3.org/2000/svg"') && svg.endsWith('</svg>\n'));
  t.is(svg.match(/"line mark"/g)?.length, 6);
  const circles = [...svg.matchAll(/"point" transform="translate\(([\d.]+),([\d.]+)\)/g)];
  t.is(circles.length, 3 * FIGURE_8.length + result.measured.flat().length);
  for (const [, cx, cy] of circles) {
    t.true(Number(cx) <= 600 && Number(cy) <= 390, `${cx} ${cy}`);
  }
});
