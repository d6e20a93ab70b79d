/** Each expiry that a history implies is announced once, and nothing else is. */
import { advanceTime } from '../advances.js';
import { WHOLE_KEY } from '../order/model-database.js';
import type { Stage, Workload } from '../stage.js';
import {
  ADVANCED_TIME,
  checkTimed,
  type Pace,
  playTimed,
  REAL_TIME,
  readTimed,
  type TimedHistory,
} from './timed-histories.js';

/** Includes a channel for each hash field. */
export const EVENT_CLASSES = 'KEAI';
/** The longest TTL of a history, and the "about a second" that its event may take. */
const EVENT_US_MAX = 2_500_000;
/** Events may take a few seconds if they were just enabled. */
const FIRST_EVENT_US_MAX = 6_000_000;

export function expiryEvents(stage: Stage): Workload {
  return eventsAt(stage, REAL_TIME, async (enabledUs) => {
    await stage.sleep(Math.max(EVENT_US_MAX, enabledUs + FIRST_EVENT_US_MAX - stage.nowUs));
  });
}

/** Once an advance has ended, its events have been sent. */
export function advancedTime(stage: Stage): Workload {
  return eventsAt(stage, ADVANCED_TIME, () => advanceTime(stage, 2 * Math.max(...ADVANCED_TIME.ttlsMsMax)));
}

/** `outlastTtls` resolves when the last event is due. */
function eventsAt(stage: Stage, pace: Pace, outlastTtls: (enabledUs: number) => Promise<void>): Workload {
  const finished: TimedHistory[] = [];
  /** By key, the field of each event, or `WHOLE_KEY`. */
  const announced = new Map<string, string[]>();
  let enabledUs = 0;

  const onPush = ([, , channel, event]: unknown[]): void => {
    const [key, field = WHOLE_KEY] = `${channel}`.replace(/^.*?:/, '').split('\n');
    if (event === (field === WHOLE_KEY ? 'expired' : 'hexpired'))
      announced.set(key, [...(announced.get(key) ?? []), field]);
  };

  /** A small hash also emits `expired` with its last field. */
  const eventsOf = (key: string, { hasFields }: TimedHistory): string[] =>
    (announced.get(key) ?? []).filter((name) => !hasFields || name !== WHOLE_KEY).sort();

  return {
    async prepare() {
      for (const machine of stage.cluster.small.machines)
        await stage.callAt(machine, ['CONFIG', 'SET', 'notify-keyspace-events', EVENT_CLASSES]);
      const subscriber = await stage.connect();
      subscriber.onPush = onPush;
      for (const pattern of ['__keyspace@0__:*', '__subkeyspaceitem@0__:*'])
        await subscriber.call('PSUBSCRIBE', pattern);
      enabledUs = stage.nowUs;
    },
    async step(client) {
      const timed = await playTimed(stage, client, stage.keys('k', 2), pace);
      // `hexpired` can be lost or duplicated when the key's leader changes.
      if (timed && !(timed.hasFields && stage.movesLeaders)) finished.push(timed);
    },
    async check(client) {
      // A node that has joined has only just enabled them.
      if (stage.configuration.isElastic) enabledUs = stage.nowUs;
      await outlastTtls(enabledUs);
      const events = finished.map((timed) => timed.keys.map((key) => eventsOf(key, timed)));
      for (const [at, timed] of finished.entries()) {
        const { keys, history } = timed;
        const request = { connection: 'subscriber', sequence: 1, sentUs: stage.nowUs, endedUs: stage.nowUs + 1 };
        const replies = events[at];
        history.push({ ...request, form: 'events', commands: keys.map((key) => ['EXISTS', key]), replies });
        await readTimed(client, timed, 'G');
        checkTimed(stage, timed);
      }
      return [];
    },
  };
}
