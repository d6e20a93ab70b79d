/**
 * What looks through all keys: `SCAN`, `KEYS`, `RANDOMKEY`. Through any node they see the keys of the whole cluster, but for clients that
 * ask every master (`scan-scope.ts`). Each runs alone
 * among the requests of its client: what that has written before it is there, and what it writes behind it is not.
 */
import { setImmediate } from 'node:timers/promises';
import type { Failure } from '../../../cluster/failure.js';
import { type Partition, partitionOf, SLOT_COUNT, type Slot, slotOf } from '../../../cluster/ring/slots.js';
import { cursorOf, FIRST_PLACE, placeOf, type ScanPlace } from '../../../cluster/services/scan/place.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { ReplySlot } from '../../net/connection/reply-line.js';
import { filterOf, INVALID_CURSOR, parseCursor, parseScanOptions } from '../arguments/scan-arguments.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { refusesFailure } from '../errors.js';
import { binary, respond } from '../reply.js';
import { isToldOfNode, isToldOfNodeBy } from '../scan-scope.js';
import type { Server } from '../server.js';
import { shownType } from '../shown-sibling.js';

/** Most keys in one reply of `SCAN`, whatever COUNT says. */
const COUNT_MAX = 1_000;
/**
 * Keys in the first reply of `SCAN` without COUNT, where Redis gives 10. Whoever goes on wants all, and gets as many as can be: each step asks
 * other nodes, and so do the commands that a client then sends for its keys.
 */
const COUNT_FIRST = 100;
/** How many keys `KEYS` asks for at a time. */
const KEYS_A_STEP = 1_000;
/** How many it writes in one turn of the event loop. */
const KEYS_A_TURN = 5_000;
/** Most bytes of a key in a reply, besides its own. */
const BULK_OVERHEAD_BYTES = 16;

const scan: Handler = (call) => runScan(call, call.args);

/** `CLUSTERSCAN`: it would be `SCAN` here, if there were no `SLOT`. */
const clusterScan: Handler = (call) => {
  const { args } = call;
  const at = args.findIndex((word, index) => index > 1 && index % 2 === 0 && keyword(word) === 'SLOT');
  if (at < 0) return runScan(call, args, 'cluster');
  const wanted = args[at + 1] && parseInt64(args[at + 1]);
  if (wanted === undefined || wanted < 0n || wanted >= SLOT_COUNT) {
    fail(args.length === at + 1 ? SYNTAX_ERROR : 'ERR Invalid or out of range slot');
  }
  runScan(call, args.toSpliced(at, 2), Number(wanted) as Slot);
};

/** `of`: only the keys of this slot, or of the whole cluster whoever asks. */
function runScan(call: Call, args: readonly Buffer[], of?: Slot | 'cluster'): void {
  const { server, slot, connection } = call;
  const cursor = parseCursor(args[1]);
  if (cursor === undefined) fail(INVALID_CURSOR);
  const options = parseScanOptions(args, 2, 'keys', cursor === 0 ? COUNT_FIRST : COUNT_MAX);
  if (typeof options === 'string') fail(options);
  const place = placeOf(cursor, server.node.routes.partitionCount);
  if (place === undefined) {
    writeScan(slot, undefined, []);
    return;
  }
  connection.requests.runAlone(slot, () => {
    const { walk, leadership } = server.node;
    const { matches, count, type, isOfCluster } = options;
    const isOfNode = !isOfCluster && of === undefined && isToldOfNodeBy('scan', server, connection);
    const isLed = isOfNode ? leadership.ledOfLate.bind(leadership) : undefined;
    const ofSlot = typeof of === 'number' ? partitionOf(of, server.node.routes.partitionCount) : undefined;
    const isWalked = ofSlot === undefined ? isLed : (partition: Partition) => partition === ofSlot;
    void walk.step(connection.db, place, Math.min(count, COUNT_MAX), isWalked).then(async (step) => {
      if (refusesWalk(server, slot, step)) return;
      const isInSlot = (key: string): boolean => typeof of !== 'number' || slotOf(Buffer.from(key, 'latin1')) === of;
      const matching = step.keys.filter((key) => matches(key) && isInSlot(key));
      const keys = type === undefined ? matching : await keysOfType(server, connection, matching, type);
      if (!refusesWalk(server, slot, keys)) writeScan(slot, step.next, keys);
    });
  });
}

