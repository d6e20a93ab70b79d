/** Row types for the tables that map `INFO` fields to metrics, and the code that applies them. */
import { type InfoFields, numberOf, readPairs } from '../../client/info-text.js';
import type { Exposition, Labels, Metric } from './exposition.js';

/** Parses a field into a metric value. Returns undefined if it has no value. */
export type ValueParser = (text: string) => number | undefined;

type Pairs = ReadonlyMap<string, string>;

/** A metric read from a single-valued `INFO` field. */
export interface FieldRow extends Metric {
  readonly field: string;
  readonly read?: ValueParser;
  readonly labels?: Labels;
}

/** A family of multi-value fields, such as `db0:keys=1,expires=0`. */
export interface LinesRow {
  /** Matches the field names. The first capture group is passed to `labels`. */
  readonly fields: RegExp;
  readonly labels: (group: string, pairs: Pairs) => Labels;
  /** In these rows, `field` is the name in a `name=value` pair. */
  readonly values: readonly FieldRow[];
}

/** An info metric: the value is always 1, and the labels carry the data. */
export interface InfoRow extends Metric {
  /** Maps each label to its `INFO` field. The metric is omitted if the first field is missing. */
  readonly facts: Labels;
}

export type MetricRow = FieldRow | LinesRow | InfoRow;

export const fromMs: ValueParser = (text) => divided(text, 1000);
export const fromUs: ValueParser = (text) => divided(text, 1_000_000);

function divided(text: string, by: number): number | undefined {
  const value = numberOf(text);
  return value === undefined ? undefined : value / by;
}

/** Returns a parser that yields 1 for `word` and 0 otherwise. */
export function isWord(word: string): ValueParser {
  return (text) => Number(text === word);
}

/**
 * Adds the metrics that `rows` define, skipping fields missing from `info`. `labels` applies only to single-value
 * fields.
 */
export function addRows(out: Exposition, rows: readonly MetricRow[], info: InfoFields, labels: Labels = {}): void {
  for (const row of rows) {
    if ('fields' in row) addLines(out, row, info);
    else if ('facts' in row) addInfo(out, row, info);
    else addField(out, row, info, labels);
  }
}

function addField(out: Exposition, row: FieldRow, fields: Pairs, labels: Labels): void {
  const text = fields.get(row.field);
  if (text !== undefined) out.add(row, { ...labels, ...row.labels }, (row.read ?? numberOf)(text));
}

function addLines(out: Exposition, { fields, labels, values }: LinesRow, info: InfoFields): void {
  for (const [name, text] of info) {
    const match = fields.exec(name);
    if (match === null) continue;
    const pairs = readPairs(text);
    const lineLabels = labels(match[1] ?? '', pairs);
    for (const row of values) addField(out, row, pairs, lineLabels);
  }
}

function addInfo(out: Exposition, row: InfoRow, info: InfoFields): void {
  const facts = Object.entries(row.facts);
  if (!info.has(facts[0]?.[1] ?? '')) return;
  out.add(row, Object.fromEntries(facts.map(([label, field]) => [label, info.get(field) ?? ''])), 1);
}
