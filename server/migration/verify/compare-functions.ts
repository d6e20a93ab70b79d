/** Compares function libraries. */

import type { NodeReply } from '../../client/node-client.js';
import { type Difference, EXTRA, excerpt, MISSING, mismatch } from '../../types/comparison/difference.js';
import { fieldsOf } from '../../types/comparison/reply-fields.js';
import type { Dataset } from './dataset.js';

/** The libraries that differ, by name. */
export async function compareFunctions(source: Dataset, cluster: Dataset): Promise<ReadonlyMap<string, Difference>> {
  const [atSource, inCluster] = await Promise.all([librariesOf(source), librariesOf(cluster)]);
  const differences = new Map<string, Difference>();
  for (const [name, code] of atSource) {
    const other = inCluster.get(name);
    if (other === undefined) differences.set(name, MISSING);
    else if (other !== code) differences.set(name, mismatch('code', code, other));
  }
  for (const name of inCluster.keys()) if (!atSource.has(name)) differences.set(name, EXTRA);
  return differences;
}

/** Maps each library name to an excerpt of its code. Lists every variant if the masters of a Redis Cluster disagree. */
async function librariesOf(dataset: Dataset): Promise<ReadonlyMap<string, string>> {
  const replies = await dataset.requestAll(['FUNCTION', 'LIST', 'WITHCODE'], []);
  const masters = replies.map((reply) => {
    const libraries = (reply as NodeReply[]).map(fieldsOf);
    return new Map(libraries.map((one) => [String(one.get('library_name')), one.get('library_code') as Buffer]));
  });
  const names = new Set(masters.flatMap((libraries) => [...libraries.keys()]));
  const codeOf = (name: string): string =>
    [...new Set(masters.map((libraries) => excerpt(libraries.get(name))))].join(' or, on other masters, ');
  return new Map([...names].map((name) => [name, codeOf(name)]));
}
