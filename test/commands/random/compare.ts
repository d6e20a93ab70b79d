/** Compares the replies and keyspace events of random command sequences with those of Redis 8.8. */
import { SEED } from '../../run-mode.js';
import { Reference } from '../reference.js';
import { firstMismatch, type Mismatch } from './mismatch.js';
import { Player } from './play.js';
import { GRAMMARS, randomSequence, type Sequence } from './sequences.js';
import { describe, shrink } from './shrink.js';

export interface RandomRun {
  readonly sequences: number;
  /** The seed of the first sequence. Later ones count up. */
  readonly seed?: number;
  /** Selects commands by name or group. */
  readonly only?: RegExp;
  readonly hasEvents?: boolean;
  /** Shrinks the first mismatch of each command, which needs a running Redis. */
  readonly shrinks?: boolean;
  /** Called with the number of sequences compared so far. */
  readonly onProgress?: (count: number) => void;
}

/** Redis notices the timeout of a blocked command only this many times per second. */
const REDIS_OPTIONS = ['--hz', '500'];
/** Event mismatches have many possible causes, so more than one is shrunk. */
const EVENT_EXAMPLES_MAX = 15;

/** Runs sequences through the nodes at `ports`, and yields a description of each one that differs. */
export async function* randomMismatches(
  ports: readonly number[],
  { sequences, seed: firstSeed = SEED, only = /./, hasEvents = true, shrinks = false, onProgress }: RandomRun,
): AsyncGenerator<string> {
  const grammars = GRAMMARS.filter(({ name, group }) => only.test(name) || only.test(group));
  if (grammars.length === 0) throw new RangeError(`no command matches ${only}`);
  const ours = await Player.open(ports, hasEvents);
  const reference = await Reference.open('random', REDIS_OPTIONS);
  let redis: Player | undefined;
  const check = async (sequence: Sequence): Promise<Mismatch | undefined> => {
    const expected = await reference.observe(sequence, async (port) => {
      redis ??= await Player.open([port], hasEvents);
      return redis.play(sequence);
    });
    return firstMismatch(sequence, expected, await ours.play(sequence), ports.length > 1);
  };
  const counts = new Map<string, number>();
  try {
    for (let seed = firstSeed; seed < firstSeed + sequences; seed++) {
      const sequence = randomSequence(seed, grammars);
      const mismatch = await check(sequence);
      onProgress?.(seed - firstSeed + 1);
      if (mismatch === undefined) continue;
      const { subject } = mismatch;
      const count = (counts.get(subject) ?? 0) + 1;
      counts.set(subject, count);
      const example = { sequence, mismatch };
      if (count > (subject === 'events' ? EVENT_EXAMPLES_MAX : 1)) yield `seed ${seed}: ${subject} again`;
      else yield `seed ${seed}: ${describe(shrinks ? await shrink(example, check) : example, ports.length)}`;
    }
  } finally {
    await Promise.allSettled([ours.close(), redis?.close()]);
    await reference.close();
  }
}

/** Rejects at the first sequence that differs. */
export async function compareRandom(
  nodes: readonly { port: number }[],
  sequences: number,
  only?: RegExp,
): Promise<void> {
  for await (const text of randomMismatches(
    nodes.map(({ port }) => port),
    { sequences, only },
  ))
    throw new Error(`${text}\nFor a shorter example: npm run compare -- --commands 100 --seed SEED`);
}
