/** Compares JSON documents. Member order is ignored, because Redis moves the last member into a deleted one's place. */

import { mayPrintAs } from '../../datatypes/json/float-widths.js';
import { JsonError } from '../../datatypes/json/json-error.js';
import { parseJson, printJson } from '../../datatypes/json/text.js';
import { areEqual, isArray, isContainer, type Json } from '../../datatypes/json/value.js';
import { type Difference, excerpt, mismatch } from './difference.js';
import { both, type KeyPair, keyChanged, UnreadableKey } from './key-reader.js';

export async function compareDocuments(pair: KeyPair): Promise<Difference | undefined> {
  const [source, cluster] = await both(pair, async (reader) => {
    const text = await reader.request('JSON.GET');
    if (!Buffer.isBuffer(text)) throw keyChanged();
    try {
      return parseJson(text);
    } catch (error) {
      throw error instanceof JsonError ? new UnreadableKey(error.message) : error;
    }
  });
  return differenceAt('$', source, cluster);
}

/** Names the innermost value that differs. */
function differenceAt(path: string, source: Json | undefined, cluster: Json | undefined): Difference | undefined {
  if (source !== undefined && cluster !== undefined && areEqual(source, cluster)) return undefined;
  if (isPrintOf(source, cluster)) return undefined;
  if (isContainer(source) && isContainer(cluster) && isArray(source) === isArray(cluster)) {
    const [ofSource, ofCluster] = [source, cluster].map(
      ({ names, values }) => new Map(values.map((value, at) => [JSON.stringify(names?.[at] ?? at), value])),
    );
    for (const step of new Set([...ofSource.keys(), ...ofCluster.keys()])) {
      const difference = differenceAt(`${path}[${step}]`, ofSource.get(step), ofCluster.get(step));
      if (difference !== undefined) return difference;
    }
    return undefined;
  }
  return mismatch(`value at ${path}`, shown(source), shown(cluster));
}

/** Redis prints a packed array of floats with fewer digits than its items have. */
function isPrintOf(source: Json | undefined, cluster: Json | undefined): boolean {
  if (!isArray(source) || !isArray(cluster) || source.values.length !== cluster.values.length) return false;
  return source.values.every((printed, at) => {
    const exact = cluster.values[at];
    return (
      typeof printed === 'number' && typeof exact === 'number' && (printed === exact || mayPrintAs(exact, printed))
    );
  });
}

function shown(value: Json | undefined): string {
  return value === undefined ? 'none' : excerpt(printJson(value));
}
