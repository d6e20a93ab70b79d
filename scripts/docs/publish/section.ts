/** A section is one run of a benchmark, and the tables and charts that are made from its results. */
import type { Chart } from '../../harness/chart.js';

export const MANUAL = 'server/docs/benchmarks.md';
export const README = 'README.md';
export const EXPERIMENTS = 'scripts/experiments/README.md';
export const FIGURES = 'scripts/experiments/figures';

/** The npm scripts that measure, and their compiled programs. */
export const PROGRAMS = {
  bench: 'dist/scripts/bench/main.js',
  experiments: 'dist/scripts/experiments/main.js',
  'ring-study': 'dist/scripts/experiments/ring-study/main.js',
} as const;

type Page = typeof MANUAL | typeof README | typeof EXPERIMENTS;

/** `Results` is what the benchmark writes with `--json`. */
export interface Section<Results = never> {
  /** Also the name of its markers in the pages. */
  readonly name: string;
  /** The expected duration on an idle machine with two cores. */
  readonly minutes: number;
  readonly program: keyof typeof PROGRAMS;
  /** Separated by spaces. */
  readonly args: string;
  /** Follow `args` with `--quick`. Of a repeated flag, the last value counts. */
  readonly quickArgs: string;
  /** The Markdown for each page. These functions throw if the results are incomplete or wrong. */
  readonly pages: Readonly<Partial<Record<Page, (results: Results) => string>>>;
  /** By the name of the SVG file in `FIGURES`. */
  readonly charts?: Readonly<Record<string, (results: Results) => Chart>>;
}

export function argsOf({ args, quickArgs }: Section, isQuick: boolean): string[] {
  return (isQuick ? `${args} ${quickArgs}` : args).split(' ').filter((word) => word !== '');
}

export function commandOf(section: Section, isQuick: boolean): string {
  const args = argsOf(section, isQuick);
  return ['npm run', section.program, ...(args.length > 0 ? ['--', ...args] : [])].join(' ');
}
