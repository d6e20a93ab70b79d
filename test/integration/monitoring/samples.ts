/** Parses the Prometheus text exposition format. */
import assert from 'node:assert';

export interface Scraped {
  /** Keyed by series, such as `redis_db_keys{db="db0"}`, with the labels sorted by name. */
  readonly values: ReadonlyMap<string, number>;
  readonly types: ReadonlyMap<string, string>;
}

/** Throws on a malformed line or a duplicate series. */
export function readSamples(text: string): Scraped {
  const values = new Map<string, number>();
  const types = new Map<string, string>();
  for (const line of text.split('\n')) {
    const [, typed, type] = /^# TYPE (\w+) (\w+)$/.exec(line) ?? [];
    if (typed !== undefined && type !== undefined) types.set(typed, type);
    if (line === '' || line.startsWith('#')) continue;
    const [, name, labels = '', value] = /^(\w+)(?:\{(.*)\})? (\S+)$/s.exec(line) ?? [];
    assert(name !== undefined, `malformed sample: ${line}`);
    const pairs = [...labels.matchAll(/\w+="(?:[^"\\]|\\.)*"/g)].map(([pair]) => pair).sort();
    const series = pairs.length === 0 ? name : `${name}{${pairs.join(',')}}`;
    assert(!values.has(series), `duplicate series: ${series}`);
    values.set(series, Number(value?.replace('Inf', 'Infinity')));
  }
  return { values, types };
}

export function nameOf(series: string): string {
  return series.replace(/\{.*/s, '');
}
