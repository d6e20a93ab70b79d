import test from 'ava';
import { screenLines } from '../../../../server/cli/status-screen.js';
import { statusOf } from '../../../../server/monitoring/status/cluster-status.js';
import type { ClusterStatus } from '../../../../server/monitoring/status/status-fields.js';
import { idOf, memberLine, responseFrom } from '../monitoring/status/fixtures.js';

/** `own` and `other` are further `INFO` lines of the contact node and of node 2. */
function statusWith(own: readonly string[], other: readonly string[] = []): ClusterStatus {
  const view = responseFrom(1, [memberLine(1), ...own]);
  return statusOf(
    '10.0.0.1:7001',
    view,
    new Map([
      [idOf(1), view],
      [idOf(2), responseFrom(2, other)],
    ]),
    new Date(100_000),
  );
}

function marginLine(name: string, tolerated: number, stopped = 0): string {
  return `quorum_keyspace_${name}:failures_tolerated=${tolerated},partitions_stopped=${stopped}`;
}

test('a lone node gets no warning, and two nodes that need each other get one that is not a fault', (t) => {
  t.notRegex(screenLines(statusWith([marginLine('default', 0)])).join(), /WARNING/);
  t.deepEqual(screenLines(statusWith([memberLine(2), marginLine('default', 0)])).slice(0, 2), [
    'healthy',
    'WARNING: a single node failure can stop writes',
  ]);
});

test('writes that have stopped with all nodes up replace "healthy", but add no fault', (t) => {
  const status = statusWith([memberLine(2), marginLine('cart%3A', 0, 3), marginLine('default', 1)]);
  t.is(screenLines(status)[0], 'WARNING: writes have stopped for some keys in keyspace "cart:"');
  t.deepEqual(status.faults, []);
});

test('a machine that holds a quorum gets a warning that is not a fault, unless the cluster is on loopback', (t) => {
  const firstLines = (...machines: readonly string[]): string[] => {
    const members = machines.map((machine, at) => `${memberLine(at + 1)},machine=${machine}`);
    const status = statusWith([...members, `${marginLine('default', 1)},n=2,partitions_on_one_machine=3`]);
    return screenLines(status).slice(0, 2);
  };
  t.is(firstLines('a', 'a')[0], 'healthy');
  t.regex(firstLines('a', 'a')[1], /^WARNING: one machine holds a quorum of 3 of \d+ partitions: use more machines$/);
  t.regex(firstLines('a', 'b')[1], /: run DYNAMO SPREAD$/);
  t.notRegex(firstLines('127.0.0.1', '127.0.0.1').join(), /WARNING/);
});

test('a node is down since the latest contact that any node remembers', (t) => {
  const members = [memberLine(2), memberLine(3, { reachable: false })];
  const heard = (ms: number): string => `last_heard_ms_${idOf(3)}:${ms}`;
  for (const own of [members, [...members, heard(1000)]]) {
    t.is(
      screenLines(statusWith(own, [heard(35_000)])).at(-1),
      '  10.0.0.1:7003 since 1970-01-01T00:00:35.000Z (1 min 5 s)',
    );
  }
  t.is(statusWith(members).nodes[2].downSince, null);
});
