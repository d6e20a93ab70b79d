/** Charts for the experiments: time series and grouped bars, both with a logarithmic y-axis. */
import { type BarSeries, barsSvgOf, legendOfSeries } from '../harness/drawing/bars.js';
import { type Axis, colorOf, decadesAxis } from '../harness/drawing/frame.js';
import { svgOf } from '../harness/drawing/plot.js';

export interface Titles {
  readonly title: string;
  readonly subtitle: string;
  readonly xLabel: string;
  readonly yLabel: string;
}

/** Approximate number of ticks on a time axis. */
const TICKS = 10;

/** @param times x value of each point in seconds, ascending */
export function lineChart(
  { title, subtitle, xLabel, yLabel }: Titles,
  times: readonly number[],
  series: readonly BarSeries[],
): string {
  return svgOf({
    title,
    subtitle,
    x: timesAxis(xLabel, times.at(-1) ?? 1),
    y: axisOf(yLabel, series),
    curves: series.map(({ values, isDashed }, k) => ({
      color: colorOf(k),
      isDashed: isDashed === true,
      points: values.flatMap((value, i) => (value === undefined ? [] : [{ x: times[i] ?? 0, y: value }])),
    })),
    legend: legendOfSeries(series),
  });
}

/** @param groups names of the groups of bars, from left to right */
export function barChart(
  { title, subtitle, xLabel, yLabel }: Titles,
  groups: readonly string[],
  series: readonly BarSeries[],
): string {
  return barsSvgOf({ title, subtitle, xLabel, y: axisOf(yLabel, series), groups, series });
}

function timesAxis(title: string, last: number): Axis {
  const step = Math.max(1, Math.ceil(last / TICKS));
  const ticks = Array.from({ length: Math.floor(last / step) + 1 }, (_, i) => ({
    value: i * step,
    label: String(i * step),
  }));
  return { title, scale: 'linear', low: 0, high: last, ticks };
}

/** Returns a logarithmic axis, bounded by powers of ten, that covers 1 and all positive values. */
function axisOf(title: string, series: readonly BarSeries[]): Axis {
  const values = series.flatMap((one) =>
    one.values.flatMap((value) => (value !== undefined && value > 0 ? [value] : [])),
  );
  return decadesAxis(title, Math.min(...values, 1), Math.max(...values, 1));
}
