import test from 'ava';
import { Redis } from 'ioredis';
import { longTest } from '../../../../long-test.js';
import { LiveServer } from '../live-server.js';

const LATER_MS = 4_000_000_000_000;
const MEMBERS = Array.from({ length: 600 }, (_, index) => `member ${index}`);

test('COPY and RENAME of a large collection keep an expiry that the same transaction has changed', async (t) => {
  const node = await LiveServer.start();
  const client = new Redis(node.port, '127.0.0.1');
  t.teardown(async () => {
    client.disconnect();
    await node.stop();
  });
  await client.sadd('large', MEMBERS);
  await client.multi().pexpireat('large', LATER_MS).copy('large', 'copy').exec();
  t.is(await client.pexpiretime('copy'), LATER_MS);
  await client.multi().persist('large').rename('large', 'renamed').exec();
  t.deepEqual([await client.pexpiretime('renamed'), await client.scard('renamed')], [-1, MEMBERS.length]);
  await client.multi().pexpireat('renamed', 1).copy('renamed', 'expired').exec();
  t.is(await client.exists('expired'), 0);
});

test('a collection that has grown out of one row reports its expiry', async (t) => {
  const node = await LiveServer.start();
  const client = new Redis(node.port, '127.0.0.1');
  t.teardown(async () => {
    client.disconnect();
    await node.stop();
  });
  await client.sadd('grown', 'first');
  await client.sadd('grown', MEMBERS);
  await client.pexpireat('grown', LATER_MS);
  t.is(await client.pexpiretime('grown'), LATER_MS);
  await client.rename('grown', 'renamed');
  t.is(await client.pexpiretime('renamed'), LATER_MS);
});

longTest('a transaction renames a collection of over 16 MiB', async (t) => {
  const node = await LiveServer.start();
  const client = new Redis(node.port, '127.0.0.1');
  t.teardown(async () => {
    client.disconnect();
    await node.stop();
  });
  for (let field = 0; field < 20; field++) await client.hset('large', field, 'x'.repeat(900_000));
  t.deepEqual(await client.multi().rename('large', 'renamed').exec(), [[null, 'OK']]);
  t.is(await client.hlen('renamed'), 20);
});
