/** Renders a grouped bar chart with a legend as an SVG document. */
import {
  type Axis,
  baseline,
  colorOf,
  DASHES,
  FRAME,
  type LegendEntry,
  legendOf,
  px,
  svgDocument,
  text,
  verticalAxis,
  yPixel,
} from './frame.js';

/** The bars of one color, with one value per group. An undefined value omits the bar. */
export interface BarSeries {
  readonly name: string;
  readonly values: readonly (number | undefined)[];
  readonly isDashed?: boolean;
}

export interface Bars {
  readonly title: string;
  readonly subtitle: string;
  readonly xLabel: string;
  readonly y: Axis;
  /** Group labels, from left to right. */
  readonly groups: readonly string[];
  readonly series: readonly BarSeries[];
}

/** Fraction of a group's width taken by its bars, and the gap between bars in pixels. */
const SHARE = 0.8;
const GAP = 3;

/** Draws the bars, each with its value above it. */
export function barsSvgOf({ title, subtitle, xLabel, y, groups, series }: Bars): string {
  const groupWidth = (FRAME.right - FRAME.left) / groups.length;
  const barWidth = (groupWidth * SHARE) / series.length;
  const bars = series.flatMap(({ values, isDashed }, k) =>
    values.flatMap((value, group) => {
      if (value === undefined) return [];
      const left = FRAME.left + groupWidth * (group + (1 - SHARE) / 2) + k * barWidth;
      const top = yPixel(y, value);
      const fill = isDashed === true ? `fill="#fff" stroke="${colorOf(k)}"${DASHES}` : `fill="${colorOf(k)}"`;
      return [
        `<rect x="${px(left)}" y="${px(top)}" width="${px(barWidth - GAP)}" height="${px(FRAME.bottom - top)}" ${fill}/>`,
        text(left + (barWidth - GAP) / 2, top - 4, shortText(value), 'text-anchor="middle" font-size="10"'),
      ];
    }),
  );
  const names = groups.map((name, group) =>
    text(FRAME.left + (group + 0.5) * groupWidth, FRAME.bottom + 20, name, 'text-anchor="middle"'),
  );
  return svgDocument(title, subtitle, [
    ...verticalAxis(y),
    ...baseline(xLabel),
    ...bars,
    ...names,
    ...legendOf(legendOfSeries(series)),
  ]);
}

/** Returns one legend entry per series, in the series' color. */
export function legendOfSeries(series: readonly BarSeries[]): LegendEntry[] {
  return series.map(({ name, isDashed }, k) => ({ color: colorOf(k), lines: [name], isDashed: isDashed === true }));
}

function shortText(value: number): string {
  return value >= 10 ? value.toFixed(0) : String(Number(value.toPrecision(2)));
}
