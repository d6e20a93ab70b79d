import type { Chart } from '../harness/chart.js';

/** The result of an experiment. */
export interface Result {
  /** Text tables with their explanation. */
  readonly report: string;
  readonly chart: Chart;
  /** Correctness violations, e.g. a lost item. Empty if the run succeeded. */
  readonly violations: readonly string[];
}
