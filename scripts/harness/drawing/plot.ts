/** A plot of curves over two axes, with a legend, as an SVG document. */
import {
  type Axis,
  DASHES,
  horizontalAxis,
  type LegendEntry,
  legendOf,
  px,
  svgDocument,
  verticalAxis,
  xPixel,
  yPixel,
} from './frame.js';

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Curve {
  readonly color: string;
  readonly points: readonly Point[];
  readonly isDashed?: boolean;
  /** Style of the circle drawn at each point. No circles if omitted. */
  readonly markers?: 'filled' | 'hollow';
}

export interface Plot {
  readonly title: string;
  readonly subtitle: string;
  readonly x: Axis;
  readonly y: Axis;
  readonly curves: readonly Curve[];
  readonly legend: readonly LegendEntry[];
}

/** Draws the plot. Points beyond an axis are drawn at its end. */
export function svgOf({ title, subtitle, x, y, curves, legend }: Plot): string {
  return svgDocument(title, subtitle, [
    ...verticalAxis(y),
    ...horizontalAxis(x),
    ...curves.map((curve) => drawCurve(curve, x, y)),
    ...legendOf(legend),
  ]);
}

function drawCurve({ color, points, isDashed, markers }: Curve, x: Axis, y: Axis): string {
  const coordinates = points.map((point) => [px(xPixel(x, point.x)), px(yPixel(y, point.y))] as const);
  const fill = markers === 'hollow' ? '#fff' : color;
  const circles = markers === undefined ? [] : coordinates;
  const dashes = isDashed ? DASHES : '';
  const path = coordinates.map(([left, top]) => `${left},${top}`).join(' ');
  return [
    `<polyline points="${path}" fill="none" stroke="${color}" stroke-width="2"${dashes}/>`,
    ...circles.map(([left, top]) => `<circle cx="${left}" cy="${top}" r="4" fill="${fill}" stroke="${color}"/>`),
  ].join('\n');
}
