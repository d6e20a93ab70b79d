/** A time series chart with markers for node events. */
import { useEffect, useRef, useState } from 'preact/hooks';
import Plot from 'uplot';
import type { Series, TimelineEvent } from '../../monitoring/cluster/report-fields.js';

const HEIGHT = 200;
const LEGEND_LINES_MAX = 8;
const MS_PER_S = 1000;
const DARK = matchMedia('(prefers-color-scheme: dark)');

export interface Line {
  readonly name: string;
  readonly colour: string;
  readonly values: Series;
}

interface ChartProps {
  readonly timesMs: readonly number[];
  readonly lines: readonly Line[];
  readonly marks: readonly TimelineEvent[];
  readonly text: (value: number) => string;
  readonly isLogarithmic?: boolean;
}

export const MARK_KINDS: Readonly<Record<TimelineEvent['what'], string>> = {
  down: 'bad',
  forgotten: 'bad',
  up: 'good',
  started: 'good',
  joined: 'busy',
  left: 'busy',
  changed: 'poor',
};

export function Chart(props: ChartProps) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<Plot | undefined>(undefined);
  const latest = useRef(props);
  latest.current = props;
  const isDark = useDark();
  useEffect(() => {
    const element = box.current;
    if (element === null) return undefined;
    const made = new Plot(optionsOf(latest, element.clientWidth), dataOf(latest.current), element);
    plot.current = made;
    const sizes = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    sizes.observe(element);
    return () => {
      sizes.disconnect();
      made.destroy();
    };
  }, [isDark, props.lines.map(({ name }) => name).join()]);
  useEffect(() => plot.current?.setData(dataOf(props)), [props.timesMs]);
  return <div class="chart" ref={box} />;
}

function useDark(): boolean {
  const [isDark, setDark] = useState(DARK.matches);
  useEffect(() => {
    const follow = (): void => setDark(DARK.matches);
    DARK.addEventListener('change', follow);
    return () => DARK.removeEventListener('change', follow);
  }, []);
  return isDark;
}

function dataOf({ timesMs, lines, isLogarithmic }: ChartProps): Plot.AlignedData {
  const shown = (value: number | null) => (isLogarithmic && value !== null ? Math.max(1, value) : value);
  return [timesMs.map((ms) => ms / MS_PER_S), ...lines.map(({ values }) => values.map(shown))];
}

/** Resolves a CSS colour variable, which a canvas cannot use directly. */
function colour(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);
}

function optionsOf(latest: { readonly current: ChartProps }, width: number): Plot.Options {
  const { lines, text, isLogarithmic } = latest.current;
  const axis = { stroke: colour('quiet'), grid: { stroke: colour('line'), width: 1 }, ticks: { show: false } };
  const clock = (s: number, length: number): string => new Date(s * MS_PER_S).toTimeString().slice(0, length);
  // When the pointer is not over the chart, the legend shows the latest values.
  const value: Plot.Series.Value = (plot, pointed, series, step) => {
    const shown = step === null ? plot.data[series]?.at(-1) : pointed;
    if (shown === null || shown === undefined) return '–';
    return series === 0 ? clock(shown, 8) : text(shown);
  };
  const y: Plot.Scale = isLogarithmic ? { distr: 3 } : { range: (_plot, _min, max) => [0, max * 1.1 || 1] };
  return {
    width,
    height: HEIGHT,
    legend: { show: lines.length <= LEGEND_LINES_MAX },
    cursor: { y: false, drag: { x: false }, points: { show: lines.length <= LEGEND_LINES_MAX ? undefined : false } },
    scales: { x: { range: (_plot, min, max) => [min, Math.max(max, lastMarkS(latest.current)) + 1] }, y },
    axes: [
      {
        ...axis,
        size: 28,
        space: 70,
        values: (_plot, all, _axis, _space, step) => all.map((s) => clock(s, step < 60 ? 8 : 5)),
      },
      {
        ...axis,
        size: 72,
        ...(isLogarithmic && { splits: (_plot: Plot, _axis: number, min: number, max: number) => decades(min, max) }),
        filter: (_plot, all) => all,
        values: (_plot, all) => all.map((tick) => text(tick).replace(/\.0+ /, ' ')),
      },
    ],
    series: [
      { label: 'at', value },
      ...lines.map((line) => ({
        label: line.name,
        stroke: line.colour,
        fill: lines.length === 1 ? `${line.colour}22` : undefined,
        width: lines.length <= LEGEND_LINES_MAX ? 2 : 1,
        points: { size: 4, fill: line.colour },
        value,
      })),
    ],
    hooks: { draw: [(plot) => drawMarks(plot, latest.current.marks)] },
  };
}

function lastMarkS({ marks }: ChartProps): number {
  return (marks.at(-1)?.atMs ?? 0) / MS_PER_S;
}

function decades(min: number, max: number): number[] {
  return Array.from({ length: 10 }, (_, power) => 10 ** power).filter((value) => value >= min && value <= max);
}

function drawMarks(plot: Plot, marks: readonly TimelineEvent[]): void {
  const { ctx, bbox } = plot;
  const unit = devicePixelRatio;
  ctx.save();
  ctx.lineWidth = unit;
  ctx.setLineDash([3 * unit, 3 * unit]);
  for (const { atMs, what } of marks) {
    const x = Math.round(plot.valToPos(atMs / MS_PER_S, 'x', true));
    if (x < bbox.left) continue;
    ctx.strokeStyle = colour(MARK_KINDS[what]);
    ctx.fillStyle = ctx.strokeStyle;
    ctx.stroke(new Path2D(`M${x},${bbox.top}v${bbox.height}`));
    ctx.fill(new Path2D(`M${x},${bbox.top}l${-4 * unit},${-7 * unit}h${8 * unit}z`));
  }
  ctx.restore();
}
