/** `notify-keyspace-events`: which events commands cause, compared with Redis. */
import test from 'ava';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { eventClasses } from '../../server/config/event-classes.js';
import { IS_LONG_RUN } from '../run-mode.js';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { eventDifferences } from './allowed-event-differences.js';
import type { Case } from './case.js';
import { FAMILIES } from './compare-table.js';
import { answerTo, textOf } from './comparison.js';
import { HeardEvents } from './heard-events.js';
import { RawConnection } from './raw-connection.js';
import { RedisProcess } from './redis-process.js';
import { pipelineOf } from './request.js';
import { sampledCases } from './sampled-cases.js';

const CLASSES = 'KEAnm';
const parsed = eventClasses.parse(CLASSES);
const WAITS_MS = 60_000;
const used = new Set<unknown>();

const redis = await RedisProcess.start(['--notify-keyspace-events', CLASSES]);
const live = await LiveServer.start({ notifyKeyspaceEvents: parsed.ok && parsed.value, loginDelayMaxMs: 0 });
const sides = await Promise.all([redis, live].map(async ({ port }) => ({ port, heard: await HeardEvents.open(port) })));

test.after.always(async () => {
  for (const { heard } of sides) heard.close();
  await live.stop();
  await redis.stop();
});

/** Runs a case on both servers. Returns a text for each step with different events. */
async function differences(steps: Case): Promise<string[]> {
  return (await areTogetherEqual(steps)) ? [] : differencesOfEach(steps);
}

/** Sends a whole case at once, which is much faster. */
async function areTogetherEqual(steps: Case): Promise<boolean> {
  const lines = steps.filter((step) => typeof step === 'string');
  if (lines.length < steps.length) return false;
  const [theirs, ours] = await Promise.all(
    sides.map(async ({ port, heard }) => {
      const connection = await RawConnection.open(port);
      await connection.exchange(pipelineOf(['FLUSHALL', ...lines]));
      connection.close();
      return (await heard.take()).join('\n');
    }),
  );
  return theirs === ours;
}

async function differencesOfEach(steps: Case): Promise<string[]> {
  const both = await Promise.all(
    sides.map(async ({ port, heard }) => ({ heard, connection: await RawConnection.open(port) })),
  );
  const found: string[] = [];
  const done: string[] = [];
  for (const step of ['FLUSHALL', ...steps]) {
    done.push(textOf(step));
    const answers = await Promise.all(both.map(({ connection }) => answerTo(connection, step)));
    const heard = await Promise.all(both.map((side) => side.heard.take()));
    // A key may expire between the look that an event tells of and the answer.
    const [theirs = [], ours = []] = typeof step === 'string' ? heard : heard.map(withoutMisses);
    if (!areEqual(textOf(step), theirs, ours)) {
      found.push(`${done.join('\n').slice(-600)}\n  Redis: ${theirs.join(', ')}\n  ours:  ${ours.join(', ')}`);
    }
    if (answers.some(({ end }) => end !== 'open')) break;
  }
  for (const { connection } of both) connection.close();
  return found;
}

function withoutMisses(events: readonly string[]): readonly string[] {
  return events.filter((event) => !event.includes('keymiss'));
}

function areEqual(step: string, theirs: readonly string[], ours: readonly string[]): boolean {
  const isSame = (a: readonly string[], b: readonly string[]): boolean => a.join('\n') === b.join('\n');
  if (isSame(theirs, ours)) return true;
  const allowed = eventDifferences.find(({ when, even }) => when.test(step) && isSame(even(theirs), even(ours)));
  if (allowed !== undefined) used.add(allowed);
  return allowed !== undefined;
}

for (const { name, cases } of FAMILIES) {
  // It ends the connections of subscribers.
  if (name === 'CLIENT') continue;
  test.serial(`${name}: events are those of Redis`, async (t) => {
    const found: string[] = [];
    for (const steps of sampledCases(cases)) found.push(...(await differences(steps)));
    t.is(found.length, 0, found.join('\n\n'));
  });
}

/** A command that waits, and what somebody else does then. */
const waiting: readonly (readonly [waits: string, ...others: string[]])[] = [
  ['BLPOP k 0', 'RPUSH k a'],
  ['BRPOP k2 k 0', 'LPUSH k a b'],
  ['BLMOVE k k2 LEFT RIGHT 0', 'RPUSH k a'],
  ['BLMOVE k k RIGHT LEFT 0', 'RPUSH k a b'],
  ['BRPOPLPUSH k k2 0', 'RPUSH k a b'],
  ['BLMPOP 0 1 k LEFT COUNT 5', 'RPUSH k a b'],
  ['BZPOPMIN k 0', 'ZADD k 1 a'],
  ['BZMPOP 0 1 k MAX', 'ZADD k 1 a 2 b'],
  ['BLPOP k 0', 'RPUSH k2 a', 'RENAME k2 k'],
  ['BLPOP k 0', 'MULTI', 'RPUSH k a', 'SET k3 b', 'EXEC'],
  ['BLPOP k 0', "EVAL \"redis.call('rpush', 'k', 1) redis.call('set', 'k2', 1)\" 0"],
  ['XREADGROUP GROUP g c BLOCK 0 STREAMS {t}a >', 'XADD {t}a 1-1 a b'],
];

test.serial('commands that have waited: events are those of Redis', async (t) => {
  for (const [waits, ...others] of waiting) {
    const [theirs, ours] = await Promise.all(
      sides.map(async ({ port, heard }) => {
        const [waiter, other] = [await RawConnection.open(port), await RawConnection.open(port)];
        await other.exchange(pipelineOf(['FLUSHALL', 'XGROUP CREATE {t}a g $ MKSTREAM']));
        await heard.take();
        const answer = waiter.exchange(pipelineOf([waits]));
        await waitUntil('it waits', WAITS_MS, async () => {
          const { bytes } = await other.exchange(pipelineOf(['INFO clients']));
          return /blocked_clients:1\b/.test(bytes) || 'no';
        });
        await other.exchange(pipelineOf(others));
        await answer;
        waiter.close();
        other.close();
        return heard.take();
      }),
    );
    t.deepEqual(ours, theirs, waits);
  }
});

// A sample of the cases need not meet them all.
if (IS_LONG_RUN) {
  test.serial('every allowed difference still occurs', (t) => {
    t.deepEqual(
      eventDifferences.filter((difference) => !used.has(difference)).map(({ reason }) => reason),
      [],
    );
  });
}
