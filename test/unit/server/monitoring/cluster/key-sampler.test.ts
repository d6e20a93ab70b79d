import test from 'ava';
import type { Timers } from '../../../../../cluster/ports/timers.js';
import { commandRows } from '../../../../../server/commands/table.js';
import { KeySampler } from '../../../../../server/monitoring/cluster/key-sampler.js';
import { CommandTable } from '../../../../../server/protocol/catalog/command-table.js';

const commands = new CommandTable(commandRows);

/** Creates a sampler with a fake clock and seeded randomness, and activates it with a first query. */
function activeSampler() {
  let nowUs = 0;
  let tick: (() => void) | undefined;
  let state = 1;
  let draws = 0;
  const timers: Timers = {
    every: (_periodMs, callback) => {
      tick = callback;
      return {
        stop: () => {
          tick = undefined;
        },
      };
    },
    after: () => ({ stop: () => undefined }),
    endOfTick: () => undefined,
  };
  const sampler = new KeySampler({ nowMs: () => 0, monotonicUs: () => nowUs }, timers, () => {
    draws++;
    state = (state * 48_271) % 2_147_483_647;
    return state / 2_147_483_647;
  });
  sampler.query();
  return {
    sampler,
    draws: () => draws,
    send: (...words: string[]): void => {
      const args = words.map((word) => Buffer.from(word));
      const command = commands.find(args[0]);
      if (command !== undefined) sampler.record(command.row, args, { db: 1 });
    },
    advance: (seconds: number): void => {
      for (let left = seconds; left > 0; left--) {
        nowUs += 1e6;
        tick?.();
      }
    },
  };
}

test('under low load the sampler counts every key and separates reads from writes', (t) => {
  const { sampler, send, advance } = activeSampler();
  send('COPY', 'from', 'to');
  send('GET', 'to');
  send('PING');
  advance(2);
  t.deepEqual(sampler.query(), {
    seconds: 2,
    keys: [
      { db: 1, key: 'to', perSecond: 1, writesPerSecond: 0.5 },
      { db: 1, key: 'from', perSecond: 0.5, writesPerSecond: 0 },
    ],
  });
});

test('under high load the sampler finds hot keys in a periodic pattern with few samples', (t) => {
  const { sampler, send, advance, draws } = activeSampler();
  for (let second = 0; second < 12; second++) {
    for (let round = 0; round < 5000; round++) {
      send('GET', 'one');
      send('GET', `cold ${second} ${round}`);
      send('SET', 'two', 'x');
      send('GET', 'one');
    }
    advance(1);
  }
  const { seconds, keys } = sampler.query();
  t.is(seconds, 10);
  t.deepEqual(keys.map(({ key, perSecond }) => `${key} ${Math.round(perSecond / 1000)}`).sort(), ['one 10', 'two 5']);
  t.true(draws() < 20_000, 'of 240,000 requests');
});

test("the sampler's memory stays bounded with many keys per request or long keys", (t) => {
  const { sampler, send, advance } = activeSampler();
  send('MGET', ...Array.from({ length: 1600 }, () => 'same'));
  advance(1);
  t.like(sampler.query().keys, [{ key: 'same', perSecond: 1600 }]);
  for (let key = 0; key < 1000; key++) send('GET', String(key).padEnd(60_000));
  t.true(sampler.query().keys.length < 20);
});

test('sampling stops 30 seconds after the last query', (t) => {
  const { sampler, send, advance } = activeSampler();
  advance(29);
  sampler.query();
  advance(29);
  t.true(sampler.isOn);
  send('GET', 'key');
  advance(1);
  t.false(sampler.isOn);
  t.deepEqual(sampler.query(), { seconds: 0, keys: [] });
  t.true(sampler.isOn);
});
