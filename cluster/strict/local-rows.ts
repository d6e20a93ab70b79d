/** The replica side of strict mode: applies committed rows, and serves reads to leaders and coordinators. */

import { chunksOf } from '../bytes/chunks.js';
import { storeFailure } from '../collections/row-source.js';
import type { Failure } from '../failure.js';
import { mergeLocally } from '../quorum/merge-locally.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { LOG } from '../storage/replica/replica.js';
import { whenKnown } from '../storage/replica/when-known.js';
import { withoutTrailer } from '../versioning/encoded.js';
import type { VersionVector } from '../versioning/object.js';
import type { PrepareId } from './epoch-config.js';
import { ROWS_PER_STEP } from './limits.js';
import type { KeyRead, KeyRequest, RowsToApply } from './queries.js';
import { groupOf, type StrictNode } from './strict-node.js';
import type { Voting } from './voting.js';

/** Registers the handlers for queries on local rows. */
export function serveRows(node: StrictNode, voting: Voting): void {
  const { rpc, queries } = node;
  rpc.on(queries.apply, (request, from) => apply(node, voting, request, from));
  rpc.on(queries.end, (ids) => end(node, voting, ids));
  rpc.on(queries.read, ({ databases, keys }) => read(node, voting, databases, keys));
  rpc.on(queries.seen, (owner) => seen(node, owner));
}

/**
 * Merges rows into the local replica. Calls `merged` once all are visible to local reads, and resolves once they are
 * stored.
 */
export async function mergeRows(
  node: StrictNode,
  rows: readonly FinalRow[],
  merged: () => void = () => undefined,
): Promise<Failure | undefined> {
  let left = rows.length;
  if (left === 0) merged();
  for (const batch of chunksOf(rows, ROWS_PER_STEP)) {
    left -= batch.length;
    const failure = await new Promise<Failure | undefined>((stored) =>
      mergeLocally(node, batch, { durability: LOG, isAtomic: false }, () => left === 0 && merged(), stored),
    );
    if (failure !== undefined) return failure;
  }
  return undefined;
}

async function apply(
  node: StrictNode,
  voting: Voting,
  { prepare, transaction, rows }: RowsToApply,
  from: NodeId,
): Promise<null | undefined> {
  const { disk, leaders } = node;
  const grants = node.grants();
  const failure = await mergeRows(node, rows, () => {
    voting.applied(prepare);
    // Unlock only after the merge, because the next transaction reads the leader's local replica.
    grants.unlock(from, transaction);
  });
  if (failure?.code === 'StoreFailed' && grants.hasGrants) leaders.stepDown();
  return failure === undefined && (rows.length === 0 || (await disk.syncLater())) ? null : undefined;
}

/**
 * Deletes finished prepared writes, applying them first if needed: a reader must find either the prepared write or its
 * rows.
 */
function end(node: StrictNode, voting: Voting, ids: readonly PrepareId[]): null {
  for (const id of ids) {
    const open = voting.get(id);
    const lacking = open?.isApplied === false ? open.prepare : undefined;
    const rows = lacking?.rows.filter(({ address }) => voting.counts(groupOf(node, address), lacking));
    if (rows === undefined) voting.remove(id);
    else void mergeRows(node, rows, () => voting.remove(id));
  }
  void node.disk.syncLater();
  return null;
}

function read(
  node: StrictNode,
  voting: Voting,
  databases: number,
  keys: readonly KeyRequest[],
): Promise<KeyRead[] | undefined> {
  const { replica } = node;
  const addresses = keys.map(({ address }) => address);
  return new Promise((resolve) => {
    whenKnown(replica, addresses, (failure) => {
      if (failure !== undefined || !addresses.every(({ partition }) => replica.serves(partition)))
        return resolve(undefined);
      const isSame = databases === node.databases.storedStamp;
      const each = keys.map(({ address, fingerprint }): KeyRead => {
        const held = replica.peek(address) ?? undefined;
        const differs = held !== undefined && replica.fingerprint(address, held) !== fingerprint;
        const epoch = isSame && !voting.mayLack(address) ? voting.epochOf(groupOf(node, address)) : 0;
        return { epoch, object: differs ? Buffer.from(withoutTrailer(held)) : undefined };
      });
      resolve(each);
    });
  });
}

async function seen({ replica }: StrictNode, owner: Address): Promise<VersionVector | undefined> {
  const counted = await replica.elements.summary(owner).catch(storeFailure);
  return 'code' in counted ? undefined : new Map(replica.elements.clock(owner));
}
