/**
 * `SCAN`, `KEYS` and `RANDOMKEY`. They cover the entire cluster from any node, except for clients that query every
 * master (`scan-scope.ts`). Each is a fence on its connection, so it sees the client's earlier writes and none of
 * its later ones.
 */

import type { Failure } from '../../../cluster/failure.js';
import { endOfTick } from '../../../cluster/ports/timers.js';
import { type HashSlot, type Partition, partitionOf, SLOT_COUNT } from '../../../cluster/ring/slots.js';
import {
  cursorOf,
  FIRST_POSITION,
  positionOf,
  type ScanPosition,
} from '../../../cluster/services/scan/scan-position.js';
import type { ReplySlot } from '../../net/connection/reply-queue.js';
import { INVALID_CURSOR, keyFilterOf, parseCursor, parseScanOptions } from '../arguments/scan-arguments.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { replyIfFailed } from '../errors.js';
import { binary, respond } from '../reply.js';
import { isNodeScoped, isNodeScopedFor } from '../scan-scope.js';
import type { Server } from '../server.js';

/** Maximum keys per `SCAN` reply, regardless of COUNT. */
export const COUNT_MAX = 1_000;
/**
 * Default COUNT of the first `SCAN` call (10 in Redis). Later calls default to `COUNT_MAX`: a client that continues
 * probably wants all keys, and every page costs round trips to other nodes.
 */
export const COUNT_FIRST = 100;
/** Keys fetched per scan step of `KEYS`. */
const KEYS_PER_STEP = 1_000;
/** Keys written to the `KEYS` reply per event loop tick. */
const KEYS_PER_TICK = 5_000;
/** Pipelined `KEYS` commands run together until a reply exceeds this size. It then waits for the earlier ones. */
const CONCURRENT_REPLY_BYTES_MAX = 16 * 1024;
/** Upper bound on the RESP framing per key. */
const BULK_OVERHEAD_BYTES = 16;

const scan: Handler = (call) => runScan(call, call.args);

/** `CLUSTERSCAN`: a cluster-wide `SCAN` with an optional `SLOT` filter. */
const clusterScan: Handler = (call) => {
  const { args } = call;
  const at = args.findIndex((word, index) => index > 1 && index % 2 === 0 && keyword(word) === 'SLOT');
  if (at < 0) return runScan(call, args, 'cluster');
  const wanted = args[at + 1] && parseInt64(args[at + 1]);
  if (wanted === undefined || wanted < 0n || wanted >= SLOT_COUNT) {
    fail(args.length === at + 1 ? SYNTAX_ERROR : 'ERR Invalid or out of range slot');
  }
  runScan(call, args.toSpliced(at, 2), Number(wanted) as HashSlot);
};

/** `scope` restricts the scan to one slot, or forces a cluster-wide scan. */
function runScan(call: Call, args: readonly Buffer[], scope?: HashSlot | 'cluster'): void {
  const { server, slot, connection, job } = call;
  const cursor = parseCursor(args[1]);
  if (cursor === undefined) fail(INVALID_CURSOR);
  const options = parseScanOptions(args, 2, 'keys', cursor === 0 ? COUNT_FIRST : COUNT_MAX);
  if (typeof options === 'string') fail(options);
  const position = positionOf(cursor, server.node.routes.partitionCount);
  if (position === undefined) {
    writeScan(slot, undefined, []);
    return;
  }
  connection.requests.runAsFence(slot, 'listing', () => {
    const { walk, leadership } = server.node;
    const { filter, count, isClusterWide, findsSiblings } = options;
    const isNodeScoped = !isClusterWide && scope === undefined && isNodeScopedFor('scan', server, connection);
    const isLed = isNodeScoped ? leadership.ledRecently.bind(leadership) : undefined;
    const ofSlot = typeof scope === 'number' ? partitionOf(scope, server.node.routes.partitionCount) : undefined;
    const isWalked = ofSlot === undefined ? isLed : (partition: Partition) => partition === ofSlot;
    void walk
      .step({ db: job.db, filter, findsSiblings }, position, Math.min(count, COUNT_MAX), isWalked)
      .then((step) => {
        if (refusesWalk(server, slot, step)) return;
        const isInSlot = (key: string): boolean =>
          typeof scope !== 'number' || server.node.routes.partitioner.slotOf(Buffer.from(key, 'latin1')) === scope;
        writeScan(slot, step.next, step.keys.filter(isInSlot));
      });
  });
}

