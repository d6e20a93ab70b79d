import test from 'ava';
import { screenLines } from '../../../../../server/cli/status-screen.js';
import { statusOf } from '../../../../../server/monitoring/status/cluster-status.js';
import { type NodeResponse, parseResponse } from '../../../../../server/monitoring/status/node-response.js';
import { idOf, memberLine, parsedUsers, responseFrom, transferRow } from './fixtures.js';

const AT = new Date(1_700_000_000_000);
const LINES = [memberLine(1), memberLine(2, { zone: 'b', weight: 2 }), memberLine(3, { reachable: false })];

function statusFrom(view: NodeResponse, ...others: readonly (readonly [number, NodeResponse])[]) {
  const responses = new Map([[idOf(1), view], ...others.map(([k, response]) => [idOf(k), response] as const)]);
  return statusOf('10.0.0.1:7001', view, responses, AT);
}

test('status takes the member list from the queried node, and statistics from each node', (t) => {
  const status = statusFrom(responseFrom(1, LINES), [2, responseFrom(2, ['hints_pending:7'])]);
  t.is(status.keys, 2010);
  t.deepEqual([status.partitions, status.events, status.agreed, status.state], [256, 4, true, 'ok']);
  t.is(status.at, '2023-11-14T22:13:20.000Z');
  const [first, second, third] = status.nodes;
  t.is(first?.getP999Us, 1210);
  t.is(first?.putP999Us, null, 'there were no puts');
  t.like(second, { zone: 'b', weight: 2, hints: 7, keys: 1005, share: 0.25, reachable: true, answered: true });
  t.like(third, { reachable: false, answered: false, keys: null, hints: null, program: null });
});

test("a transfer reported by both ends appears once, with the receiver's progress", (t) => {
  const sender = responseFrom(1, LINES, [
    transferRow('outgoing', 2, 9, 48, null),
    transferRow('outgoing', 3, 0, 5, null),
  ]);
  const receiver = responseFrom(2, [], [transferRow('incoming', 1, 12, 48, 30)]);
  const { transfers } = statusFrom(sender, [2, receiver]);
  t.deepEqual(
    transfers.map(({ from, to, partitionsDone, partitions, etaSeconds }) => [
      from,
      to,
      partitionsDone,
      partitions,
      etaSeconds,
    ]),
    [
      [idOf(1), idOf(2), 12, 48, 30],
      [idOf(1), idOf(3), 0, 5, null],
    ],
  );
});

test('status reports differing keyspaces and membership logs', (t) => {
  const cart = 'keyspace_cart%3A:n=3,r=2,w=2';
  const view = responseFrom(1, [...LINES, cart, 'keyspace_hits:7']);
  const other = responseFrom(2, ['keyspace_cart%3A:n=2,r=2,w=2', 'history_digest:ffff']);
  const status = statusFrom(view, [2, other], [3, responseFrom(3)]);
  t.false(status.agreed);
  t.deepEqual(status.differingKeyspaces, [
    {
      name: 'cart:',
      variants: [
        { settings: 'n=3,r=2,w=2', nodes: [idOf(1)] },
        { settings: 'n=2,r=2,w=2', nodes: [idOf(2)] },
        { settings: null, nodes: [idOf(3)] },
      ],
    },
  ]);
});

test('ACL users are compared only across nodes that report them and have cluster-users enabled', (t) => {
  const view = { ...responseFrom(1, LINES), ...parsedUsers(['user alice on']) };
  const differing = (users: unknown, option?: readonly string[]) =>
    statusFrom(view, [2, { ...responseFrom(2), ...parsedUsers(users, option) }]).differingUsers;
  t.deepEqual(differing(['user alice on']), []);
  t.deepEqual(differing(new Error('NOPERM')), []);
  t.deepEqual(differing([], ['cluster-users', 'no']), []);
  t.deepEqual(differing([]), [
    {
      name: 'alice',
      variants: [
        { isThere: true, nodes: [idOf(1)] },
        { isThere: false, nodes: [idOf(2)] },
      ],
    },
  ]);
});

test('status reports one message per problem', (t) => {
  const members = [memberLine(1), memberLine(2)];
  const faultsWith = (...more: string[]) => statusFrom(responseFrom(1, members), [2, responseFrom(2, more)]).faults;
  t.deepEqual(faultsWith('tls_certificate_days_left:0', 'store_disk_nearly_full:0', 'clock:right'), []);
  t.deepEqual(faultsWith('tls_cluster_certificate_days_left:-1', 'store_disk_nearly_full:1', 'clock:wrong'), [
    'the clock of 10.0.0.1:7002 is wrong',
    '10.0.0.1:7002: its disk is nearly full',
    '10.0.0.1:7002: its TLS certificate has expired',
  ]);
  t.deepEqual(faultsWith('store_failing:1'), ['10.0.0.1:7002: it cannot write to its disk']);
});

test('a node without DYNAMO TRANSFERS reports no transfers', (t) => {
  t.deepEqual(statusFrom(responseFrom(1, LINES, new Error('ERR unknown subcommand'))).transfers, []);
});

test('status reports a server that is not a Cartwheel node', (t) => {
  t.is(parseResponse(['redis_version:7.0.15\r\n', [], '']), 'it is not a cartwheel node');
  t.is(parseResponse([new Error('NOAUTH Authentication required.'), [], '']), 'NOAUTH Authentication required.');
});

test('users differ if their keys or their commands do', (t) => {
  const listed = 'user alice on sanitize-payload ~a:* resetchannels -@all +set +get (~b resetchannels -@all +ttl +get)';
  const view = { ...responseFrom(1, LINES), ...parsedUsers([listed]) };
  const differs = (user: string): boolean =>
    statusFrom(view, [2, { ...responseFrom(2), ...parsedUsers([user]) }]).differingUsers.length > 0;
  t.deepEqual([listed, listed.replace('~a:*', '~*'), listed.replace('+set', '+del')].map(differs), [false, true, true]);
});

test('a node that has taken over lost partitions is a fault', (t) => {
  const { faults } = statusFrom(responseFrom(1, [memberLine(1), 'transfer_partitions_lost:3']));
  t.deepEqual(faults, ['10.0.0.1:7001: it has taken over partitions whose copies were all lost']);
});

test('a node that is still joining is a fault, although it knows of no other problem', (t) => {
  const { faults } = statusFrom(responseFrom(1, [memberLine(1), 'membership_state:joining']));
  t.deepEqual(faults, ['10.0.0.1:7001 is joining']);
});

test('status adds up the jobs that span leaders by prefix, and says what to do about the busiest', (t) => {
  const view = responseFrom(1, [...LINES, 'spanning_jobs_per_sec_cart%3A:40', 'spanning_jobs_per_sec_q%3Amail%3A:30']);
  const status = statusFrom(view, [2, responseFrom(2, ['spanning_jobs_per_sec_q%3Amail%3A:25'])]);
  t.deepEqual(status.spanningPrefixes, [
    { prefix: 'q:mail:', jobsPerSecond: 55 },
    { prefix: 'cart:', jobsPerSecond: 40 },
  ]);
  t.regex(screenLines(status).join('\n'), /55 scripts or transactions a second on "q:mail:" .* hash tag of its own/);
});
