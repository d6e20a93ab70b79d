/** The kinds of rows that say which field of `INFO` becomes which metric, and how they are read. */
import { type InfoFields, numberOf, readPairs } from '../../client/info-text.js';
import type { Exposition, Labels, Metric } from './exposition.js';

/** Makes a metric's value of a field's text. Undefined: it has none. */
export type Reading = (text: string) => number | undefined;

type Pairs = ReadonlyMap<string, string>;

/** A field with one value. */
export interface FieldRow extends Metric {
  readonly field: string;
  readonly read?: Reading;
  readonly labels?: Labels;
}

/** Fields such as `db0:keys=1,expires=0`, of which there are any number. */
export interface LinesRow {
  /** Matches their names. `labels` gets its first group. */
  readonly fields: RegExp;
  readonly labels: (group: string, pairs: Pairs) => Labels;
  /** `field` names a pair here. */
  readonly values: readonly FieldRow[];
}

/** A metric that is always 1, and has texts as labels. */
export interface FactsRow extends Metric {
  /** The field of each label. The metric is left out if the first of them is missing. */
  readonly facts: Labels;
}

export type MetricRow = FieldRow | LinesRow | FactsRow;

export const fromMs: Reading = (text) => divided(text, 1000);
export const fromUs: Reading = (text) => divided(text, 1_000_000);

function divided(text: string, by: number): number | undefined {
  const value = numberOf(text);
  return value === undefined ? undefined : value / by;
}

/** 1 for this word, 0 for any other. */
export function isWord(word: string): Reading {
  return (text) => Number(text === word);
}

/** Adds what `rows` make of `info`. A row whose field is missing adds nothing. `labels`: for fields with one value. */
export function addRows(out: Exposition, rows: readonly MetricRow[], info: InfoFields, labels: Labels = {}): void {
  for (const row of rows) {
    if ('fields' in row) addLines(out, row, info);
    else if ('facts' in row) addFacts(out, row, info);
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
    const own = labels(match[1] ?? '', pairs);
    for (const row of values) addField(out, row, pairs, own);
  }
}

function addFacts(out: Exposition, row: FactsRow, info: InfoFields): void {
  const facts = Object.entries(row.facts);
  if (!info.has(facts[0]?.[1] ?? '')) return;
  out.add(row, Object.fromEntries(facts.map(([label, field]) => [label, info.get(field) ?? ''])), 1);
}
