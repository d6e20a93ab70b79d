/** The result of an experiment. */
export interface Result {
  /** Text tables with their explanation. */
  readonly report: string;
  /** The chart, as an SVG document. */
  readonly svg: string;
  /** Correctness violations, e.g. a lost item. Empty if the run succeeded. */
  readonly violations: readonly string[];
}
