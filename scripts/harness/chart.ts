/** Vega-Lite specifications for line and bar charts, and their rendering as SVG. */
import type { Config, TopLevelSpec } from 'vega-lite';

export type Chart = TopLevelSpec;

export interface Titles {
  readonly title: string;
  /** An array holds several lines. */
  readonly subtitle: string | string[];
  readonly xLabel: string;
  readonly yLabel: string;
}

/** Vega-Lite's settings for one axis. */
interface Axis {
  readonly scale?: { type?: 'log'; domain?: number[]; clamp?: boolean };
  readonly axis?: { values: number[]; format?: string; labelExpr?: string };
}

interface Series {
  /** Series with the same name share a color and a legend entry. */
  readonly name: string;
  /** Dashed, hollow marks distinguish published figures from measured ones. */
  readonly isDashed?: boolean;
}

interface Curve extends Series {
  readonly points: readonly { readonly x: number; readonly y: number }[];
}

interface Bars extends Series {
  /** One value per group. An undefined value omits the bar. */
  readonly values: readonly (number | undefined)[];
}

const CONFIG: Config = {
  padding: 16,
  title: { anchor: 'start', fontSize: 16, subtitleFontSize: 13, offset: 20 },
  axis: { labelFontSize: 13, titleFontSize: 13, titleFontWeight: 'normal', labelAngle: 0 },
  legend: { title: null, labelFontSize: 13, labelLimit: 0, rowPadding: 8 },
  range: { category: ['#0b6e4f', '#b3541e', '#5b6c7d', '#7a4fa3', '#c29a1b', '#3b5bb5'] },
};
const DASH = { condition: { test: 'datum.isDashed', value: [5, 4] }, value: [1, 0] };
const HOLLOW = { condition: { test: 'datum.isDashed', value: 0 }, value: 1 };

/** By default, the x-axis is linear and the y-axis is logarithmic. */
export function lineChart(
  titles: Titles,
  curves: readonly Curve[],
  { x, y, hasMarkers = false }: { x?: Axis; y?: Axis; hasMarkers?: boolean } = {},
): Chart {
  const values = curves.flatMap(({ points, ...series }, curve) =>
    points.map((point) => ({ ...series, ...point, curve })),
  );
  const fromZero = { scale: { domain: [0, Math.max(1, ...values.map((point) => point.x))] } };
  const color = colorByName(curves);
  const markers = { mark: { type: 'point', opacity: 1 }, encoding: { fill: color, fillOpacity: HOLLOW } } as const;
  return {
    ...frame(titles),
    data: { values },
    encoding: {
      x: { field: 'x', type: 'quantitative', title: titles.xLabel, ...(x ?? fromZero) },
      y: { field: 'y', type: 'quantitative', title: titles.yLabel, ...(y ?? logAxis(values.map((point) => point.y))) },
      stroke: color,
    },
    layer: [
      { mark: 'line', encoding: { detail: { field: 'curve' }, strokeDash: DASH } },
      ...(hasMarkers ? [markers] : []),
    ],
  };
}

/** Grouped bars, each labeled with its value. */
export function barChart(
  titles: Titles,
  groups: readonly string[],
  series: readonly Bars[],
  scale: 'log' | 'linear' = 'log',
): Chart {
  const bars = series.flatMap(({ values, ...rest }) =>
    values.flatMap((y, index) => (y === undefined ? [] : [{ ...rest, group: groups[index], y, label: barLabel(y) }])),
  );
  const axis = scale === 'log' ? logAxis([1, ...bars.map(({ y }) => y)]) : {};
  const color = colorByName(series);
  return {
    ...frame(titles),
    data: { values: bars },
    encoding: {
      x: { field: 'group', title: titles.xLabel, scale: { domain: [...groups] } },
      xOffset: { field: 'name', scale: { ...color.scale, paddingInner: 0.15 } },
      y: { field: 'y', type: 'quantitative', title: titles.yLabel, stack: null, ...axis },
    },
    layer: [
      {
        mark: 'bar',
        encoding: { y2: { value: 'height' }, fill: color, stroke: color, fillOpacity: HOLLOW, strokeDash: DASH },
      },
      { mark: { type: 'text', dy: -7, fontSize: 10 }, encoding: { text: { field: 'label' } } },
    ],
  };
}

/** Returns an SVG document. Vega is loaded on first use, so that scripts start without it. */
export async function renderSvg(chart: Chart): Promise<string> {
  const [{ parse, View }, { compile }] = await Promise.all([import('vega'), import('vega-lite')]);
  return `${await new View(parse(compile(chart).spec), { renderer: 'none' }).toSVG()}\n`;
}

function frame({ title, subtitle }: Titles) {
  return { title: { text: title, subtitle }, width: 600, height: 390, config: CONFIG };
}

function colorByName(series: readonly Series[]) {
  return { field: 'name', scale: { domain: [...new Set(series.map(({ name }) => name))] } };
}

/** Spans whole powers of ten. Zero has no logarithm, so it is drawn at the bottom. */
function logAxis(values: readonly number[]): Axis {
  const exponents = values.filter((value) => value > 0).map(Math.log10);
  const first = exponents.length === 0 ? 0 : Math.floor(Math.min(...exponents));
  const last = Math.ceil(Math.max(first + 1, ...exponents));
  const ticks = Array.from({ length: last - first + 1 }, (_, index) => 10 ** (first + index));
  return {
    scale: { type: 'log', domain: [10 ** first, 10 ** last], clamp: true },
    axis: { values: ticks, format: '~r' },
  };
}

function barLabel(value: number): string {
  return value >= 10 ? value.toFixed(0) : String(Number(value.toPrecision(2)));
}
