/** After a pause, a node serves clients while its peers still keep it on probation. It must miss no change then. */
import test from 'ava';
import type { Client, Command } from './client.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const PAUSE_US = 3_000_000;
const HANDSHAKE_US = 50_000;

/** Swaps the databases `afterUs` after a node has resumed, and returns a counter as it and another node then see it. */
async function countAfterSwap(stage: Stage, afterUs: number): Promise<unknown[]> {
  const [victim, other] = stage.cluster.small.cluster.primariesOf('k', 2);
  const [resumed, admin] = [await stage.connect([victim]), await stage.connect([other])];
  stage.excuses = () => true;
  await admin.call('SET', 'k', 10);
  victim.freeze(PAUSE_US);
  await stage.sleep(PAUSE_US + afterUs);
  await admin.call('SWAPDB', 0, 1);
  // A node that had no link learns of the swap from its first handshake.
  if (afterUs < 0) await stage.sleep(HANDSHAKE_US - afterUs);
  const written = await resumed.call('INCR', 'k');
  await stage.sleep(PAUSE_US);
  return [written.value, (await admin.call('GET', 'k')).value];
}

test.serial('a write through a node that has just resumed follows an earlier SWAPDB', async (t) => {
  for (const afterUs of [-100_000, 10_000, 500_000])
    for (let seed = 1; seed <= 2; seed++)
      t.deepEqual(
        await onHealthyCluster(5, seed, (stage) => countAfterSwap(stage, afterUs)),
        [1, '1'],
        `${afterUs} µs`,
      );
});

const library = (result: number): string =>
  `#!lua name=library\nredis.register_function('f', function() return ${result} end)`;
const CREATE_INDEX: Command = ['FT.CREATE', 'index', 'SCHEMA', 'n', 'NUMERIC'];
const CHANGES: readonly [name: string, setUp: Command, change: Command, probe: Command, reply: RegExp][] = [
  ['FT.DROPINDEX', CREATE_INDEX, ['FT.DROPINDEX', 'index'], CREATE_INDEX, /^OK$/],
  [
    'FUNCTION LOAD',
    ['FUNCTION', 'LOAD', library(1)],
    ['FUNCTION', 'LOAD', 'REPLACE', library(2)],
    ['FCALL', 'f', 0],
    /^2$/,
  ],
  ['ACL DELUSER', ['ACL', 'SETUSER', 'u', 'on', '>p'], ['ACL', 'DELUSER', 'u'], ['AUTH', 'u', 'p'], /^WRONGPASS/],
];

for (const [name, setUp, change, probe, reply] of CHANGES)
  test.serial(`a node that has just resumed follows an earlier ${name}`, async (t) => {
    for (const afterUs of [-100_000, 100_000])
      await onHealthyCluster(3, 1, async (stage) => {
        const [victim, other] = stage.origins;
        stage.checksErrors = false;
        await stage.callAt(other, setUp);
        victim.freeze(PAUSE_US);
        await stage.sleep(PAUSE_US + afterUs);
        // The first search after a stall fetches the definitions, and later ones rely on being told.
        if (afterUs > 0) await stage.callAt(victim, ['FT.SEARCH', 'index', '*']);
        await stage.callAt(other, change);
        if (afterUs < 0) await stage.sleep(HANDSHAKE_US - afterUs);
        const { error, value } = await stage.callAt(victim, probe);
        t.regex(`${error ?? value}`, reply, `${afterUs} µs`);
      });
  });

/** Runs `play` just after a node has resumed, with a client of that node and of another. */
function afterResuming(play: (resumed: Client, other: Client) => Promise<void>): Promise<void> {
  return onHealthyCluster(3, 1, async (stage) => {
    const [victim, other] = stage.origins;
    stage.checksErrors = false;
    victim.freeze(PAUSE_US);
    await stage.sleep(PAUSE_US + 2 * HANDSHAKE_US);
    await play(await stage.connect([victim]), await stage.connect([other]));
  });
}

test.serial('a node that has just resumed shares its scripts, and follows SCRIPT FLUSH', (t) =>
  afterResuming(async (resumed, other) => {
    const sha = `${(await resumed.call('SCRIPT', 'LOAD', 'return 1')).value}`;
    t.is((await other.call('EVALSHA', sha, 0)).value, 1);
    await other.call('SCRIPT', 'FLUSH');
    t.regex(`${(await resumed.call('EVALSHA', sha, 0)).error}`, /^NOSCRIPT/);
  }),
);

test.serial('CLIENT KILL finds a client of a node that has just resumed', (t) =>
  afterResuming(async (resumed, other) => {
    const { value: id } = await resumed.call('CLIENT', 'ID');
    t.is((await other.call('CLIENT', 'KILL', 'ID', `${id}`)).value, 1);
  }),
);
