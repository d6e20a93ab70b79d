/**
 * Writes the Prometheus text exposition format, version 0.0.4.
 *
 * The prom-client package is not used because its histograms and summaries accept only individual observations, whereas
 * `INFO` and `LATENCY HISTOGRAM` supply finished percentiles and bucket counts. Its formatter alone, fed through an
 * undocumented interface, is slower than this one, and clients wait while it runs.
 */

export type Labels = Readonly<Record<string, string>>;

/** A metric, without its values. */
export interface Metric {
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram' | 'summary';
  /** One line, without a backslash. */
  readonly help: string;
}

/** Accepts samples in any order and groups them by metric, as the format requires. */
export class Exposition {
  readonly #lines = new Map<string, string[]>();

  /** Adds a sample, unless its value is unknown. `suffix` names a histogram or summary series, such as `_sum`. */
  add({ name, type, help }: Metric, labels: Labels, value: number | undefined, suffix = ''): void {
    if (value === undefined || Number.isNaN(value)) return;
    let lines = this.#lines.get(name);
    if (lines === undefined) {
      lines = [`# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`];
      this.#lines.set(name, lines);
    }
    lines.push(`${name}${suffix}${labelText(labels)} ${value === Number.POSITIVE_INFINITY ? '+Inf' : value}\n`);
  }

  text(): string {
    return [...this.#lines.values()].map((lines) => lines.join('')).join('');
  }
}

function labelText(labels: Labels): string {
  let text = '';
  for (const name in labels) text += `${text === '' ? '{' : ','}${name}="${escaped(labels[name] ?? '')}"`;
  return text === '' ? '' : `${text}}`;
}

function escaped(value: string): string {
  if (!/[\\"\n]/.test(value)) return value;
  return value.replaceAll(/[\\"\n]/g, (char) => (char === '\n' ? '\\n' : `\\${char}`));
}
