/** A cache may lose any key at any time. All else still holds, and `WATCH` notices every change. */
import { isLiveRecord } from '../../../../cluster/storage/cache/record.js';
import { checkHistory } from '../order/history-checker.js';
import type { Operation } from '../order/operation.js';
import { randomCommands } from '../order/random-commands.js';
import { Recorder } from '../order/recorder.js';
import { mixRequests, type Play, readAll, sendInAnyForm } from '../order/requests.js';
import type { Stage, Workload } from '../stage.js';
import { reportHistory } from './histories.js';

const PACE = { requestsMax: 12, thinkUsMax: [1_000, 4_000] };
const EVICTIONS_MAX = 4;
const EVICTION_GAP_US_MAX = 8_000;
/** Nodes purge tombstones once they have been connected for three seconds. */
const PURGE_US_MAX = 6_000_000;

/** Makes a node, by default the one that is responsible for the key, choose it as a victim. */
export function evict(stage: Stage, key: string, machine = stage.leaderOf(key)): void {
  const { cluster, scheduler, trace } = stage.cluster.small;
  const { host, node, incarnation } = machine;
  const address = cluster.addressOf(key);
  scheduler.after(0, incarnation, () => {
    const record = node?.replica.peek(address);
    if (record == null || !isLiveRecord(record)) return;
    trace.line(host, `evicts ${key}`);
    node?.evictor.evict({ address, record, bytes: record.length });
  });
}

export function isPurged(stage: Stage, key: string): boolean {
  const { cluster, machines } = stage.cluster.small;
  return machines.every(({ node }) => node?.replica.peek(cluster.addressOf(key)) == null);
}

const mixWithEvictions: Play = async (stage, recorders, source) => {
  const { random, keys } = source;
  const requests = mixRequests(stage, recorders, source, PACE);
  for (let left = random.between(1, EVICTIONS_MAX); left > 0; left--) {
    await stage.sleep(random.below(EVICTION_GAP_US_MAX));
    evict(stage, random.pick(keys));
  }
  await requests;
};

/** Between `WATCH` and `EXEC`, a key is written and evicted, and no trace of it remains. */
const watchAcrossPurge: Play = async (stage, [watcher, writer], source) => {
  const { random, keys, draw } = source;
  const [key] = keys;
  if (random.chance(0.3)) await sendInAnyForm(writer, source);
  await watcher.command(['WATCH', key]);
  await (random.chance(0.5) ? writer.command(['SET', key, '1']) : sendInAnyForm(writer, source));
  await stage.sleep(random.below(EVICTION_GAP_US_MAX));
  evict(stage, key);
  await stage.until(() => isPurged(stage, key), PURGE_US_MAX);
  await watcher.transaction([draw()], [key]);
};

export function evictedKeys(stage: Stage): Workload {
  const { random } = stage;
  const plays = random.chance(0.5) ? [mixWithEvictions] : [mixWithEvictions, watchAcrossPurge];
  return {
    // Memory never fills, but the policy makes nodes purge tombstones early.
    async prepare() {
      for (const machine of stage.cluster.small.machines)
        await stage.callAt(machine, ['CONFIG', 'SET', 'maxmemory', '64mb', 'maxmemory-policy', 'allkeys-random']);
    },
    async step(first) {
      const startUs = stage.nowUs;
      const keys = stage.keys('k', 2);
      const clients = [first, ...(await stage.connectUsers(random.between(2, 3)))];
      const history: Operation[] = [];
      const recorders = clients.map((client, at) => new Recorder(client, 'ABCD'[at], history));
      await random.pick(plays)(stage, recorders, { random, keys, draw: randomCommands(random, keys) });
      await readAll(random.pick(recorders), keys);
      for (const client of clients) client.close();
      if (!stage.isHealthySince(startUs)) return;
      // Once a tombstone is purged, a node may be unable to tell whether a watched key has changed.
      reportHistory(stage, keys, checkHistory({}, history, { evicts: true, mayAbort: true }).violation);
    },
  };
}
