import type { Chart } from '../harness/chart.js';

/** The main figures of an experiment. The first column names the rows. */
export interface Figures {
  readonly header: readonly string[];
  readonly rows: readonly (readonly [name: string, ...values: number[]])[];
}

/** The result of an experiment. */
export interface Result {
  /** Text tables with their explanation. */
  readonly report: string;
  readonly figures: Figures;
  readonly chart: Chart;
  /** Correctness violations, e.g. a lost item. Empty if the run succeeded. */
  readonly violations: readonly string[];
}
