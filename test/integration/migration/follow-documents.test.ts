/** `cartwheel follow` and `REPLICAOF` with a source that evaluates JSON paths differently. */
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import type { Redis } from 'ioredis';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { byMode, SEED } from '../../run-mode.js';
import { cartwheel, FAR_MS } from '../../unit/server/migration/import-export/fixture.js';
import { READY_MS, TestCluster } from '../processes.js';
import { connectEmptied, FollowRun, untilInfo } from './follow-fixtures.js';
import { ModuleMaster } from './module-master.js';

/** The source deletes the items that equal 1. Cartwheel would delete the others. */
const FILTER = '$[?(@!=1)]';

let cluster: TestCluster;
let port: number;

test.before(async () => {
  const keyspaces = ['--keyspace', 'cart: reconcile=siblings', '--keyspace', 'lock: strict=yes'];
  cluster = await TestCluster.start({ nodeCount: 1, args: ['--value-max-len', '1mb', ...keyspaces] });
  port = cluster.node(0).port;
});

test.after.always(() => cluster.close());

test.serial('documents equal those of the source when follow succeeds, also after a restart', async (t) => {
  const { source, ours } = await setUp(t);
  const keys = ['plain', 'cart:1', 'lock:1', 'renamed', 'moved', 'resumed'];
  const first = new FollowRun(t, source.url, port);
  for (const key of keys) await source.write(`JSON.SET ${key} $ [1,2,3]`);
  await source.write('JSON.MSET onlyHere $ [1] onlyThere $ [2]');
  await untilApplied(source, ours);
  for (const key of keys.slice(0, 3)) await source.write(`JSON.DEL ${key} ${FILTER}`, `ZADD index 1 ${key}`);
  await source.write(`JSON.DEL onlyHere ${FILTER}`, `JSON.DEL onlyThere ${FILTER}`, `PEXPIREAT plain ${FAR_MS}`);
  await source.write(`JSON.DEL renamed ${FILTER}`, 'RENAME renamed new', 'COPY new copy DB 2');
  await source.write(`JSON.DEL moved ${FILTER}`, 'MOVE moved 1', 'SWAPDB 1 3');
  await untilApplied(source, ours);
  t.is(await ours.call('JSON.GET', 'plain'), '[2,3]');
  t.false(source.dumped.includes('index'), 'the rest of a transaction is replayed');

  await first.end('SIGKILL');
  await source.write(`JSON.DEL resumed ${FILTER}`);
  const second = new FollowRun(t, source.url, port);
  await second.until(/nothing behind/);
  await source.write('JSON.ARRAPPEND resumed $ 1', `JSON.DEL resumed ${FILTER}`);
  t.is(await second.end(), 0, second.output);
  await assertEqual(t, source);
});

test.serial('REPLICAOF reaches the offset of the source only with equal documents, whatever the delay', async (t) => {
  const { source, ours } = await setUp(t);
  await ours.call('REPLICAOF', '127.0.0.1', source.port);
  await untilInfo(ours, /master_link_status:up/);
  const [key, db] = [fc.constantFrom('a', 'b', 'c'), fc.constantFrom(0, 1)];
  const command = fc
    .tuple(key, key, db, fc.nat(3))
    .chain(([one, other, to, item]) =>
      fc.constantFrom(
        `JSON.SET ${one} $ [1,2,${item}] NX`,
        `JSON.MSET ${one} $ [1,2] ${other} $ [${item}]`,
        `JSON.ARRAPPEND ${one} $ ${item}`,
        `JSON.NUMINCRBY ${one} ${FILTER} 1`,
        `JSON.DEL ${one} ${FILTER}`,
        `RENAME ${one} ${other}`,
        `COPY ${one} ${other} DB ${to} REPLACE`,
        `MOVE ${one} ${to}`,
        `SELECT ${to}`,
        item === 0 ? 'FLUSHDB' : 'SWAPDB 0 1',
      ),
    );
  const transactions = fc.array(fc.array(command, { minLength: 1, maxLength: 4 }), { minLength: 12, maxLength: 20 });
  for (const round of await fc.sample(transactions, { numRuns: byMode(3, 30), seed: SEED })) {
    // The copy of this document includes the delayed commands, which must not be applied to it again.
    source.sendUntil(source.offset);
    await source.write('JSON.SET a $ [1,2,3]');
    const [offset, reads] = [source.offset, source.dumped.length];
    for (const lines of round) await source.write(...lines);
    source.sendUntil(offset);
    await waitUntil('the document is read', READY_MS, () => source.dumped.length > reads || 'no DUMP');
    source.sendUntil();
    await untilApplied(source, ours);
    await assertEqual(t, source, `TEST_SEED=${SEED}: ${round.join('; ')}`);
  }
});

