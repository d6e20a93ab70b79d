/** Handles the queries that the leader of a large collection sends to its replicas. */

import { tryDecode } from '../bytes/byte-fields.js';
import { decode, encode } from '../bytes/codecs.js';
import type { Failure } from '../failure.js';
import type { ReadDependencies } from '../quorum/dependencies.js';
import { elementName } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import { whenKnown } from '../storage/replica/when-known.js';
import { objectLength } from '../versioning/encoded.js';
import type { QueryResponder } from '../wire/queries.js';
import { MISSED_BYTES, MISSED_ROWS, NAMES_PER_PAGE } from './limits.js';
import type { Preloading } from './preloading.js';
import { hideByLocalHeader } from './replica-sync.js';
import { storeFailure } from './row-source.js';
import {
  type CollectionQuery,
  collectionQuery,
  HELD,
  JOINED_CLOCK,
  MISSED,
  NAMES,
  SUMMARY,
} from './summary-message.js';

const EMPTY = Buffer.alloc(0);

export function collectionQueryHandler(
  node: ReadDependencies,
  preloader: Preloading,
  readPiece: (id: number, from: number) => Buffer,
): QueryResponder {
  return (from, body, respond) => {
    const query = tryDecode(() => decode(collectionQuery(node.routes.partitionCount), body));
    switch (query?.kind) {
      case 'summary':
      case 'names':
      case 'clock':
      case 'held':
        return serveRows(node, query, respond);
      case 'missed':
        return serveMissed(node, from, query, respond);
      case 'rest':
        return respond(readPiece(query.id, query.from));
      case 'ahead':
        preloader.preload(query.owner);
    }
    respond(EMPTY);
  };
}

/** Responds with the local versions of the rows whose writes the requester missed. */
function serveMissed(
  { hints, replica }: ReadDependencies,
  requester: NodeId,
  { owner, from }: Extract<CollectionQuery, { kind: 'missed' }>,
  respond: (reply: Buffer) => void,
): void {
  // Page newest first, because hinted handoff concurrently removes the oldest entries from the list.
  const missed = hints.missedElements(requester, owner).toReversed();
  const page = missed.slice(from, from + MISSED_ROWS);
  whenKnown(replica, page, (failure) => {
    if (failure !== undefined) {
      respond(EMPTY);
      return;
    }
    const rows: { name: string; object: Buffer }[] = [];
    let scanned = 0;
    for (let bytes = 0; scanned < page.length && bytes < MISSED_BYTES; scanned++) {
      const object = replica.peek(page[scanned]);
      if (object === null || object === undefined) continue;
      bytes += objectLength(object);
      rows.push({ name: elementName(page[scanned]), object });
    }
    const next = from + scanned;
    respond(encode(MISSED, { next: next < missed.length ? next : 0, rows }));
  });
}

function serveRows(
  node: ReadDependencies,
  query: Extract<CollectionQuery, { kind: 'summary' | 'names' | 'clock' | 'held' }>,
  respond: (reply: Buffer) => void,
): void {
  const { replica } = node;
  const { owner } = query;
  const read = async (): Promise<Buffer> => {
    if (query.kind === 'summary') return encode(SUMMARY, await replica.elements.summary(owner));
    if (query.kind === 'clock') {
      await replica.elements.summary(owner);
      return encode(JOINED_CLOCK, replica.elements.clock(owner));
    }
    if (query.kind === 'held') {
      const page = { from: query.from, withAbsent: true, limit: MISSED_ROWS, bytesMax: MISSED_BYTES };
      return encode(HELD, await replica.elements.read(owner, page));
    }
    const range = { from: query.from, visibleOnly: true, limit: NAMES_PER_PAGE };
    return encode(NAMES, await replica.elements.fingerprints(owner, range));
  };
  const loaded = async (failure: Failure | undefined): Promise<void> => {
    if (failure === undefined) hideByLocalHeader(node, owner);
    const response = failure ?? (await read().catch(storeFailure));
    respond('code' in response ? EMPTY : response);
  };
  if (replica.serves(owner.partition)) whenKnown(replica, [owner], loaded);
  else respond(EMPTY);
}
