/** Asks a node whether it can stop. */
import type { NodeAddress } from '../../client/connection-options.js';
import { readPairs } from '../../client/info-text.js';
import { queryNode } from '../../client/query-node.js';
import { nodesIn } from './cluster-status.js';
import { type Gathered, gatherResponses } from './gather.js';
import { majorityOf } from './write-margin.js';

export interface StopObstacle {
  /** `UNSAFE` ends when other nodes recover. `NOSPARE` follows from a keyspace's settings, so waiting does not help. */
  readonly code: 'UNSAFE' | 'NOSPARE';
  readonly reason: string;
}

/** The `INFO` fields that are 0 on a node whose copies are complete and that holds no writes for others. */
const BACKLOG_FIELDS = [
  'partitions_to_receive',
  'partitions_unsettled',
  'catching_up',
  'hints_pending',
  'strict_partitions_short_of_voters',
];

/** Resolves to undefined if the node can stop. Rejects if it does not respond or refuses the command. */
export async function queryStopObstacle({
  host,
  port,
  credentials,
  tls,
}: NodeAddress): Promise<StopObstacle | undefined> {
  const [reply] = await queryNode(host, port, [['DYNAMO', 'CANSTOP']], credentials, tls);
  if (reply === 'OK') return undefined;
  const message = reply instanceof Error ? reply.message : 'it is not a cartwheel node';
  const [code] = message.split(' ');
  if (code === 'UNSAFE' || code === 'NOSPARE') return { code, reason: message.slice(code.length + 1) };
  if (!/^ERR unknown subcommand/i.test(message)) throw new Error(`${host}:${port}: ${message}`);
  return obstacleOfEarlierRelease(await gatherResponses(host, port, credentials, tls));
}

/** For rolling upgrades: a node before 1.1.0 cannot count copies by partition, so all copies must be complete. */
export function obstacleOfEarlierRelease({ view, responses }: Gathered): StopObstacle | undefined {
  const nodes = nodesIn(view);
  const awaited = nodes.filter(({ id, reachable }) => {
    const info = responses.get(id)?.info;
    if (!reachable || info === undefined || (info.get('readiness') ?? 'ready') !== 'ready') return true;
    return BACKLOG_FIELDS.some((field) => Number(info.get(field)) > 0);
  });
  if (awaited.length > 0) {
    const addresses = awaited.map(({ host, port }) => `${host}:${port}`).join(', ');
    return { code: 'UNSAFE', reason: `some copies may be incomplete; wait for ${addresses}` };
  }
  const needsAllCopies = ([field, value]: readonly [string, string]): boolean => {
    const pairs = readPairs(value);
    if (!field.startsWith('keyspace_') || !pairs.has('n')) return false;
    const n = Math.min(Number(pairs.get('n')), nodes.length);
    const isStrict = pairs.get('strict') === 'yes';
    return n <= (isStrict ? majorityOf(n) : Math.max(Number(pairs.get('r')), Number(pairs.get('w'))));
  };
  return [...view.info].some(needsAllCopies)
    ? { code: 'NOSPARE', reason: 'a keyspace has no copy to spare' }
    : undefined;
}
