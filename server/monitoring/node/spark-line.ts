/** ASCII graphs for `LATENCY GRAPH`, as Redis draws them: one column per sample, with its label below. */

/** One column. */
export interface Sample {
  readonly value: number;
  /** Printed vertically. */
  readonly label: string;
}

const ROWS = 4;
/** The characters for the top of a column, by height. */
const TIPS = '_o#';
const STEM = '|';
const STEPS = ROWS * TIPS.length;

/** The graph as lines, in strips of at most `columns` samples with an empty line in between. */
export function sparkLine(samples: readonly Sample[], columns: number): string {
  const values = samples.map(({ value }) => value);
  const min = Math.min(...values);
  const range = Math.max(...values) - min || 1;
  const strips: string[] = [];
  for (let at = 0; at < samples.length; at += columns) strips.push(strip(samples.slice(at, at + columns), min, range));
  return strips.join('\n');
}

function strip(samples: readonly Sample[], min: number, range: number): string {
  const steps = samples.map(({ value }) => Math.min(STEPS - 1, Math.trunc(((value - min) * STEPS) / range)));
  const lines: string[] = [];
  for (let row = ROWS - 1; row >= 0; row--) lines.push(steps.map((step) => cell(step - row * TIPS.length)).join(''));
  lines.push(' '.repeat(samples.length));
  const labelRows = Math.max(...samples.map(({ label }) => label.length));
  for (let at = 0; at < labelRows; at++) lines.push(samples.map(({ label }) => label.charAt(at) || ' ').join(''));
  return lines.map((line) => `${line}\n`).join('');
}

/** The character in one row of a column that reaches `above` steps above the bottom of that row. */
function cell(above: number): string {
  if (above < 0) return ' ';
  return above < TIPS.length ? TIPS.charAt(above) : STEM;
}
