/** A key with siblings must behave like a key that holds their merged value. */

import test, { type ExecutionContext } from 'ava';
import { commandRows } from '../../../server/commands/table.js';
import { moduleOfCommand } from '../../../server/types/module-commands.js';
import { longTest } from '../../long-test.js';
import { byMode, SEED } from '../../run-mode.js';
import { Prng } from '../../simulation/world/prng.js';
import { cartwheel, startFixture } from '../../unit/server/migration/import-export/fixture.js';
import { COMMAND_LINES, type KeyType } from './command-lines.js';
import {
  type Conflict,
  conflictsOf,
  KEY_TYPES,
  leavesOnlyHeader,
  otherTypes,
  SMALL_ELEMENTS_MAX,
} from './conflicts.js';
import { KeyClient, type KeyValue, quoted } from './key-client.js';
import { Stage, TAG } from './stage.js';
import { ROUTES, type Route, Twins } from './twins.js';

/** One reports the siblings themselves, and the other needs an empty database. */
const UNMERGED = ['dynamo versions', 'dynamo fill'];
const COLLECTIONS = otherTypes('string');

async function open(t: ExecutionContext, reconcile = 'newest'): Promise<{ stage: Stage; twins: Twins }> {
  const stage = await Stage.start({ reconcile });
  t.teardown(() => stage.stop());
  return { stage, twins: await Twins.open(stage) };
}

/** Runs the requests for the conflict's type, for the merged value's type and for any type, on the given routes. */
async function compare(
  t: ExecutionContext,
  twins: Twins,
  conflict: Conflict,
  routesOf: (line: string) => readonly Route[],
): Promise<void> {
  const pair = await twins.pairOf(conflict);
  for (const [type, lines] of Object.entries(COMMAND_LINES)) {
    if (!['any', conflict.type, pair.value.type].includes(type) || (type === 'any' && pair.isOnlyHeader)) continue;
    for (const line of lines) {
      for (const route of routesOf(line)) {
        const [actual, expected] = await twins.outcomes(pair, line, route);
        const what = `${line} ${JSON.stringify({ ...conflict, ...route })} (TEST_SEED=${SEED})`;
        t.notRegex(JSON.stringify(expected), /syntax error|wrong number|unknown (sub)?command|NOSCRIPT/i, what);
        t.deepEqual(actual, expected, what);
      }
    }
  }
}

/** The newest sibling is small, but the merged value is large. */
function grownBesideWrite(type: KeyType): Conflict {
  return { type, base: 'small', older: 'large', newer: 'small', other: type };
}

test('every command that takes a key has a request for keys with siblings', (t) => {
  const lines = Object.values(COMMAND_LINES).flat();
  const names = commandRows
    .flatMap((row) => row.subcommands?.map((inner) => ({ ...inner, name: `${row.name} ${inner.name}` })) ?? row)
    .filter(({ keys }) => keys !== undefined && !keys.flags.includes('not_key'))
    .map(({ name }) => name);
  t.true(names.includes('object encoding'));
  // The siblings of the types of modules are tested in `test/simulation/`, in `sites/json.test.ts` and `sketches/`.
  const isCovered = (name: string): boolean => lines.some((line) => line.toLowerCase().startsWith(`${name} `));
  t.deepEqual(
    names.filter((name) => !isCovered(name) && !UNMERGED.includes(name) && moduleOfCommand(name) === undefined),
    [],
  );
});

test.serial('every command sees the merged value of a key that grew beside another write', async (t) => {
  const { twins } = await open(t);
  const prng = new Prng(SEED);
  for (const type of KEY_TYPES) {
    await compare(t, twins, grownBesideWrite(type), (line) => {
      if (!COMMAND_LINES.any.includes(line)) {
        // Commands on a single collection share the code that opens it, so the short form samples them.
        const isSampled = type === 'string' || /\$.*\$/.test(line) || prng.chance(0.2);
        return byMode(isSampled ? [prng.pick(ROUTES)] : [], ROUTES);
      }
      // A transaction resolves siblings as it locks the key, so a lone command is the likeliest to go wrong.
      const isRun = type === (line.includes('->') ? 'hash' : 'set');
      return byMode(isRun ? [{ ...prng.pick(ROUTES), form: 'alone' }] : [], ROUTES);
    });
  }
});

