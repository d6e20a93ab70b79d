/**
 * A `NOLOOP` client writes a key and caches it. Its node tells that write from others by its version, and must still
 * invalidate the key when another client changes it, or when it expires.
 */
import { type Client, type Command, stringsOf } from '../client.js';
import type { Stage, Workload } from '../stage.js';

const TTL_MS = 100;
const THINK_US_MAX = 20_000;
/** An expired key is invalidated within a few seconds. */
const INVALIDATION_US_MAX = 8_000_000;
const MODES: readonly Command[] = [['NOLOOP'], ['NOLOOP', 'BCAST']];

export function ownWrites(stage: Stage): Workload {
  const { random } = stage;

  const step = async (other: Client): Promise<void> => {
    const startUs = stage.nowUs;
    const [key] = stage.keys('o', 1);
    const client = await stage.connect(random.chance(0.75) ? [stage.leaderOf(key)] : stage.origins);
    let isCached = false;
    client.onPush = ([, keys]) => {
      if (keys === null || stringsOf(keys).includes(key)) isCached = false;
    };
    await client.pipeline([
      ['HELLO', 3],
      ['CLIENT', 'TRACKING', 'ON', ...random.pick(MODES)],
    ]);
    const expires = random.chance(0.4);
    await client.call('SET', key, 'own', ...random.pick([[], ['GET']]), ...(expires ? ['PX', TTL_MS] : []));
    await stage.sleep(random.below(THINK_US_MAX));
    isCached = true;
    if ((await client.call('GET', key)).value !== 'own') isCached = false;
    if (!expires)
      await other.call(
        ...random.pick([
          ['SET', key, 'other'],
          ['APPEND', key, '+'],
          ['DEL', key],
        ]),
      );
    const isExcused = (): boolean => !isCached || !stage.isHealthySince(startUs);
    await stage.until(isExcused, INVALIDATION_US_MAX);
    if (!isExcused())
      stage.report(
        `stale cache: ${key} ${expires ? 'expired' : 'changed'} unnoticed by a client of ${client.machine.host}`,
      );
    client.close();
  };
  return { step };
}
