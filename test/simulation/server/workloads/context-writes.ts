/** A write with a context token bypasses the key's leader. Once it is acknowledged, the leader must not miss it. */
import { type Command, itemsOf } from '../client.js';
import type { Stage, Workload } from '../stage.js';

const ROUNDS = 4;

/** Each returns the old value. */
const EXCHANGES: readonly ((key: string) => Command)[] = [
  (key) => ['SET', key, 'exchanged', 'GET'],
  (key) => ['SET', key, 'exchanged', 'NX', 'GET'],
  (key) => ['GETDEL', key],
];

export function contextWrites(stage: Stage): Workload {
  return {
    async step(writer) {
      const startUs = stage.nowUs;
      const [key] = stage.keys('x', 1);
      const client = await stage.connectUser(stage.random.pick([stage.origins, [stage.leaderOf(key)]]));
      client.racesUnorderedWrite = true;
      for (let left = ROUNDS; left > 0; left--) {
        const written = stage.unique('w');
        const [token] = itemsOf((await writer.call('GET', key, 'CONTEXT')).value);
        if (token === undefined) break;
        await writer.call('SET', key, written, 'CONTEXT', `${token}`);
        const { command, value } = await client.call(...stage.random.pick(EXCHANGES)(key));
        if (value !== written && stage.isHealthySince(startUs))
          stage.report(`leader missed a write: ${command.join(' ')} found ${value} instead of ${written}`);
      }
      client.close();
    },
  };
}
