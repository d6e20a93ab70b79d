/** Histories in which keys and hash fields expire while commands wait. They need exact clocks and no faults. */
import { advanceTime, shownUs } from '../advances.js';
import type { Client } from '../client.js';
import { checkHistory } from '../order/history-checker.js';
import type { Words } from '../order/model-database.js';
import { obstruct, type Target } from '../order/obstacles.js';
import type { Operation } from '../order/operation.js';
import { commandsFrom, EXPIRING } from '../order/random-commands.js';
import { Recorder } from '../order/recorder.js';
import { isRead } from '../order/redis-model.js';
import { mixRequests, readAll, type Source, sendInAnyForm } from '../order/requests.js';
import type { Stage, Workload } from '../stage.js';
import { reportHistory } from './histories.js';

const TTLS_MS_MAX = [8, 20, 50];
/** Obstacles last up to this many times the longest TTL, which is still well below the failure detection timeout. */
const OBSTACLE_TTLS = 3;
const REQUESTS_MAX = 12;
/** Renewals and reads are sent within this time of a deadline. */
const NEAR_US = 4_000;
const READS_PER_CLIENT = 3;
/** Around the skew of clocks, and below and above the longest job. */
const ADVANCED_TTLS_MS_MAX = [800, 600_000, 400_000_000];
const ADVANCING_US_MAX = 30_000;

const { field: FIELD_FAMILY, ...KEY_FAMILIES } = EXPIRING;

/** The first command starts a TTL, and the others race with its end. */
const RACES = {
  key: [
    ...['SET k v PX p', 'GET k', 'GET k', 'EXISTS k', 'PTTL k', 'PEXPIRE k p', 'PERSIST k', 'GETEX k PX p'],
    ...['SET k v XX PX p', 'SET k v NX PX p', 'SET k v PX p', 'INCR k', 'DEL k'],
  ],
  field: [
    ...['HSETEX k PX p FIELDS 3 a v b v c v', 'HGET k a', 'HGETALL k', 'HPTTL k FIELDS 1 a', 'HPEXPIRE k p FIELDS 1 a'],
    ...['HPERSIST k FIELDS 1 a', 'HGETEX k PX p FIELDS 1 a', 'HSETEX k FXX PX p FIELDS 1 a v', 'HINCRBY k a 1'],
  ],
};

export interface TimedHistory extends Target {
  readonly keys: Words;
  /**
   * Whether fields expire, and not keys. The two do not mix, because a large hash may outlive its last field for
   * commands such as `EXISTS`.
   */
  readonly hasFields: boolean;
  readonly ttlMsMax: number;
  readonly recorders: readonly Recorder[];
}

type TimedPlay = (stage: Stage, timed: TimedHistory) => Promise<unknown>;

const mixBehindObstacles: TimedPlay = (stage, timed) => {
  const { random } = stage;
  const { keys, hasFields, ttlMsMax, recorders } = timed;
  const families = hasFields ? [FIELD_FAMILY] : stage.someOf(Object.values(KEY_FAMILIES));
  const source = { random, keys, draw: commandsFrom(random, keys, families, ttlMsMax) };
  const ttlUs = ttlMsMax * 1_000;
  return Promise.all([
    mixRequests(stage, recorders, source, { requestsMax: REQUESTS_MAX, thinkUsMax: [ttlUs / 4, ttlUs] }),
    ...Array.from({ length: random.below(3) }, () => obstruct(stage, timed, ttlUs / 2, OBSTACLE_TTLS * ttlUs)),
  ]);
};

/** One client renews a key just before its deadline, while the others read it. */
const raceWithDeadline: TimedPlay = async (stage, timed) => {
  const { random } = stage;
  const { key, hasFields, ttlMsMax, recorders } = timed;
  const [writer, ...readers] = recorders;
  const [start, ...others] = hasFields ? RACES.field : RACES.key;
  const sourceOf = (templates: Words, ttlMs: number): Source => ({
    random,
    keys: [key],
    draw: commandsFrom(random, [key], [templates], ttlMs),
  });
  const reads = sourceOf(
    others.filter((template) => isRead(template.split(' '))),
    0,
  );
  const renewals = sourceOf(
    others.filter((template) => !isRead(template.split(' '))),
    2 * ttlMsMax,
  );
  const first = sourceOf([start], ttlMsMax).draw();
  await writer.command(first);
  const left = await writer.command(hasFields ? ['HPTTL', key, 'FIELDS', '1', 'a'] : ['PTTL', key]);
  await stage.sleep(Math.max(0, (Number(left) || 0) * 1_000 - NEAR_US));
  await Promise.all([
    stage.sleep(random.below(NEAR_US)).then(() => sendInAnyForm(writer, renewals)),
    obstruct(stage, timed, NEAR_US, 4 * NEAR_US),
    ...readers.map(async (reader) => {
      for (let count = 0; count < READS_PER_CLIENT; count++) {
        await stage.sleep(random.below(NEAR_US));
        await reader.command(reads.draw());
      }
    }),
  ]);
};