/** Those of the keys whose values are of this type. Reads them all, as Redis does. */
async function keysOfType(
  server: Server,
  { db, session }: ClientConnection,
  keys: readonly string[],
  type: string,
): Promise<readonly string[] | Failure> {
  let failed: Failure | undefined;
  const areOfType = await Promise.all(
    keys.map(
      (key) =>
        new Promise<boolean>((resolve) => {
          const address = session.addressOf(db, Buffer.from(key, 'latin1'));
          session.get(address, undefined, (_state, failure, object) => {
            failed ??= failure;
            resolve(failure === undefined && shownType(server, address, object) === type.toLowerCase());
          });
        }),
    ),
  );
  return failed ?? keys.filter((_key, at) => areOfType[at]);
}

function writeScan(slot: ReplySlot, next: ScanPlace | undefined, keys: readonly string[]): void {
  respond(slot, [String(cursorOf(next)), keys.map(binary)]);
}

const keys: Handler = ({ server, slot, connection, args }) => {
  connection.requests.runAlone(slot, () => {
    void keysLike(server, connection, args[1].toString('latin1')).then((found) => {
      if (typeof found === 'string') refuse(server, slot, found);
      else if (!refusesWalk(server, slot, found)) void writeManyKeys(slot, found.keys);
    });
  });
};

/** Other clients have their turn between the pieces of a long reply. */
async function writeManyKeys(slot: ReplySlot, keys: readonly string[]): Promise<void> {
  slot.out.array(keys.length);
  for (let at = 0; at < keys.length; at += KEYS_A_TURN) {
    if (at > 0) await setImmediate();
    for (const key of keys.slice(at, at + KEYS_A_TURN)) slot.out.bulk(Buffer.from(key, 'latin1'));
  }
  slot.complete();
}

/** All matching keys; or the failure of the cluster; or an error if there are too many for a reply. */
async function keysLike(
  server: Server,
  connection: ClientConnection,
  pattern: string,
): Promise<{ readonly keys: readonly string[] } | Failure | string> {
  const matches = filterOf(pattern);
  const { walk, leadership } = server.node;
  const { db } = connection;
  const led = isToldOfNode(server, connection) ? new Set(leadership.led()) : undefined;
  const isWalked = led && ((partition: Partition) => led.has(partition));
  const found: string[] = [];
  let bytes = 0;
  let place: ScanPlace | undefined = FIRST_PLACE;
  while (place !== undefined) {
    const step: Awaited<ReturnType<typeof walk.step>> = await walk.step(db, place, KEYS_A_STEP, isWalked);
    if ('code' in step) return step;
    for (const key of step.keys.filter(matches)) {
      found.push(key);
      bytes += key.length + BULK_OVERHEAD_BYTES;
    }
    const max = server.config.clientOutputBufferLimit.normal;
    if (bytes > max) return `ERR the reply would be over ${max} bytes long (client-output-buffer-limit); use SCAN`;
    place = step.next;
  }
  return { keys: found };
}

const randomKey: Handler = ({ server, slot, connection }) => {
  connection.requests.runAlone(slot, () => {
    void server.node.walk.someKeys(connection.db).then((found) => {
      if (refusesWalk(server, slot, found)) return;
      const key = found[Math.floor(Math.random() * found.length)];
      respond(slot, key && binary(key));
    });
  });
};

/** Answers with the error of a failed walk, and then returns true. */
function refusesWalk<T extends object>(server: Server, slot: ReplySlot, outcome: T | Failure): outcome is Failure {
  return 'code' in outcome && refusesFailure(server, slot, outcome);
}

/** `SCAN` and what goes through all keys at once. Clients that know no `scan-scope` would get each key from every node: no tips to ask all. */
export const keyspaceScanCommands: readonly CommandRow[] = [
  {
    name: 'scan',
    complexity:
      'O(1) for every call. O(N) for a complete iteration, including enough command calls for the cursor to return back to 0. N is the number of elements inside the collection.',
    summary:
      'Iterate over the keys of the whole cluster. A scan can continue at any node, also while nodes come and go',
    tips: ['nondeterministic_output'],
    run: scan,
  },
  {
    name: 'clusterscan',
    // In Valkey the cursor says which node to ask.
    keys: undefined,
    complexity: 'O(N) where N is the number of elements returned.',
    summary: 'Iterate over the keys of the whole cluster, or of one slot, through any node',
    tips: ['nondeterministic_output'],
    run: clusterScan,
  },
  {
    name: 'keys',
    complexity:
      'O(N) with N being the number of keys in the database, under the assumption that the key names in the database and the given pattern have limited length.',
    summary: 'Find all keys of the cluster that match a pattern. Refused if the reply would be too long',
    tips: ['nondeterministic_output_order'],
    run: keys,
  },
  {
    name: 'randomkey',
    summary: 'Return some key of the cluster; not all are equally likely',
    tips: ['nondeterministic_output'],
    run: randomKey,
  },
];