for (const reconcile of ['newest', 'siblings']) {
  test.serial(`random commands see the merged value of random siblings with reconcile ${reconcile}`, async (t) => {
    const { twins } = await open(t, reconcile);
    const prng = new Prng(SEED + reconcile.length);
    // MIGRATE refuses a key whose siblings the application is meant to merge.
    const applies = (line: string): boolean => reconcile === 'newest' || !line.startsWith('MIGRATE');
    for (let left = byMode(7, 35); left > 0; left--) {
      const conflict = prng.pick(conflictsOf(KEY_TYPES[left % KEY_TYPES.length], prng));
      await compare(t, twins, conflict, (line) => (applies(line) && prng.chance(0.1) ? [prng.pick(ROUTES)] : []));
    }
  });
}

for (const type of KEY_TYPES) {
  const conflicts = conflictsOf(type, new Prng(SEED));
  for (const older of new Set(conflicts.map((conflict) => conflict.older))) {
    longTest(`every command sees the merged value of each ${type} whose older sibling is ${older}`, async (t) => {
      const { twins } = await open(t);
      const prng = new Prng(SEED + older.length);
      for (const [at, conflict] of conflicts.entries()) {
        if (conflict.older !== older) continue;
        // For each combination, the collection types share out the requests that work on any type.
        const share = COMMAND_LINES.any.filter((_, index) => COLLECTIONS[(at + index) % COLLECTIONS.length] === type);
        const lines = [...COMMAND_LINES[type], ...(type === 'string' ? COMMAND_LINES.any : share)];
        await compare(t, twins, conflict, (line) => (lines.includes(line) ? [prng.pick(ROUTES)] : []));
      }
    });
  }
}

test.serial('key listings, and a backup with its restore, have the merged value of all siblings', async (t) => {
  const { stage, twins } = await open(t);
  const prng = new Prng(SEED);
  const conflicts = KEY_TYPES.flatMap((type): Conflict[] => [
    { ...grownBesideWrite(type), newer: prng.pick(['small', 'deleted']) },
    ...byMode(otherTypes(type).slice(0, 1), otherTypes(type)).map(
      (other): Conflict => ({ type, base: 'small', older: 'large of another type', newer: 'large', other }),
    ),
    ...conflictsOf(type, prng).filter((conflict) => prng.chance(byMode(0.015, 1)) && !leavesOnlyHeader(conflict)),
  ]);
  conflicts.push({ ...grownBesideWrite('string'), newer: 'deleted' });
  const db = 5;
  const values = new Map<string, KeyValue>();
  for (const conflict of conflicts) {
    const { rows, value } = await twins.pairOf(conflict);
    const key = stage.newName() + Object.values(conflict).join().replaceAll(' ', '-');
    await stage.plant(db, key, rows[0]);
    values.set(key, value);
  }

  const client = await stage.connect(stage.nodes[0], db);
  const existing = [...values.keys()].filter((key) => values.get(key)?.type !== 'none');
  const slot = (await client.run(`CLUSTER KEYSLOT ${TAG}`)).slice(1);
  t.deepEqual([...(await client.run('KEYS *'))].sort(), existing.sort());
  t.deepEqual([...(await client.run(`CLUSTER GETKEYSINSLOT ${slot} 10000`))].sort(), existing);
  t.is(await client.run(`CLUSTER COUNTKEYSINSLOT ${slot}`), `:${existing.length}`);
  for (const type of KEY_TYPES)
    t.deepEqual(
      await scan(client, type),
      existing.filter((key) => values.get(key)?.type === type),
    );

  const target = await startFixture(t);
  for (const [command, { port }] of [
    ['backup', stage.nodes[2]],
    ['import', target],
  ] as const) {
    const { code, text } = await cartwheel(command, target.file, '-p', port);
    t.is(code, 0, text);
  }
  const restored = await KeyClient.open(target.port, db);
  t.teardown(() => restored.close());
  for (const [key, value] of values) t.deepEqual(await restored.read(key), value, key);
});

