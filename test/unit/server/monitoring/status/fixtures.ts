/** Builds fake node responses for tests of `cartwheel status`. */
import { type NodeResponse, parseResponse } from '../../../../../server/monitoring/status/node-response.js';

/** The id of the node on port 7000 + `k`. */
export function idOf(k: number): string {
  return String(k).repeat(40);
}

/** Builds the response of node `k`. `more` adds INFO lines. */
export function responseFrom(k: number, more: readonly string[] = [], transfers: unknown = []): NodeResponse {
  const info = [
    '# Server',
    'cartwheel_version:1.0.0',
    `node_id:${idOf(k)}`,
    'partitions:256',
    'membership_state:member',
    'history_events:4',
    'history_digest:abcd',
    'keyspace_default:n=3,r=2,w=2,sloppy=yes,reconcile=newest,durability=log',
    'hints_pending:0',
    'latency_usec_coordinator_get_last_minute:count=9,mean=1.000,p50=1.000,p99=2.000,p99.9=1210.000,max=3.000',
    'latency_usec_coordinator_put_last_minute:count=0,mean=0.000,p50=0.000,p99=0.000,p99.9=0.000,max=0.000',
    'db0:keys=1000,expires=0,avg_ttl=0',
    'db3:keys=5,expires=0,avg_ttl=0',
    ...more,
  ];
  const response = parseResponse([info.join('\r\n'), transfers, 'cluster_state:ok\r\n']);
  if (typeof response === 'string') throw new Error(response);
  return response;
}

interface MemberText {
  readonly zone?: string;
  readonly weight?: number;
  readonly state?: string;
  readonly reachable?: boolean;
  readonly tokens?: number;
  readonly held?: number;
  readonly toReceive?: number;
  readonly toHandOver?: number;
}

/** Builds the `INFO members` line for node `k`. */
export function memberLine(k: number, given: MemberText = {}): string {
  const { zone = '', weight = 1, state = 'member', reachable = true } = given;
  const { tokens = 64, held = 192, toReceive = 0, toHandOver = 0 } = given;
  const where = `id=${idOf(k)},host=10.0.0.1,port=${7000 + k},peer_port=${17_000 + k},zone=${zone},weight=${weight}`;
  const what = `tokens=${tokens},held=${held},to_receive=${toReceive},to_hand_over=${toHandOver}`;
  return `member${k}:${where},state=${state},reachable=${reachable ? 1 : 0},${what}`;
}

/** A row of `DYNAMO TRANSFERS` in RESP2. */
export function transferRow(
  direction: string,
  other: number,
  done: number,
  total: number,
  eta: number | null,
  waitsSince: string | null = null,
): unknown {
  return [
    ...['direction', direction, 'node', idOf(other), 'address', `10.0.0.1:${7000 + other}`],
    ...['partitions-done', done, 'partitions', total, 'keys', 12_000, 'bytes', 3_200_000],
    ...['bytes-a-second', 1_100_000, 'eta-seconds', eta, 'started', '2023-11-14T22:13:20.000Z'],
    ...['waits-since', waitsSince],
  ];
}

/** Parses the users from an `ACL LIST` reply. `option` is the reply to `CONFIG GET cluster-users`. */
export function parsedUsers(
  users: unknown,
  option: readonly string[] = ['cluster-users', 'yes'],
): Pick<NodeResponse, 'users'> {
  const response = parseResponse([`node_id:${idOf(1)}`, [], '', users, option]);
  if (typeof response === 'string') throw new Error(response);
  return { users: response.users };
}
