/** Tests a command that removes all elements of a large collection. */
import test from 'ava';
import { bulk, bulks, LiveServer } from './live-server.js';

const MEMBERS = 5_000;

test('emptying a large collection writes only its header, and old elements do not reappear', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const members = Array.from({ length: MEMBERS }, (_, at) => `member ${at}`);
  await client.ask(bulks('SADD', 'large', ...members));
  t.is(await client.ask('SADD large another'), ':1\r\n');
  const { counters } = live.server.node;
  const before = counters.coordinated_puts;
  t.is(await client.ask(bulks('SREM', 'large', 'another', ...members)), `:${MEMBERS + 1}\r\n`);
  t.true(counters.coordinated_puts - before < MEMBERS / 10);
  t.is(await client.ask('EXISTS large'), ':0\r\n');
  t.is(await client.ask('SADD large new'), ':1\r\n');
  t.is(await client.ask('SMEMBERS large'), `*1\r\n${bulk('new')}`);
});
