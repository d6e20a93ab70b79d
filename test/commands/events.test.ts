/** `notify-keyspace-events`: which events commands cause, compared with Redis. */
import test from 'ava';
import { waitUntil } from '../../scripts/harness/processes/wait.js';
import { eventClasses } from '../../server/config/event-classes.js';
import { IS_LONG_RUN } from '../run-mode.js';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { eventDifferences } from './allowed-event-differences.js';
import type { Case } from './case.js';
import { FAMILIES } from './compare-table.js';
import { sendStep, textOf } from './comparison.js';
import { EventCollector } from './event-collector.js';
import { RawConnection } from './raw-connection.js';
import { Reference } from './reference.js';
import { pipelineOf } from './request.js';
import { sampledCases } from './sampled-cases.js';

const CLASSES = 'KEAmnocaSTIV';
const parsed = eventClasses.parse(CLASSES);
const TIMEOUT_MS = 60_000;
const used = new Set<unknown>();

const redis = await Reference.open('events', ['--notify-keyspace-events', CLASSES]);
const live = await LiveServer.start({ notifyKeyspaceEvents: parsed.ok && parsed.value, loginDelayMaxMs: 0 });
const collectors = new Map<number, EventCollector>();

test.after.always(async () => {
  for (const events of collectors.values()) events.close();
  await live.stop();
  await redis.close();
});

async function collectorAt(port: number): Promise<EventCollector> {
  const events = collectors.get(port) ?? (await EventCollector.open(port));
  collectors.set(port, events);
  return events;
}

/** Returns the events of each step. */
async function eventsOf(steps: Case, port: number): Promise<(readonly string[])[]> {
  const [events, connection] = [await collectorAt(port), await RawConnection.open(port)];
  const found: (readonly string[])[] = [];
  await sendStep(connection, 'FLUSHALL');
  for (const step of steps) {
    const { end } = await sendStep(connection, step);
    const taken = await events.take();
    // A key may expire between the lookup that emits `keymiss` and the reply.
    found.push(typeof step === 'string' ? taken : withoutMisses(taken));
    if (end !== 'open') break;
  }
  connection.close();
  return found;
}

/** Runs a case on both servers. Returns a text for each step with different events. */
async function differences(steps: Case): Promise<string[]> {
  const expected = await redis.observe(steps, (port) => eventsOf(steps, port));
  const actual = await eventsOf(steps, live.port);
  const texts = steps.map(textOf);
  return expected.flatMap((theirs, at) => {
    const ours = actual[at] ?? [];
    if (areEqual(texts[at], theirs, ours)) return [];
    return [
      `${texts
        .slice(0, at + 1)
        .join('\n')
        .slice(-600)}\n  Redis: ${theirs.join(', ')}\n  ours:  ${ours.join(', ')}`,
    ];
  });
}

function withoutMisses(events: readonly string[]): readonly string[] {
  return events.filter((event) => !event.includes('keymiss'));
}

function areEqual(step: string, theirs: readonly string[], ours: readonly string[]): boolean {
  const isSame = (a: readonly string[], b: readonly string[]): boolean => a.join('\n') === b.join('\n');
  if (isSame(theirs, ours)) return true;
  const allowed = eventDifferences.find(
    ({ when, normalize }) => when.test(step) && isSame(normalize(theirs), normalize(ours)),
  );
  if (allowed !== undefined) used.add(allowed);
  return allowed !== undefined;
}

for (const { name, cases } of FAMILIES) {
  // These cases would disconnect the subscribers, or pause the publishing of markers.
  if (name === 'CLIENT' || name === 'CLIENT PAUSE and UNBLOCK') continue;
  test.serial(`${name}: keyspace events match Redis`, async (t) => {
    const found: string[] = [];
    for (const steps of sampledCases(cases)) found.push(...(await differences(steps)));
    t.is(found.length, 0, found.join('\n\n'));
  });
}

/** A blocking command, followed by the commands with which another client unblocks it. */
const blockingCases: readonly (readonly [waits: string, ...others: string[]])[] = [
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

test.serial('unblocked commands: keyspace events match Redis', async (t) => {
  for (const [waits, ...others] of blockingCases) {
    const play = async (port: number): Promise<string[]> => {
      const events = await collectorAt(port);
      const [waiter, other] = [await RawConnection.open(port), await RawConnection.open(port)];
      await other.exchange(pipelineOf(['FLUSHALL', 'XGROUP CREATE {t}a g $ MKSTREAM']));
      await events.take();
      const reply = waiter.exchange(pipelineOf([waits]));
      await waitUntil('the client is blocked', TIMEOUT_MS, async () => {
        const { bytes } = await other.exchange(pipelineOf(['INFO clients']));
        return /blocked_clients:1\b/.test(bytes) || 'no';
      });
      await other.exchange(pipelineOf(others));
      await reply;
      waiter.close();
      other.close();
      return events.take();
    };
    t.deepEqual(await play(live.port), await redis.observe([waits, others], play), waits);
  }
});

// The short run samples the cases, so it may not hit every allowed difference.
if (IS_LONG_RUN) {
  test.serial('every allowed difference still occurs', (t) => {
    t.deepEqual(
      eventDifferences.filter((difference) => !used.has(difference)).map(({ reason }) => reason),
      [],
    );
  });
}