function writeScan(slot: ReplySlot, next: ScanPosition | undefined, keys: readonly string[]): void {
  respond(slot, [String(cursorOf(next)), keys.map(binary)]);
}

const keys: Handler = ({ server, slot, connection, job, args }) => {
  connection.requests.runAsFence(slot, 'listing', () => {
    const led = isNodeScoped(server, connection) ? new Set(server.node.leadership.led()) : undefined;
    const earlier = connection.requests.order.afterEarlierFences(slot);
    void matchingKeys(server, job.db, args[1].toString('latin1'), led, earlier).then((found) => {
      if (typeof found === 'string') refuse(server, slot, found);
      else if (!refusesWalk(server, slot, found)) void writeManyKeys(server, slot, found.keys);
    });
  });
};

/** Writes the reply in chunks, yielding to other clients in between. */
async function writeManyKeys({ timers }: Server, slot: ReplySlot, keys: readonly string[]): Promise<void> {
  slot.out.array(keys.length);
  for (let at = 0; at < keys.length; at += KEYS_PER_TICK) {
    if (at > 0) await endOfTick(timers);
    for (const key of keys.slice(at, at + KEYS_PER_TICK)) slot.out.bulk(Buffer.from(key, 'latin1'));
  }
  slot.complete();
}

/**
 * Returns all matching keys, a cluster failure, or an error message if the reply would be too large. `partitions`
 * defaults to all. A large result is continued only after `earlier`.
 */
export async function matchingKeys(
  server: Server,
  db: number,
  pattern: string,
  partitions?: ReadonlySet<Partition>,
  earlier?: Promise<void>,
): Promise<{ readonly keys: readonly string[] } | Failure | string> {
  const search = { db, filter: keyFilterOf(pattern) };
  const { walk } = server.node;
  const isWalked = partitions && ((partition: Partition) => partitions.has(partition));
  const found: string[] = [];
  let bytes = 0;
  let position: ScanPosition | undefined = FIRST_POSITION;
  while (position !== undefined) {
    const step: Awaited<ReturnType<typeof walk.step>> = await walk.step(search, position, KEYS_PER_STEP, isWalked);
    if ('code' in step) return step;
    for (const key of step.keys) {
      found.push(key);
      bytes += key.length + BULK_OVERHEAD_BYTES;
    }
    const max = server.config.clientOutputBufferLimit.normal;
    if (bytes > max) return `ERR the reply would be over ${max} bytes long (client-output-buffer-limit); use SCAN`;
    position = step.next;
    if (position !== undefined && bytes > CONCURRENT_REPLY_BYTES_MAX) await earlier;
  }
  return { keys: found };
}

const randomKey: Handler = ({ server, slot, connection, job }) => {
  connection.requests.runAsFence(slot, 'listing', () => {
    void server.node.walk.sampleKeys(job.db).then((found) => {
      if (refusesWalk(server, slot, found)) return;
      const key = found.length === 0 ? undefined : found[server.random.below(found.length)];
      respond(slot, key && binary(key));
    });
  });
};

/** If the scan failed, replies with the error and returns true. */
function refusesWalk<T extends object>(server: Server, slot: ReplySlot, outcome: T | Failure): outcome is Failure {
  return 'code' in outcome && replyIfFailed(server, slot, outcome);
}

/**
 * Omits Redis's command tips to fan out to all nodes. Clients unaware of `scan-scope` would get every key from every
 * node.
 */
export const keyspaceScanCommands: readonly CommandRow[] = [
  {
    name: 'scan',
    complexity: 'O(C) per call with COUNT C, plus reading a partition when the cursor enters it',
    summary:
      'Iterate over the keys of the whole cluster. A scan can continue at any node, even while nodes join or leave',
    tips: ['nondeterministic_output'],
    run: scan,
  },
  {
    name: 'clusterscan',
    // Valkey routes by the cursor as if it were a key. Here any node can serve it.
    keys: undefined,
    complexity: 'That of SCAN',
    summary: 'Iterate over the keys of the whole cluster, or of one slot, through any node',
    tips: ['nondeterministic_output'],
    run: clusterScan,
  },
  {
    name: 'keys',
    complexity: 'O(N) for N keys in the whole cluster',
    summary: 'Find all keys of the cluster that match a pattern. Refused if the reply would be too long',
    tips: ['nondeterministic_output_order'],
    run: keys,
  },
  {
    name: 'randomkey',
    complexity: 'That of SCAN, until a key is found',
    summary: 'Return a random key of the cluster; the distribution is not uniform',
    tips: ['nondeterministic_output'],
    run: randomKey,
  },
];
