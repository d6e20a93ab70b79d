/** The rows of strict keys at this node's replica: it takes those that are decided, and shows them to leads and readers. */

import { inParts } from '../bytes/in-parts.js';
import { storeFailure } from '../collections/row-source.js';
import type { Failure } from '../failure.js';
import { mergeLocally } from '../quorum/merge-locally.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { LOG } from '../storage/replica/replica.js';
import { whenKnown } from '../storage/replica/when-known.js';
import { objectAlone } from '../versioning/encoded.js';
import type { VersionVector } from '../versioning/object.js';
import { ROWS_A_STEP } from './limits.js';
import type { KeyAsked, KeyRead, RowsToApply } from './questions.js';
import { placeOf, type StrictNode } from './strict-node.js';
import type { VoteId } from './terms.js';
import type { Voting } from './voting.js';

/** From now on this node answers the questions about its rows. */
export function serveRows(node: StrictNode, voting: Voting): void {
  const { calls, questions } = node;
  calls.on(questions.apply, (asked, from) => apply(node, voting, asked, from));
  calls.on(questions.end, (ids) => end(node, voting, ids));
  calls.on(questions.read, ({ databases, keys }) => read(node, voting, databases, keys));
  calls.on(questions.seen, (owner) => seen(node, owner));
}

/** Merges rows into the own replica. `merged` is called when reads here show all of them. Resolves when the store has them. */
export async function mergeRows(
  node: StrictNode,
  rows: readonly FinalRow[],
  merged: () => void = () => undefined,
): Promise<Failure | undefined> {
  let left = rows.length;
  if (left === 0) merged();
  for (const some of inParts(rows, ROWS_A_STEP)) {
    left -= some.length;
    const failure = await new Promise<Failure | undefined>((stored) =>
      mergeLocally(node, some, { durability: LOG, isWhole: false }, () => left === 0 && merged(), stored),
    );
    if (failure !== undefined) return failure;
  }
  return undefined;
}

async function apply(
  node: StrictNode,
  voting: Voting,
  { vote, transaction, rows }: RowsToApply,
  from: NodeId,
): Promise<null | undefined> {
  const { disk, leads } = node;
  const grants = node.grants();
  const failure = await mergeRows(node, rows, () => {
    voting.applied(vote);
    // The next transaction builds on the lead's own copy.
    grants.unlock(from, transaction);
  });
  if (failure?.code === 'StoreFailed' && grants.hasGrants) leads.stepBack();
  return failure === undefined && (rows.length === 0 || (await disk.syncLater())) ? null : undefined;
}

/** A reader that finds no open vote here has to find its rows. */
function end(node: StrictNode, voting: Voting, ids: readonly VoteId[]): null {
  for (const id of ids) {
    const open = voting.get(id);
    const lacking = open?.isApplied === false ? open.vote : undefined;
    const rows = lacking?.rows.filter(({ address }) => voting.counts(placeOf(node, address), lacking));
    if (rows === undefined) voting.forget(id);
    else void mergeRows(node, rows, () => voting.forget(id));
  }
  void node.disk.syncLater();
  return null;
}

function read(
  node: StrictNode,
  voting: Voting,
  databases: number,
  keys: readonly KeyAsked[],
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
        const epoch = isSame && !voting.mayLack(address) ? voting.epochOf(placeOf(node, address)) : 0;
        return { epoch, object: differs ? Buffer.from(objectAlone(held)) : undefined };
      });
      resolve(each);
    });
  });
}

async function seen({ replica }: StrictNode, owner: Address): Promise<VersionVector | undefined> {
  const counted = await replica.elements.summary(owner).catch(storeFailure);
  return 'code' in counted ? undefined : new Map(replica.elements.clock(owner));
}