test.serial('a merge copies changed documents and keeps its own', async (t) => {
  const { source, ours } = await setUp(t);
  await ours.call('JSON.MSET', 'own', '$', '[9]', 'both', '$', '[9]');
  const run = new FollowRun(t, source.url, port, ['--merge']);
  await source.write('JSON.SET both $ [1,2,3]');
  await run.until(/nothing behind/);
  await source.write(`JSON.DEL both ${FILTER}`);
  t.is(await run.end(), 0, run.output);
  t.deepEqual(await ours.call('JSON.MGET', 'own', 'both', '.'), ['[9]', '[2,3]']);
});

test.serial('follow fails and names a document that the cluster refuses', async (t) => {
  const { source } = await setUp(t);
  const run = new FollowRun(t, source.url, port);
  await run.until(/nothing behind/);
  await source.write(`JSON.SET long $ "${'x'.repeat(3_500_000)}"`);
  t.is(await run.end(), 1, run.output);
  t.regex(run.output, /"long" in database 0/);
});

test.serial('follow fails and names a document that its user may not read', async (t) => {
  const { source, ours } = await setUp(t);
  source.deniesDump = true;
  await source.write('JSON.SET secret $ [1]');
  const run = new FollowRun(t, source.url, port);
  await waitUntil(
    'follow has a result',
    READY_MS,
    () => run.hasEnded || /nothing behind/.test(run.output) || run.output,
  );
  t.is(await run.end(), 1, run.output);
  t.regex(run.output, /NOPERM .*"secret" in database 0 can't be read from the source/);
  t.regex(await ours.info('replication'), /master_link_status:down/);
});

test.serial('verify finds a rounded float, a lost item and a lost document', async (t) => {
  const { source, ours } = await setUp(t);
  await source.write('JSON.MSET float $ [8192.0] item $ [1,2] gone $ [2]');
  await ours.call('JSON.MSET', 'float', '$', '[8190.0]', 'item', '$', '[1]');
  const { code, text } = await cartwheel('verify', source.storeUrl, '-p', port, '--recheck-delay-ms', 1);
  t.is(code, 1);
  t.regex(text, /"float": value at \$\[0\]: "8192.0" at the source, "8190.0" in the cluster/);
  t.regex(text, /"item": value at \$\[1\]: "2" at the source, none in the cluster/);
  t.regex(text, /"gone": /);
});

async function setUp(t: ExecutionContext): Promise<{ readonly source: ModuleMaster; readonly ours: Redis }> {
  return { source: await ModuleMaster.start(t), ours: await connectEmptied(t, port) };
}

function untilApplied({ offset }: ModuleMaster, ours: Redis): Promise<void> {
  return untilInfo(ours, new RegExp(`slave_repl_offset:${offset}\\b`));
}

async function assertEqual(t: ExecutionContext, source: ModuleMaster, context = ''): Promise<void> {
  const { code, text } = await cartwheel('verify', source.storeUrl, '-p', port);
  t.is(code, 0, text + context);
}
