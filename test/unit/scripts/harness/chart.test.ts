import test from 'ava';
import { barChart, lineChart, renderSvg } from '../../../../scripts/harness/chart.js';

const TITLES = { title: 'reads < writes & both', subtitle: 'on 5 nodes', xLabel: 'seconds', yLabel: 'ms' };

/** Returns the attributes of each mark of the given kind, starting with its path. */
function marks(svg: string, kind: string): string[] {
  return [...svg.matchAll(new RegExp(`aria-roledescription="${kind}" ([^>]*)`, 'g'))].map(([, rest]) => rest);
}

function barHeights(svg: string): number[] {
  return marks(svg, 'bar').map((bar) => Math.round(Number(/v([\d.]+)/.exec(bar)?.[1])));
}

test('each curve is a line through its points, and zero is drawn at the bottom', async (t) => {
  const points = (...values: number[]) => values.map((y, x) => ({ x, y }));
  const curves = [
    { name: 'a', points: points(1, 10, 100) },
    { name: 'b', points: points(10, 0), isDashed: true },
  ];
  const svg = await renderSvg(lineChart(TITLES, curves));
  const [solid, dashed] = marks(svg, 'line mark');
  t.regex(solid, /^d="M0,390L300,195L600,0".*dasharray="1,0"/);
  t.regex(dashed, /^d="M0,195L300,390".*dasharray="5,4"/);
  for (const text of ['reads &lt; writes &amp; both', 'on 5 nodes', 'seconds', 'ms', 'a', 'b', '100']) {
    t.true(svg.includes(`>${text}<`), text);
  }
});

test('bar heights follow the scale, and a missing value has no bar', async (t) => {
  const series = [
    { name: 'a', values: [1, 10] },
    { name: 'b', values: [100, undefined] },
  ];
  t.deepEqual(barHeights(await renderSvg(barChart(TITLES, ['one', 'two'], series))), [0, 195, 390]);
  t.deepEqual(barHeights(await renderSvg(barChart(TITLES, ['one', 'two'], series, 'linear'))), [4, 39, 390]);
});

test('a chart without positive values is valid SVG with a title for screen readers', async (t) => {
  const zero = barChart(TITLES, ['a'], [{ name: 'b', values: [0] }]);
  for (const chart of [lineChart(TITLES, []), barChart(TITLES, [], []), zero]) {
    const svg = await renderSvg(chart);
    t.regex(svg, /^<svg .*aria-label="Title text 'reads.*<\/svg>\n$/);
    t.notRegex(svg, /NaN|Infinity|undefined/);
  }
});
