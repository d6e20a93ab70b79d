/** Parses and prints JSON text as RedisJSON does. */

import { isUtf8 } from 'node:buffer';
import { COST_MS, expectWork } from '../../../cluster/ports/long-work.js';
import type { Budget } from './budget.js';
import { JsonError } from './json-error.js';
import { type ParseOptions, TextParser } from './text-parser.js';
import { isContainer, type Json } from './value.js';

/** The options of `JSON.GET`. */
export interface Layout {
  readonly indent: string;
  readonly newline: string;
  readonly space: string;
}

export const COMPACT: Layout = { indent: '', newline: '', space: '' };
/** Doubles with these decimal exponents are printed without one. */
const [PLAIN_EXPONENT_MIN, PLAIN_EXPONENT_MAX] = [-5, 15];

/** Throws `JsonError`, whose message has no error code. */
export function parseJson(bytes: Buffer, options: ParseOptions = {}): Json {
  expectWork(bytes.length * COST_MS.jsonByte);
  if (!isUtf8(bytes)) throw new JsonError("Couldn't parse as UTF-8 string");
  return new TextParser(bytes.toString(), options).whole();
}

export function printJson(value: Json, layout = COMPACT, budget?: Budget): Buffer {
  return Buffer.from(printed(value, layout, layout.newline, budget));
}

/** `margin` starts a line at the value's own level. */
function printed(value: Json, layout: Layout, margin: string, budget: Budget | undefined): string {
  if (!isContainer(value)) {
    const text = typeof value === 'string' ? JSON.stringify(value) : scalarText(value);
    budget?.spend(1, text.length);
    return text;
  }
  const { names, values } = value;
  budget?.spend(2, margin.length);
  const inner = margin + layout.indent;
  let text = names === undefined ? '[' : '{';
  for (let at = 0; at < values.length; at++) {
    const label = names === undefined ? inner : `${inner}${JSON.stringify(names[at])}:${layout.space}`;
    budget?.spend(0, label.length + 1);
    text += (at > 0 ? ',' : '') + label + printed(values[at], layout, inner, budget);
  }
  return text + (values.length > 0 ? margin : '') + (names === undefined ? ']' : '}');
}

function scalarText(value: null | boolean | bigint | number): string {
  if (typeof value !== 'number') return `${value}`;
  if (value === 0) return Object.is(value, -0) ? '-0.0' : '0.0';
  const [digits, exponent] = value.toExponential().split('e');
  if (Number(exponent) < PLAIN_EXPONENT_MIN || Number(exponent) > PLAIN_EXPONENT_MAX)
    return `${digits}e${Number(exponent)}`;
  return Number.isInteger(value) ? `${value}.0` : `${value}`;
}
