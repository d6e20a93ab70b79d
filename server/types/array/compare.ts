import type { NodeReply } from '../../protocol/resp/node-reply.js';
import { type Difference, excerpt, mismatch } from '../comparison/difference.js';
import { both, type KeyPair } from '../comparison/key-reader.js';
import { PageSize } from '../comparison/page-size.js';
import { INDEX_MAX } from './names.js';

export async function compareArrays(pair: KeyPair): Promise<Difference | undefined> {
  const cursors = await both(pair, async (reader) => String(await reader.request('ARNEXT')));
  const size = new PageSize();
  for (let from = 0n; from <= INDEX_MAX;) {
    const range = [`${from}`, `${INDEX_MAX}`, 'LIMIT', `${size.count}`];
    const pages = await both(
      pair,
      async (reader) => (await reader.request('ARSCAN', ...range)) as [NodeReply, Buffer][],
    );
    const [source, cluster] = pages;
    for (let at = 0; at < Math.max(source.length, cluster.length); at++) {
      const [ours, theirs] = [source.at(at), cluster.at(at)];
      if (ours && theirs && String(ours[0]) === String(theirs[0]) && ours[1].equals(theirs[1])) continue;
      const [atSource, inCluster] = [ours, theirs].map((one) => (one ? `${excerpt(one[1])} at ${one[0]}` : 'none'));
      return mismatch('element', atSource, inCluster);
    }
    if (source.length < size.count) break;
    from = BigInt(String(source[source.length - 1][0])) + 1n;
    size.adapt(source);
  }
  return cursors[0] === cursors[1] ? undefined : mismatch('next insert index', ...cursors);
}
