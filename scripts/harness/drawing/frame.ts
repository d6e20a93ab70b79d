/** SVG building blocks shared by all charts: the document with its titles, the axes and the legend. */

const WIDTH = 860;
const HEIGHT = 520;
/** The position of the axes. The legend is to the right. */
export const FRAME = { left: 70, right: 610, top: 60, bottom: 450 };
const TITLE_TOP = 24;
const LINE_HEIGHT = 18;
/** SVG attribute for a dashed stroke. */
export const DASHES = ' stroke-dasharray="5 4"';
const COLORS = ['#0b6e4f', '#b3541e', '#5b6c7d', '#7a4fa3', '#c29a1b', '#3b5bb5'] as const;

export interface Axis {
  readonly title: string;
  readonly scale: 'linear' | 'logarithmic';
  readonly low: number;
  readonly high: number;
  readonly ticks: readonly { readonly value: number; readonly label: string }[];
}

/** A legend entry. If it has a color, a line sample is drawn next to its first line of text. */
export interface LegendEntry {
  readonly color?: string;
  readonly lines: readonly string[];
  readonly isDashed?: boolean;
}

/** The color of a series, by its index from 0. */
export function colorOf(index: number): string {
  return COLORS[index % COLORS.length] ?? '#222';
}

/** Wraps `parts` in a complete SVG document with a title and subtitle. */
export function svgDocument(title: string, subtitle: string, parts: readonly string[]): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${HEIGHT}" width="${WIDTH}" height="${HEIGHT}" font-family="sans-serif" font-size="13" fill="#222">`,
    // For screen readers.
    `<title>${escaped(title)}</title>`,
    `<rect width="${WIDTH}" height="${HEIGHT}" fill="#fff"/>`,
    text(FRAME.left, TITLE_TOP, title, 'font-size="16"'),
    text(FRAME.left, TITLE_TOP + 20, subtitle),
    ...parts,
    '</svg>',
    '',
  ].join('\n');
}

/** Returns a logarithmic axis, bounded by powers of ten, that covers both values and spans at least one decade. */
export function decadesAxis(title: string, lowest: number, highest: number): Axis {
  const first = Number.isFinite(lowest) ? Math.floor(Math.log10(lowest)) : -1;
  const last = Math.max(first + 1, Number.isFinite(highest) ? Math.ceil(Math.log10(highest)) : 1);
  const ticks = Array.from({ length: last - first + 1 }, (_, k) => {
    const value = 10 ** (first + k);
    return { value, label: value.toFixed(Math.max(0, -(first + k))) };
  });
  return { title, scale: 'logarithmic', low: 10 ** first, high: 10 ** last, ticks };
}

/** Returns the relative position of `value` along the axis, clamped to [0, 1]. */
export function fractionOf({ scale, low, high }: Axis, value: number): number {
  const share =
    scale === 'linear' ? (value - low) / (high - low) : Math.log(Math.max(value, low) / low) / Math.log(high / low);
  return Math.min(1, Math.max(0, share));
}

export function xPixel(axis: Axis, value: number): number {
  return FRAME.left + fractionOf(axis, value) * (FRAME.right - FRAME.left);
}

export function yPixel(axis: Axis, value: number): number {
  return FRAME.bottom - fractionOf(axis, value) * (FRAME.bottom - FRAME.top);
}

export function verticalAxis(axis: Axis): string[] {
  const ticks = axis.ticks.flatMap(({ value, label }) => {
    const height = px(yPixel(axis, value));
    return [
      `<line x1="${FRAME.left}" x2="${FRAME.right}" y1="${height}" y2="${height}" stroke="#e2e2e2"/>`,
      text(FRAME.left - 8, yPixel(axis, value) + 4, label, 'text-anchor="end"'),
    ];
  });
  if (axis.title === '') return ticks;
  const middle = px((FRAME.top + FRAME.bottom) / 2);
  return [...ticks, text(0, 0, axis.title, `text-anchor="middle" transform="translate(18 ${middle}) rotate(-90)"`)];
}

export function horizontalAxis(axis: Axis): string[] {
  const ticks = axis.ticks.flatMap(({ value, label }) => [
    `<line x1="${px(xPixel(axis, value))}" x2="${px(xPixel(axis, value))}" y1="${FRAME.bottom}" y2="${FRAME.bottom + 5}" stroke="#222"/>`,
    text(xPixel(axis, value), FRAME.bottom + 20, label, 'text-anchor="middle"'),
  ]);
  return [...ticks, ...baseline(axis.title)];
}

/** Draws the x-axis line with its title below. */
export function baseline(title: string): string[] {
  return [
    `<line x1="${FRAME.left}" x2="${FRAME.right}" y1="${FRAME.bottom}" y2="${FRAME.bottom}" stroke="#222"/>`,
    text((FRAME.left + FRAME.right) / 2, FRAME.bottom + 44, title, 'text-anchor="middle"'),
  ];
}

export function legendOf(entries: readonly LegendEntry[]): string[] {
  const left = FRAME.right + 20;
  let top = FRAME.top + 30;
  return entries.flatMap(({ color, lines, isDashed }) => {
    const dashes = isDashed === true ? DASHES : '';
    const stroke =
      color === undefined
        ? []
        : [
            `<line x1="${left}" x2="${left + 28}" y1="${top - 4}" y2="${top - 4}" stroke="${color}" stroke-width="2"${dashes}/>`,
          ];
    const indent = color === undefined ? 0 : 36;
    const label = lines.map((line, index) => text(left + indent, top + index * LINE_HEIGHT, line));
    top += lines.length * LINE_HEIGHT + LINE_HEIGHT;
    return [...stroke, ...label];
  });
}

export function text(left: number, top: number, label: string, attributes = ''): string {
  return `<text x="${px(left)}" y="${px(top)}" ${attributes}>${escaped(label)}</text>`;
}

function escaped(label: string): string {
  return label.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

/** Formats a pixel length for SVG. */
export function px(pixels: number): string {
  return pixels.toFixed(1);
}
