import test from 'ava';
import { screenLines } from '../../../../server/cli/status-screen.js';
import { statusOf } from '../../../../server/monitoring/status/cluster-status.js';
import type { NodeResponse } from '../../../../server/monitoring/status/node-response.js';
import { idOf, memberLine, parsedUsers, responseFrom, transferRow } from '../monitoring/status/fixtures.js';

function screen(view: NodeResponse, ...others: readonly (readonly [number, NodeResponse])[]): string {
  const responses = new Map([[idOf(1), view], ...others.map(([k, response]) => [idOf(k), response] as const)]);
  return `\n${screenLines(statusOf('10.0.0.1:7001', view, responses, new Date(0))).join('\n')}\n`;
}

test('the status screen of an idle cluster has one line per node', (t) => {
  const lines = [memberLine(1), memberLine(2)];
  t.is(
    screen(responseFrom(1, lines), [2, responseFrom(2)]),
    `
healthy
cluster as 10.0.0.1:7001 sees it: 2 nodes, 256 partitions, 2,010 keys, no transfers, membership agreed

  node              share  state   link   keys  hints  get p99.9  put p99.9
  10.0.0.1:7001 *  25.0 %  member  up    1,005      0    1.21 ms          -
  10.0.0.1:7002    25.0 %  member  up    1,005      0    1.21 ms          -

placement
  scattered
`,
  );
});

test('the status screen marks a node that is catching up', (t) => {
  const view = responseFrom(1, [memberLine(1), memberLine(2), 'catching_up:0']);
  t.false(screen(view, [2, responseFrom(2, ['catching_up:0'])]).includes('catching up'));
  const rows = screen(view, [2, responseFrom(2, ['catching_up:1'])]).split('\n');
  t.deepEqual(
    rows.filter((row) => row.includes('up, catching up')).map((row) => row.trim().split(' ')[0]),
    ['10.0.0.1:7002'],
  );
});

test("the clock column appears only if a node's clock is wrong", (t) => {
  const view = responseFrom(1, [memberLine(1), memberLine(2), 'clock:right']);
  t.false(screen(view, [2, responseFrom(2, ['clock:right'])]).includes('clock'));
  const rows = screen(view, [2, responseFrom(2, ['clock:wrong'])]).split('\n');
  t.true(rows.some((row) => row.endsWith('clock')));
  t.true(rows.some((row) => row.includes(':7002') && row.endsWith('wrong')));
});

test("after long downtime, the status screen shows a node's unvalidated partitions and the nodes it waits for", (t) => {
  const view = responseFrom(1, [memberLine(1), memberLine(2), memberLine(3), 'partitions_unsettled:0']);
  t.false(screen(view).includes('not served yet'));
  const waits = responseFrom(2, ['partitions_unsettled:256', `partitions_unsettled_await:${idOf(1)},${idOf(3)}`]);
  const copies = responseFrom(3, ['partitions_unsettled:1', 'partitions_unsettled_await:']);
  t.true(
    screen(view, [2, waits], [3, copies]).endsWith(`
not served yet
  256 partitions of 10.0.0.1:7002: it was down for a long time, and is waiting for 10.0.0.1:7001, 10.0.0.1:7003
  1 partition of 10.0.0.1:7003: it copies them from others
`),
  );
});

test('pending hints show as hinted handoff only if their target is reachable', (t) => {
  const headlineOf = (reachable: boolean): string | undefined => {
    const view = responseFrom(1, [memberLine(1), memberLine(2, { reachable }), 'hints_pending:7']);
    return screenLines(statusOf('10.0.0.1:7001', view, new Map([[idOf(1), view]]), new Date(0)))[1];
  };
  t.regex(headlineOf(true) ?? '', /hinted handoff in progress/);
  t.regex(headlineOf(false) ?? '', /1,005 keys on 1 responding node, no transfers/);
});

test('the status screen lists ACL users that differ between nodes', (t) => {
  const view = responseFrom(1, [memberLine(1), memberLine(2), memberLine(3)]);
  const users = (...rules: string[]) => rules.map((rule) => `user ${rule}`);
  const lines = screen(
    { ...view, ...parsedUsers(users('alice on #1', 'bob on', 'default on')) },
    [2, { ...responseFrom(2), ...parsedUsers(users('bob off', 'default on')) }],
    [3, { ...responseFrom(3), ...parsedUsers(users('bob off', 'default on')) }],
  ).split('\n');
  t.is(lines[1], 'UNHEALTHY: user alice is not the same on all nodes; user bob is not the same on all nodes');
  t.deepEqual(lines.slice(lines.indexOf('users that differ') + 1, -1), [
    '  alice: there on 10.0.0.1:7001',
    '  alice: not there on 10.0.0.1:7002, 10.0.0.1:7003',
    '  bob: other passwords or rights on 10.0.0.1:7001',
    '  bob: other passwords or rights on 10.0.0.1:7002, 10.0.0.1:7003',
  ]);
});

