/** What clients put in place of a collection, while other commands still work on it. */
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
  if (a === undefined || b === undefined || c === undefined) throw new Error('there are three');
  return Promise.all([a.connect(), b.connect(), c.connect()]);
}

test.serial('a string that replaces a collection which has just become large stays', async (t) => {
  const [one, other, third] = await clients();
  for (let round = 0; round < byMode(15, 240); round++) {
    await one.ask(`SADD grown${round} ${members(513)}`);
    await other.ask(`SET grown${round} v`);
    t.is(await third.ask(`GET grown${round}`), '$1\r\nv\r\n');
  }
});

test.serial('a string that replaces a collection while a long command adds to it stays', async (t) => {
  const [one, other, third] = await clients();
  for (let round = 0; round < ROUNDS; round++) {
    await one.ask(`SADD long${round} ${members(600)}`);
    const adding = one.ask(`SADD long${round} ${members(MEMBERS)}`);
    await other.ask(`SET long${round} v`);
    const answer = await adding;
    // Otherwise the command came behind the string, and was refused.
    t.regex(answer, /^(?::5400|-WRONGTYPE.*)\r\n$/);
    t.is(await third.ask(`GET long${round}`), '$1\r\nv\r\n');
  }
});
