/** Compares JSON documents. Member order is ignored, because Redis moves the last member into a deleted one's place. */

import { JsonError } from '../../datatypes/json/json-error.js';
import { parseJson, printJson } from '../../datatypes/json/text.js';
import { areEqual, isContainer, type Json } from '../../datatypes/json/value.js';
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
  if (isContainer(source) && isContainer(cluster)) {
    const [ofSource, ofCluster] = [source, cluster].map(
      ({ names, values }) => new Map(values.map((value, at) => [JSON.stringify(names?.[at] ?? at), value])),
    );
    for (const step of new Set([...ofSource.keys(), ...ofCluster.keys()])) {
      const difference = differenceAt(`${path}[${step}]`, ofSource.get(step), ofCluster.get(step));
      if (difference !== undefined) return difference;
    }
  }
  return mismatch(`value at ${path}`, shown(source), shown(cluster));
}

function shown(value: Json | undefined): string {
  return value === undefined ? 'none' : excerpt(printJson(value));
}
