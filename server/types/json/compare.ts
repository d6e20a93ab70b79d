/** Compares JSON documents. Member order is ignored, because Redis moves the last member into a deleted one's place. */

import { type Difference, excerpt, mismatch } from '../comparison/difference.js';
import { type EachElement, type KeyDifference, other } from '../comparison/elements-difference.js';
import { both, type KeyPair, type KeyReader, keyChanged, UnreadableKey } from '../comparison/key-reader.js';
import { flattened } from './document.js';
import { JsonError } from './json-error.js';
import { parseJson, printJson } from './text.js';
import { areEqual, isArray, isContainer, type Json } from './value.js';

/** A member's name, or an index. */
type Step = string | number;

export async function compareDocuments(pair: KeyPair): Promise<Difference | undefined> {
  const [source, cluster] = await both(pair, (reader) => valueAt(reader, '.'));
  return differenceAt(pair[0], [], source, cluster);
}

async function valueAt(reader: KeyReader, path: string): Promise<Json> {
  const text = await reader.request('JSON.GET', path);
  if (!Buffer.isBuffer(text)) throw keyChanged();
  try {
    return parseJson(text);
  } catch (error) {
    throw error instanceof JsonError ? new UnreadableKey(error.message) : error;
  }
}

/** Names the innermost value that differs. */
async function differenceAt(
  reader: KeyReader,
  steps: readonly Step[],
  source: Json | undefined,
  cluster: Json | undefined,
): Promise<Difference | undefined> {
  if (source !== undefined && cluster !== undefined && areEqual(source, cluster)) return undefined;
  if (!isContainer(source) || !isContainer(cluster) || isArray(source) !== isArray(cluster))
    return mismatch(`value at ${pathOf(steps, JSON.stringify)}`, shown(source), shown(cluster));
  // Redis prints a packed array of floats with fewer digits than its items have.
  const mayBePacked = isArray(source) && source.values.every((item) => typeof item === 'number');
  if (mayBePacked && source.values.length === cluster.values.length) {
    const items = await valueAt(reader, `${pathOf(steps, quoted)}[*]`);
    if (areEqual(items, cluster)) return undefined;
  }
  const [ofSource, ofCluster] = [source, cluster].map(
    ({ names, values }) => new Map<Step, Json>(values.map((value, at) => [names?.[at] ?? at, value])),
  );
  for (const step of new Set([...ofSource.keys(), ...ofCluster.keys()])) {
    const difference = await differenceAt(reader, [...steps, step], ofSource.get(step), ofCluster.get(step));
    if (difference !== undefined) return difference;
  }
  return undefined;
}

function pathOf(steps: readonly Step[], quote: (name: string) => string): string {
  return `$${steps.map((step) => `[${typeof step === 'string' ? quote(step) : step}]`).join('')}`;
}

/** A path has no other escapes. */
function quoted(name: string): string {
  return `"${name.replace(/["\\]/g, '\\$&')}"`;
}

function shown(value: Json | undefined): string {
  return value === undefined ? 'none' : excerpt(printJson(value));
}

export function documentDifference(wanted: EachElement, found: EachElement): KeyDifference | undefined {
  const [a, b] = [wanted, found].map((each) => parseJson(flattened(each()).value));
  return areEqual(a, b) ? undefined : other('another value');
}
