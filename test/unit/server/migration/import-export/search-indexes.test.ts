/** The tools carry the definitions of search indexes. The files and streams of RediSearch are synthetic. */
import { writeFileSync } from 'node:fs';
import anyTest, { type ExecutionContext } from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { bulk, bulks } from '../../commands/live-server.js';
import { cartwheel, type Fixture, type Run, startFixture } from './fixture.js';
import { fileWith, indexParts, masterReplies, redisearchData, startSource, UNSORTED } from './module-data.js';

const test = anyTest.serial;
const DEADLINE_MS = 60_000;
const TITLE = ['title\0', 0, 0x1, 0, UNSORTED, 0, { double: 1 }];
const BOOKS = 'books ON HASH PREFIX 1 books: SCHEMA title TEXT WEIGHT 1';
const REDIS_FILE = fileWith(
  redisearchData(25, indexParts(25, 'cheap', [TITLE], { filter: '@n<5' }), indexParts(25, 'books', [TITLE])),
);

const create = ({ ask }: Fixture, line: string) => ask('FT.CREATE', ...line.split(' '));

async function definitionsOf({ ask }: Fixture): Promise<string[]> {
  return ((await ask('DYNAMO', 'DATABASES', 'INDEXES')) as string[][]).map((args) => args.join(' ')).sort();
}

async function follow(t: ExecutionContext, to: Fixture, commands: string[], ...flags: string[]): Promise<Run> {
  const replies = masterReplies(REDIS_FILE, [...commands, 'SET last 1']);
  const url = await startSource(t, { ...replies, 'FT._LIST': bulks('books', 'cheap') });
  const running = cartwheel('follow', url, '-p', to.port, ...flags);
  await waitUntil('the stream is applied', DEADLINE_MS, async () => (await to.ask('GET', 'last')) === '1' || 'not yet');
  process.emit('SIGINT', 'SIGINT');
  return running;
}

test('a backup has the indexes, also for a user with the permissions of release 1.2.0', async (t) => {
  const [from, to] = [await startFixture(t), await startFixture(t)];
  const permissions = '~* +select +dbsize +scan +dump +info +function|dump +dynamo|databases'.split(' ');
  await from.ask('ACL', 'SETUSER', 'backup', 'on', '>secret', ...permissions);
  await create(from, BOOKS);
  await from.ask('FT.CREATE', Buffer.of(0xff, 0x22), 'ON', 'JSON', 'SCHEMA', '$["é b"]', 'AS', 'b', 'TAG');
  await from.ask('SELECT', 3);
  await from.ask('SET', 'elsewhere', 1);
  const backUp = (file: string) => cartwheel('backup', file, '-p', from.port, '--user', 'backup', '--pass', 'secret');
  t.is((await backUp(from.file)).code, 0);
  t.regex((await cartwheel('restore', from.file, '--check')).text, /search indexes: 2\nkeys: 1/);
  for (const says of [/search indexes created: 2/, /with the same definition: 2/]) {
    const { code, text } = await cartwheel('restore', from.file, '-p', to.port);
    t.true(code === 0 && says.test(text), text);
  }
  t.deepEqual(await definitionsOf(to), await definitionsOf(from));

  await from.ask('ACL', 'SETUSER', 'backup', '-dynamo|databases');
  const denied = await backUp(to.file);
  t.true(denied.code === 1 && /the search indexes cannot be read: NOPERM/.test(denied.text), denied.text);
});

test('only a user who may read the keys of all indexes gets their definitions', async (t) => {
  const from = await startFixture(t);
  await create(from, BOOKS);
  await from.ask('ACL', 'SETUSER', 'shop', 'on', '>secret', '~books:*', '+@all', '-@dangerous', '+acl');
  await from.ask('AUTH', 'shop', 'secret');
  t.deepEqual(await definitionsOf(from), [BOOKS]);
  await from.ask('ACL', 'SETUSER', 'shop', 'resetkeys', '~cart:*');
  t.regex(await definitionsOf(from).then(String, String), /NOPERM User shop has no permissions to read the keys/);
});

test('follow deletes the indexes of a cluster without keys only with --replace', async (t) => {
  const to = await startFixture(t);
  await create(to, 'own SCHEMA a TAG');
  const { code, text } = await cartwheel('follow', await startSource(t, masterReplies(REDIS_FILE, [])), '-p', to.port);
  t.true(code !== 0 && text.includes('this cluster has search indexes: --replace deletes them'), text);
  await follow(t, to, [], '--replace');
  t.deepEqual(await definitionsOf(to), [BOOKS]);
});

test('an export fails, and prints the command with which Redis gets the index', async (t) => {
  const from = await startFixture(t);
  await from.ask('FT.CREATE', 'a b', 'SCHEMA', 'f', 'TAG');
  const { code, text } = await cartwheel('export', from.file, '-p', from.port);
  t.true(code === 1 && text.includes('In Redis, run FT.CREATE "a b" SCHEMA f TAG\n'), text);
});