async function scan(client: KeyClient, type: KeyType): Promise<string[]> {
  const found = new Set<string>();
  let cursor = '0';
  do {
    const [next, keys] = await client.run(`SCAN ${cursor} COUNT 10000 TYPE ${type}`);
    for (const key of keys) found.add(`${key}`);
    cursor = `${next}`;
  } while (cursor !== '0');
  return [...found].sort();
}

test.serial('a write after WATCH aborts EXEC on a key that grew beside another write', async (t) => {
  const { stage, twins } = await open(t);
  for (const newer of ['small', 'deleted'] as const) {
    const rows = await stage.rowsOfConflict({ ...grownBesideWrite('set'), newer });
    for (const [client] of twins.clients) {
      for (const write of ['SADD $key new', 'SREM $key e100', 'EXPIRE $key 9000', 'DEL $key', 'SET $key v']) {
        const key = stage.newName();
        await stage.plant(0, key, rows);
        t.is(await client.run(`WATCH ${key}`, write.replace('$key', key), 'MULTI', 'PING', 'EXEC'), '*-1', write);
      }
    }
  }
});

test.serial('a key counts as volatile, and may thus be evicted, only if its merged value has a TTL', async (t) => {
  const { stage, twins } = await open(t);
  const { rows, value } = await twins.pairOf({ ...grownBesideWrite('string'), older: 'string', newer: 'expiring' });
  t.like(value, { type: 'string', expiry: -1 });
  await stage.plant(5, stage.newName(), rows[0]);
  t.regex(`${await twins.clients[0][0].run('INFO keyspace')}`, /db5:keys=1,expires=0/);
});

test.serial('verify, dumps and copies see the union of concurrent HyperLogLogs', async (t) => {
  const { stage, twins } = await open(t);
  const [[client]] = twins.clients;
  const key = stage.newName();
  for (const rows of await stage.rowsOfEach(['PFADD $key a b'], ['PFADD $key c'])) await stage.plant(0, key, rows);
  const target = await stage.connect(stage.writers[0], 0);
  await target.run('FLUSHALL', `PFADD ${key} a b c`);
  const url = `redis://127.0.0.1:${stage.writers[0].port}`;
  await client.run('FUNCTION FLUSH');
  const { code, text } = await cartwheel('verify', url, '--ignore-siblings', '-p', stage.nodes[0].port);
  t.is(code, 0, text);
  for (const payload of [await client.run(`DUMP ${key}`), (await client.run(`DUMP ${key} VERSION 13`))[0]])
    t.is(await client.run(`RESTORE ${key}new 0 ${quoted(payload)} REPLACE`, `PFCOUNT ${key}new`), ':3');
  for (const command of ['COPY', 'RENAME'])
    t.is(await client.run(`${command} ${key} ${key}${command}`, `PFCOUNT ${key}${command}`), ':3');
});

test.serial('with reconcile siblings, a large collection is whole behind a newer deleted string', async (t) => {
  const { twins } = await open(t, 'siblings');
  const behind = await twins.pairOf({ ...grownBesideWrite('set'), newer: 'deleted string' });
  const added = Array.from({ length: SMALL_ELEMENTS_MAX + 1 }, (_, at) => `e${100 + at}`);
  t.deepEqual(behind.value.content, ['e1', 'e2', ...added].sort());
});

test.serial('with reconcile siblings, EXPIRE keeps a number ahead of an older sibling', async (t) => {
  const { twins } = await open(t, 'siblings');
  const conflict: Conflict = { type: 'list', base: 'small', older: 'expiring', newer: 'string', other: 'hash' };
  await compare(t, twins, conflict, (line) => (line.startsWith('PEXPIRE ') ? ROUTES : []));
});
