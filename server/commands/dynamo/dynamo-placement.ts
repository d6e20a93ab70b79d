/** `DYNAMO PLACEMENT`: what a conversion to neighbour placement would move, and the conversion itself. */
import { neighbourRingOf } from '../../../cluster/membership/membership.js';
import type { NodeId, Ring } from '../../../cluster/ring/ring.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { keyword } from '../arguments/words.js';
import { changeableMembership } from '../cluster/membership-changes.js';
import { type Call, refuse } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { type Fields, respond } from '../reply.js';
import type { Server } from '../server.js';

const QUERY = 'keys by partition';

/** The number of keys in each partition that a node holds. */
type KeyCounts = readonly (readonly [partition: number, keys: number])[];

/** Starts serving the key counts of this node to others. */
export function registerPlacementHandler({ allNodes, config, node }: Server): void {
  allNodes.handle(QUERY, (): KeyCounts => {
    const databases = Array.from({ length: config.databases }, (_, db) => node.databases.stored(db));
    const keysIn = (partition: Partition): number =>
      databases.reduce((sum, db) => sum + node.replica.counts.live(db, [partition]), 0);
    return node.routes.own(node.keyspaces.of('').n).map((partition) => [partition, keysIn(partition)]);
  });
}

/** With `CONVERT`, replies before the data has moved. */
export function placement({ server, slot, args }: Call): void {
  const converts = args.length === 3 && keyword(args[2]) === 'CONVERT';
  if (args.length > 2 && !converts) fail(SYNTAX_ERROR);
  const membership = converts ? changeableMembership(server) : undefined;
  const run = async (): Promise<Fields | string> => {
    const { responses, silent } = await server.allNodes.query<KeyCounts>(QUERY);
    const keys = new Array<number>(server.node.routes.partitionCount).fill(0);
    for (const [partition, count] of [...responses.values()].flat()) keys[partition] = Math.max(keys[partition], count);
    const plan = planOf(server, keys);
    if (silent.length > 0) return `node ${silent[0]} is down or not upgraded: all nodes must report their data first`;
    const error = await membership?.useNeighbours();
    return error ?? { placement: server.node.membership.ring().scheme, ...plan };
  };
  run().then(
    (result) => (typeof result === 'string' ? refuse(server, slot, `ERR ${result}`) : respond(slot, result)),
    (error: unknown) => refuse(server, slot, `ERR ${String(error).replaceAll(/[\r\n]/g, ' ')}`),
  );
}

/** Counts by the N of the default keyspace. `keys` has the number of keys in each partition. */
function planOf({ node: { membership, keyspaces } }: Server, keys: readonly number[]): Fields {
  const { n } = keyspaces.of('');
  const [before, after] = [membership.ring(), neighbourRingOf(membership)];
  const [now, then] = [primariesOf(before, n), primariesOf(after, n)];
  const keysWhere = (counts: (partition: number) => boolean): number =>
    keys.reduce((sum, count, partition) => (counts(partition) ? sum + count : sum), 0);
  const nodes = membership.members().map(({ id, host, port }) => ({
    node: id,
    address: `${host}:${port}`,
    keys: keysWhere((at) => now[at].includes(id)),
    'keys-to-receive': keysWhere((at) => then[at].includes(id) && !now[at].includes(id)),
    'keys-to-release': keysWhere((at) => now[at].includes(id) && !then[at].includes(id)),
  }));
  const replicas = now.flat().length;
  const moved = then.flatMap((ids, at) => ids.filter((id) => !now[at].includes(id))).length;
  return {
    replicas,
    'replicas-to-move': moved,
    'percent-to-move': Math.round((100 * moved) / replicas),
    'keys-to-copy': nodes.reduce((sum, each) => sum + each['keys-to-receive'], 0),
    'replica-sets': replicaSetsOf(now),
    'replica-sets-after': replicaSetsOf(then),
    nodes,
  };
}

function primariesOf(ring: Ring, n: number): (readonly NodeId[])[] {
  return ring.owners.map((_, at) => ring.firstOf(at as Partition, n));
}

/** The number of distinct pairs of a leader and a replica set. */
function replicaSetsOf(primaries: readonly (readonly NodeId[])[]): number {
  return new Set(primaries.map((ids) => `${ids[0]} ${ids.toSorted()}`)).size;
}
