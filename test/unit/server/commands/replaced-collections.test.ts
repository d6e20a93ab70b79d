/** Tests overwriting a collection while other commands are still working on it. */
import test from 'ava';
import { byMode } from '../../../run-mode.js';
import { LiveServer, type RawClient } from './live-server.js';

const ROUNDS = byMode(2, 12);
const MEMBERS = 6_000;

const cluster = await LiveServer.startCluster(3, { n: 3, r: 3, w: 3 });
test.after.always(() => Promise.all(cluster.map((server) => server.stop())));

function members(count: number): string {
  return Array.from({ length: count }, (_, at) => `m${at}`).join(' ');
}

async function clients(): Promise<[RawClient, RawClient, RawClient]> {
  const [a, b, c] = cluster;
  if (a === undefined || b === undefined || c === undefined) throw new Error('expected three nodes');
  return Promise.all([a.connect(), b.connect(), c.connect()]);
}

test.serial('a SET over a collection that has just become large is not lost', async (t) => {
  const [one, other, third] = await clients();
  for (let round = 0; round < byMode(15, 240); round++) {
    await one.ask(`SADD grown${round} ${members(513)}`);
    await other.ask(`SET grown${round} v`);
    t.is(await third.ask(`GET grown${round}`), '$1\r\nv\r\n');
  }
});

test.serial('a SET over a collection is not lost to a concurrent large SADD', async (t) => {
  const [one, other, third] = await clients();
  for (let round = 0; round < ROUNDS; round++) {
    await one.ask(`SADD long${round} ${members(600)}`);
    const adding = one.ask(`SADD long${round} ${members(MEMBERS)}`);
    await other.ask(`SET long${round} v`);
    const reply = await adding;
    // The SADD fails with WRONGTYPE if it ran after the SET.
    t.regex(reply, /^(?::5400|-WRONGTYPE.*)\r\n$/);
    t.is(await third.ask(`GET long${round}`), '$1\r\nv\r\n');
  }
});