test('import creates the indexes of RediSearch, and names those that are unsupported or differ', async (t) => {
  const to = await startFixture(t);
  const run = (...flags: string[]) => cartwheel('import', to.file, '-p', to.port, ...flags);
  writeFileSync(to.file, REDIS_FILE);
  for (const [flags, code] of [
    [['--check'], 0],
    [[], 1],
    [['--skip-modules'], 0],
  ] as const) {
    const result = await run(...flags);
    t.true(result.code === code && /search index "cheap": .*FILTER/.test(result.text), result.text);
  }
  t.deepEqual(await definitionsOf(to), [BOOKS]);
  for (const [own, code] of [
    ['books PREFIX 1 books: SCHEMA title TEXT', 0],
    ['books SCHEMA title TEXT', 1],
  ] as const) {
    await to.ask('FT.DROPINDEX', 'books');
    await create(to, own);
    t.is((await run('--skip-modules')).code, code);
    t.deepEqual(await definitionsOf(to), [own]);
  }
  t.is((await run('--skip-modules', '--replace')).code, 0);
  t.deepEqual(await definitionsOf(to), [BOOKS]);
});

test('follow applies the commands that RediSearch replicates, even if they are repeated', async (t) => {
  const to = await startFixture(t);
  const commands = [
    '_FT._CREATEIFNX new SCHEMA a TAG',
    'FT._ALTERIFNX new SKIPINITIALSCAN SCHEMA ADD b AS c NUMERIC',
    'FT._CREATEIFNX brief SCHEMA a TAG',
    'FT._DROPINDEXIFX brief _FORCEKEEPDOCS',
    'FT._CREATEIFNX shapes SCHEMA a TAG',
    'FT._ALTERIFNX shapes SCHEMA ADD b GEOSHAPE',
    '_FT._RESTOREIFNX SCHEMA 26 payload',
  ];
  const { code, text } = await follow(
    t,
    to,
    commands.flatMap((line) => [line, line]),
  );
  t.is(code, 1);
  t.deepEqual(await definitionsOf(to), [BOOKS, 'new SCHEMA a TAG b AS c NUMERIC']);
  const left = text.match(/(?<=^left behind: ).*/gm) ?? [];
  t.regex(left.sort().join('\n'), /^search index "cheap": .*FILTER.*\nsearch index "shapes": .*GEOSHAPE.*$/);
});

test('follow keeps the order of a flush and an index, and succeeds once the unsupported one is dropped', async (t) => {
  const to = await startFixture(t);
  const commands = ['MULTI', 'FT.CREATE old SCHEMA a TAG', 'FLUSHALL', 'FT.CREATE new SCHEMA a TAG', 'EXEC'];
  const { code, text } = await follow(t, to, ['FT._DROPIFX cheap KEEPDOCS', ...commands]);
  t.is(code, 0, text);
  t.deepEqual(await definitionsOf(to), ['new SCHEMA a TAG']);
});

test("a merge that copies everything again keeps only the cluster's own indexes", async (t) => {
  const to = await startFixture(t);
  await create(to, 'own SCHEMA a TAG');
  const replies = masterReplies(fileWith([]), ['FT.CREATE copied SCHEMA a TAG', 'FT._DROPINDEXIFX other DD']);
  const running = cartwheel('follow', await startSource(t, replies), '-p', to.port, '--merge');
  await waitUntil('an index is copied', DEADLINE_MS, async () => (await definitionsOf(to)).length === 2 || 'not yet');
  Object.assign(replies, masterReplies(fileWith([]), ['SET last 1']));
  await waitUntil('the copy is repeated', DEADLINE_MS, async () => (await to.ask('GET', 'last')) === '1' || 'not yet');
  process.emit('SIGINT', 'SIGINT');
  t.regex((await running).text, /dropped an index together with its keys: copying everything again/);
  t.deepEqual(await definitionsOf(to), ['own SCHEMA a TAG']);
});

test('verify compares weights as numbers, and notices the options that Cartwheel lacks', async (t) => {
  const to = await startFixture(t);
  await create(to, 'i SCHEMA f TEXT WEIGHT 0.1');
  const codeFor = async (rule: string[], options: string[]): Promise<number> => {
    const field = 'identifier f attribute f type TEXT WEIGHT 0.10000000000000001'.split(' ');
    const pairs = [bulk('key_type'), bulk('HASH'), bulk('prefixes'), bulks(''), ...rule.map((word) => bulk(word))];
    const definition = `${bulk('index_definition')}*${pairs.length}\r\n${pairs.join('')}`;
    const url = await startSource(t, {
      INFO: bulk('db0:keys=0\r\n'),
      SCAN: `*2\r\n${bulk('0')}*0\r\n`,
      FUNCTION: '*0\r\n',
      'FT._LIST': bulks('i'),
      'FT.INFO': `*4\r\n${definition}${bulk('attributes')}*1\r\n${bulks(...field, ...options)}`,
    });
    const { code, text } = await cartwheel('verify', url, '-p', to.port, '--recheck-delay-ms', 0);
    t.not(code, 2, text);
    return code;
  };
  t.is(await codeFor([], []), 0);
  t.is(await codeFor(['default_language', 'german'], []), 1);
  t.is(await codeFor([], ['INDEXMISSING']), 1);
});
