/** Compares the text of doubles with Redis, which does not always choose the same digits as JavaScript. */
import test from 'ava';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { doubleText } from '../../server/protocol/resp/number-text.js';
import { byMode } from '../run-mode.js';
import { Prng } from '../simulation/world/prng.js';
import { Reference } from './reference.js';

const COUNT = byMode(700, 20_000);
const BATCH_SIZE = 5000;

const KINDS: Readonly<Record<string, (prng: Prng) => number>> = {
  'random bit patterns': (prng) => Buffer.from(Array.from({ length: 8 }, () => prng.between(0, 255))).readDoubleBE(),
  'short decimals': (prng) => Number(`${prng.between(-9999, 9999)}e${prng.between(-12, 25)}`),
  'long decimals': (prng) => Number(`${prng.between(1, 1e9)}${prng.between(1, 1e9)}e${prng.between(-25, 10)}`),
  'boundary cases': (prng) => prng.pick([0.0539, 7.39e-8, 6.208e27, 1e23, Number.MIN_VALUE, Number.MAX_VALUE]),
  'powers of two': (prng) => prng.pick([1, -1]) * Number(1n << BigInt(prng.between(0, 1023))),
};

const reference = await Reference.open('doubles');
test.after.always(() => reference.close());

for (const [kind, generate] of Object.entries(KINDS)) {
  test.serial(`${kind} are printed as in Redis`, async (t) => {
    const prng = new Prng(1);
    const values = Array.from({ length: COUNT }, () => generate(prng)).filter(Number.isFinite);
    const expected = await reference.observe(values, async (port) => {
      const texts: string[] = [];
      for (let from = 0; from < values.length; from += BATCH_SIZE) {
        const scores = values.slice(from, from + BATCH_SIZE).map(String);
        await sendCommand(port, 'ZADD', kind, ...scores.flatMap((score) => [score, score]));
        texts.push(...((await sendCommand(port, 'ZMSCORE', kind, ...scores)) as string[]));
      }
      return texts;
    });
    const pairs = values.map((value, at) => ({ ours: doubleText(value), redis: expected[at] }));
    t.deepEqual(pairs.filter(({ ours, redis }) => ours !== redis).slice(0, 10), []);
  });
}
