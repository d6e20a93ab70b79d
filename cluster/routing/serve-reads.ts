/** HOT PATH. Coordinates the plain reads that another node has forwarded together, and answers them in one response. */

import { FieldWriter, tryDecode } from '../bytes/byte-fields.js';
import { IS_STRICT } from '../executor/strict-keys.js';
import { GetOperation, type ReadDone } from '../quorum/get.js';
import { MultiGet } from '../quorum/multi-get.js';
import { objectLength } from '../versioning/encoded.js';
import { keyError } from '../wire/limits.js';
import type { QueryResponder } from '../wire/queries.js';
import { bareReply, type ForwardedReply } from './forward-message.js';
import type { InboundDependencies } from './inbound-requests.js';
import { readUnderLease } from './leased-read.js';
import { READS_RESPONSE_BYTES_MAX } from './limits.js';
import { appendResult, decodeReads, type NoReply } from './reads-message.js';
import { acceptsForwarded } from './serve.js';

const BYTES_PER_RESULT_EXPECTED = 128;

/** Serves `QUERY_KIND.reads`. A plain read waits for no lock. If one key's replicas stall, the origin hedges the others. */
export function serveReads(node: Omit<InboundDependencies, 'valueBytesMax'>): QueryResponder {
  const { quorum } = node;
  const { counters, keyspaces, replica, routes } = quorum;
  return (_from, body, respond) => {
    const addresses = tryDecode(() => decodeReads(body, routes.partitionCount));
    if (addresses === undefined) return respond(Buffer.alloc(0));
    const writer = new FieldWriter(addresses.length * BYTES_PER_RESULT_EXPECTED);
    let pending = addresses.length;
    const end = (index: number, result: ForwardedReply | NoReply): void => {
      appendResult(writer, index, result);
      if (--pending === 0) respond(writer.finish());
    };
    const done: ReadDone<number> = (index, failure, object) => {
      if (object !== undefined && writer.length + objectLength(object) > READS_RESPONSE_BYTES_MAX)
        end(index, 'ask alone');
      else end(index, { failure, applied: failure === undefined, content: undefined, object });
    };
    for (const address of addresses) replica.prefetcher.expectRow(address);
    replica.prefetcher.fetchToRead();
    const together = new MultiGet(quorum, done);
    for (const [index, address] of addresses.entries()) {
      if (keyError(address.db, address.key.length) !== undefined) end(index, 'declined');
      else if (node.strict.covers(address)) end(index, bareReply(IS_STRICT));
      else if (!acceptsForwarded(quorum, address)) end(index, 'declined');
      else {
        counters.forwarded_here++;
        const keyspace = keyspaces.ofRow(address);
        const placement = routes.placement(address.partition, keyspace.n);
        const leased = readUnderLease(node, address, keyspace, placement);
        if (leased !== undefined) done(index, undefined, leased ?? undefined);
        else if (!together.tryAdd(address, keyspace, placement, index))
          new GetOperation(quorum, address, index, done, keyspace, placement).start();
      }
    }
    together.start();
  };
}