test('the queried node is marked, whichever address was used to reach it', (t) => {
  const view = responseFrom(1, [memberLine(1), memberLine(2)]);
  const status = statusOf('localhost:7101', view, new Map([[idOf(1), view]]), new Date(0));
  t.deepEqual(
    screenLines(status)
      .filter((line) => line.includes('*'))
      .map((line) => line.trim().split('  ')[0]),
    ['10.0.0.1:7001 *'],
  );
});

test('transfers have progress bars while nodes join and leave', (t) => {
  const lines = [
    memberLine(1, { zone: 'a' }),
    memberLine(2, { zone: 'b', weight: 2, held: 60, toReceive: 36 }),
    memberLine(3, { state: 'leaving', tokens: 0, held: 40, toHandOver: 40 }),
    memberLine(4, { reachable: false }),
  ];
  const view = responseFrom(1, [...lines, 'cluster_state:ok']);
  const receiver = responseFrom(
    2,
    [],
    [transferRow('incoming', 3, 12, 48, 30), transferRow('incoming', 1, 4, 4, null)],
  );
  t.is(
    screen(view, [2, receiver]),
    `
UNHEALTHY: 10.0.0.1:7003 does not answer; 10.0.0.1:7004 is down
cluster as 10.0.0.1:7001 sees it: 3 nodes and 1 leaving, 256 partitions, 2,010 keys on 2 responding nodes, 1 transfer in progress, membership agreed

  node             zone  weight   share  state             link         keys  hints  get p99.9  put p99.9
  10.0.0.1:7001 *  a          1  25.0 %  member            up          1,005      0    1.21 ms          -
  10.0.0.1:7002    b          2  25.0 %  receiving 36      up          1,005      0    1.21 ms          -
  10.0.0.1:7003    -          1   0.0 %  leaving, 40 left  up, silent      -      -          -          -
  10.0.0.1:7004    -          1  25.0 %  member            DOWN            -      -          -          -

placement
  scattered, 92 % in place: 36 replicas to copy, 40 to release

transfers
  10.0.0.1:7003 → 10.0.0.1:7002  █████░░░░░░░░░░░░░░░  25 %  12/48 partitions, 12,000 keys, 3.2 MB, 1.1 MB/s, ready in 30 s
  10.0.0.1:7001 → 10.0.0.1:7002  ████████████████████ 100 %  4/4 partitions, 12,000 keys, 3.2 MB, done
`,
  );
});

test('the status screen names a down node that blocks a transfer, and suggests a fix', (t) => {
  const view = responseFrom(1, [
    memberLine(1, { state: 'leaving', tokens: 0, held: 40, toHandOver: 40 }),
    memberLine(2, { reachable: false }),
  ]);
  const since = '2023-11-14T22:14:20.000Z';
  const waiting = { ...view, transfers: [transferRow('outgoing', 2, 0, 40, null, since)] };
  t.true(
    screen(waiting).includes(`
waiting for nodes that are down
  10.0.0.1:7001 has been waiting for 10.0.0.1:7002 since ${since}: restart it, or remove it: CLUSTER FORGET ${idOf(2)}
`),
  );
});

test('the status screen reports differing keyspaces and a cluster that cannot write', (t) => {
  const view = responseFrom(1, [memberLine(1), memberLine(2), 'keyspace_cart:n=3,r=2', 'cartwheel_version:1.1.0']);
  const text = screen(view, [2, responseFrom(2)]);
  t.regex(text, /keyspaces that differ\n {2}cart: n=3,r=2 on 10.0.0.1:7001\n {2}cart: not there on 10.0.0.1:7002\n/);
  t.regex(text, /version\n.* 1\.1\.0\n.* 1\.0\.0\n/);
  const failed = responseFrom(1, [memberLine(1)]);
  const lost = { ...failed, info: new Map([...failed.info, ['cluster_state', 'fail']]) };
  t.regex(screen(lost), /state FAIL: too few nodes to write/);
});
