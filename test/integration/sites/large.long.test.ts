/** Links that carry more data than fits in a node's memory. */
import test from 'ava';
import { byMode } from '../../run-mode.js';
import { connect } from '../migration/follow-fixtures.js';
import { addLink, startSite } from './site-fixtures.js';

const COUNT = byMode(50_000, 1_000_000);
const STEP = 5000;
const WAIT = ['DYNAMO', 'WAITSITES', '1', '0'] as const;

test('a large hash is seeded into a site with little memory while both write it, and is then deleted', async (t) => {
  const [fra, nyc] = await Promise.all([startSite(t, 'fra'), startSite(t, 'nyc', ['--maxmemory', '32mb'])]);
  const [a, b] = [connect(t, fra.port), connect(t, nyc.port)];
  for (let from = 0; from < COUNT; from += STEP)
    await a.hset('hash', Array.from({ length: STEP }, (_, at) => [`f${from + at}`, from + at]).flat());
  await addLink(nyc, fra.linkPort);
  await Promise.all([
    a.hdel('hash', 'f0'),
    a.hincrby('hash', 'n', 1),
    b.hincrby('hash', 'n', 2),
    b.hset('hash', 'nyc', 1),
  ]);
  await Promise.all([a.call(...WAIT), b.call(...WAIT)]);
  for (const client of [a, b]) {
    t.is(await client.hlen('hash'), COUNT + 1);
    t.deepEqual(await client.hmget('hash', 'f0', 'n', 'nyc', `f${COUNT - 1}`), [null, '3', '1', `${COUNT - 1}`]);
  }
  await b
    .pipeline()
    .del('hash')
    .hset('hash', 'new', 1)
    .call(...WAIT)
    .exec();
  t.deepEqual(await a.hgetall('hash'), { new: '1' });
});
