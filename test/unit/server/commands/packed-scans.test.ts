/**
 * `HSCAN`, `SSCAN` and `ZSCAN` honour `COUNT`, except for collections that Redis would store in a compact encoding,
 * which are returned in one reply.
 */
import test from 'ava';
import { LiveServer } from './live-server.js';

const COUNT = 7;

/** `each` returns the arguments that add the element with the given number. */
const COLLECTIONS: readonly (readonly [
  what: string,
  add: string,
  size: number,
  each: (number: number) => string,
  isWhole: boolean,
])[] = [
  ['integers', 'SADD', 512, String, true],
  ['many integers', 'SADD', 513, String, false],
  ['words', 'SADD', 128, (number) => `m${number}`, true],
  ['many words', 'SADD', 129, (number) => `m${number}`, false],
  ['long members', 'SADD', 100, (number) => String(number).padStart(65, 'm'), false],
  ['short fields', 'HSET', 512, (number) => `${number} v`, true],
  ['many fields', 'HSET', 513, (number) => `${number} v`, false],
  ['long fields', 'HSET', 20, (number) => `${String(number).padStart(65, 'f')} v`, false],
  ['long values', 'HSET', 20, (number) => `${number} ${'v'.repeat(65)}`, false],
  ['short scored members', 'ZADD', 128, (number) => `${number} m${number}`, true],
  ['many scored members', 'ZADD', 129, (number) => `${number} m${number}`, false],
  ['long scored members', 'ZADD', 20, (number) => `1 ${String(number).padStart(65, 'm')}`, false],
];

test('collection scans return COUNT elements per page, or all elements if Redis would use a compact encoding', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  for (const [what, add, size, each, isSinglePage] of COLLECTIONS) {
    await client.ask(`DEL k`);
    await client.ask(`${add} k ${Array.from({ length: size }, (_, number) => each(number)).join(' ')}`);
    const parts = add === 'SADD' ? 1 : 2;
    const found = new Set<string>();
    let cursor = '0';
    do {
      const reply = (await client.ask(`${add.charAt(0)}SCAN k ${cursor} COUNT ${COUNT}`)).split('\r\n');
      const elements = reply.slice(5).filter((_, at) => at % (2 * parts) === 0 && at < reply.length - 6);
      t.is(elements.length, isSinglePage ? size : Math.min(COUNT, size - found.size), what);
      for (const element of elements) found.add(element);
      cursor = reply[2] ?? '0';
    } while (cursor !== '0');
    t.is(found.size, size, what);
  }
});