/** The time advances beyond the deadlines, while jobs that began before still hold their keys. */
const mixDuringAdvances: TimedPlay = async (stage, timed) => {
  const { random } = stage;
  const { key, keys, hasFields, ttlMsMax, recorders } = timed;
  const race = hasFields ? RACES.field : RACES.key;
  const families = random.chance(0.5) ? [race] : hasFields ? [FIELD_FAMILY] : stage.someOf(Object.values(KEY_FAMILIES));
  const source = { random, keys, draw: commandsFrom(random, keys, families, ttlMsMax) };
  await recorders[0].command(commandsFrom(random, [key], [[race[0]]], ttlMsMax)());
  await Promise.all([
    mixRequests(stage, recorders, source, { requestsMax: REQUESTS_MAX, thinkUsMax: [ADVANCING_US_MAX / 3] }),
    stage.sleep(random.below(ADVANCING_US_MAX / 3)).then(() => advanceTime(stage, random.below(2 * ttlMsMax))),
    ...Array.from({ length: random.below(3) }, () => obstruct(stage, timed, ADVANCING_US_MAX / 3, ADVANCING_US_MAX)),
  ]);
};

/** The longest TTLs from which a history draws one, and its ways to let them pass. */
export interface Pace {
  readonly ttlsMsMax: readonly number[];
  readonly plays: readonly TimedPlay[];
}
export const REAL_TIME: Pace = {
  ttlsMsMax: TTLS_MS_MAX,
  plays: [mixBehindObstacles, mixBehindObstacles, raceWithDeadline],
};
export const ADVANCED_TIME: Pace = { ttlsMsMax: ADVANCED_TTLS_MS_MAX, plays: [mixDuringAdvances] };

/** Reads the keys of a history with a connection that takes no other part in it. */
export async function readTimed(
  client: Client,
  { keys, hasFields, history }: TimedHistory,
  name: string,
): Promise<void> {
  const recorder = new Recorder(client, name, history);
  if (!hasFields) return readAll(recorder, keys, 'PTTL');
  await recorder.transaction(
    keys.flatMap((key) => [
      ['HGETALL', key],
      ['HPTTL', key, 'FIELDS', '3', 'a', 'b', 'c'],
    ]),
  );
}

/** Returns whether one Redis explains the history. */
export function checkTimed(stage: Stage, { keys, history }: TimedHistory): boolean {
  const seen = history.map((op) => ({ ...op, sentUs: shownUs(stage, op.sentUs), endedUs: shownUs(stage, op.endedUs) }));
  const { violation } = checkHistory({}, seen, { hasClock: true });
  reportHistory(stage, keys, violation);
  return violation === undefined;
}

/** Returns the history, unless it is wrong. */
export async function playTimed(
  stage: Stage,
  first: Client,
  keys: Words,
  pace: Pace,
): Promise<TimedHistory | undefined> {
  const { random } = stage;
  const clients = await stage.connectUsers(random.between(3, 5));
  const history: Operation[] = [];
  const timed: TimedHistory = {
    keys,
    key: keys[0],
    hasFields: random.chance(0.3),
    ttlMsMax: random.pick(pace.ttlsMsMax),
    origins: clients.map(({ machine }) => machine),
    history,
    recorders: clients.map((client, at) => new Recorder(client, 'ABCDE'[at], history)),
  };
  await random.pick(pace.plays)(stage, timed);
  await readTimed(first, timed, 'F');
  for (const client of clients) client.close();
  return checkTimed(stage, timed) ? timed : undefined;
}

export function shortTtls(stage: Stage): Workload {
  return { step: (client) => playTimed(stage, client, stage.keys('k', 2), REAL_TIME) };
}
