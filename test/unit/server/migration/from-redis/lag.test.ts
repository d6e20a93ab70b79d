import test from 'ava';
import { Lag } from '../../../../../server/migration/from-redis/lag.js';

function setUp() {
  const world = { nowMs: 0, applied: 100, info: 'role:master\r\nmaster_replid:a\r\nmaster_repl_offset:100\r\n' };
  const lag = new Lag({
    fetchInfo: async () => world.info,
    applied: () => ({ id: 'a', offset: world.applied }),
    nowMs: () => world.nowMs,
  });
  return { world, lag };
}

test('lag is known only while the source has replied recently', async (t) => {
  const { world, lag } = setUp();
  t.is(lag.problem, 'has not answered yet');
  await lag.poll();
  t.is(lag.problem, undefined);
  world.nowMs = 6000;
  t.is(lag.problem, 'has not answered for 6 s');
  t.false(lag.hasReached(0));
});

test('the copy reaches a point in time once it has applied an offset sampled after that time', async (t) => {
  const { world, lag } = setUp();
  await lag.poll();
  world.nowMs = 10;
  t.false(lag.hasReached(10));
  world.info = world.info.replace('100', '150');
  await lag.poll();
  t.deepEqual([lag.bytes, lag.hasReached(10)], [50, false]);
  world.applied = 150;
  world.info = world.info.replace('150', '200');
  await lag.poll();
  t.deepEqual([lag.bytes, lag.hasReached(10)], [50, true]);
});

for (const [what, fields, problem] of [
  ["a different server at the source's address", 'master_replid:b', /new replication id/],
  [
    'a replica without a link',
    'master_replid:a\r\nrole:slave\r\nmaster_link_status:down',
    /link to its master is down/,
  ],
  [
    'a replica of a stalled master',
    'master_replid:a\r\nrole:slave\r\nmaster_link_status:up\r\nmaster_last_io_seconds_ago:16',
    /silent for 16 s/,
  ],
] as const) {
  test(`an offset reported by ${what} is not trusted`, async (t) => {
    const { world, lag } = setUp();
    world.info = `${fields}\r\nmaster_repl_offset:100\r\n`;
    await lag.poll();
    t.regex(lag.problem ?? '', problem);
  });
}
