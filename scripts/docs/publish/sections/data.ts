/** The sections on large data, memory and recovery. */

import type { IdleCost } from '../../../bench/growth/idle.js';
import { type KeyMemory, type KeyMemoryCase, perKey } from '../../../bench/growth/key-memory.js';
import type { LargeKeyCost } from '../../../bench/growth/large-keys.js';
import type { Outcome } from '../../../bench/growth/report.js';
import type { Restart } from '../../../bench/growth/restart.js';
import type { SubscribersCost } from '../../../bench/growth/subscribers.js';
import type { RefillResults } from '../../../bench/refill/main.js';
import type { LargeDataResult } from '../../../bench/size/large-data.js';
import { ScriptError } from '../../../harness/script.js';
import { count, distinct, figure, table } from '../markdown.js';
import { MANUAL, type Section } from '../section.js';

/** The growth benchmark records an error and goes on. */
function withoutFaults<T extends { readonly fault: string | undefined }>(all: readonly T[]): readonly T[] {
  const fault = all.find((each) => each.fault !== undefined)?.fault;
  if (fault !== undefined) throw new ScriptError(fault);
  return all;
}

function seconds(ms: number): string {
  return figure(ms / 1000, 2);
}

const cacheMisses: Section<{ readonly keys: readonly Outcome[] }> = {
  name: 'cache-misses',
  minutes: 2,
  program: 'bench',
  args: 'growth --axis keys --durability log --maxmemory 64mb',
  quickArgs: '--quick',
  pages: {
    [MANUAL]: ({ keys }) =>
      table(
        ['keys', ...distinct(withoutFaults(keys).map(({ label }) => label))],
        distinct(keys.map(({ test }) => test)).map((name) => [
          `\`${name}\``,
          ...keys.filter(({ test }) => test === name).map(({ cluster }) => figure(cluster?.operationsPerSecond)),
        ]),
      ),
  },
};

const largeData: Section<LargeDataResult> = {
  name: 'large-data',
  minutes: 7,
  program: 'bench',
  args: 'size large',
  quickArgs: '--keys 2000 --mb 2',
  pages: {
    [MANUAL]: ({ keys, collectionMb, peakMb }) =>
      `With ${count(keys)} keys and three collections of ${count(collectionMb)} MB each, no node's resident memory exceeded ${count(peakMb)} MiB.`,
  },
};

const largeCollections: Section<{ readonly collections: { readonly commands: readonly LargeKeyCost[] } }> = {
  name: 'large-collections',
  minutes: 3,
  program: 'bench',
  args: 'growth --axis collections --rows copy,restart --kinds zset --sizes 1000000 --durability log',
  quickArgs: '--sizes 2000',
  pages: {
    [MANUAL]: ({ collections }) =>
      table(
        ['command', 'seconds'],
        withoutFaults(collections.commands).map(({ title, firstMs }) => [
          title.replace(/^(\w+)[^,]*/, '`$1`'),
          seconds(firstMs),
        ]),
      ),
  },
};

/** The first two lists have Cartwheel's cost, and then that of Redis. */
interface MemoryResults {
  readonly idle: readonly IdleCost[];
  readonly subscribers: readonly SubscribersCost[];
  readonly memory: Readonly<Record<KeyMemoryCase, readonly [KeyMemory, KeyMemory]>>;
}

const memory: Section<MemoryResults> = {
  name: 'memory',
  minutes: 2,
  program: 'bench',
  args: 'growth --axis idle,subscribers,memory',
  quickArgs: '--quick',
  pages: {
    [MANUAL]: ({ idle, subscribers, memory: keys }) =>
      table(
        ['bytes per', 'Cartwheel', 'Redis'],
        [
          ['idle connection', ...idle.map((each) => (each.withBytes - each.beforeBytes) / each.connections)],
          ['subscription', ...subscribers.map(({ bytesEach }) => bytesEach)],
          ['cached key', perKey(...keys.cache).usedBytes, ''],
          ['key in the write buffer', perKey(...keys.buffer).usedBytes, ''],
        ],
      ),
  },
};

const restarts: Section<{ readonly restart: readonly Restart[] }> = {
  name: 'restarts',
  minutes: 4,
  program: 'bench',
  args: 'growth --axis restart --durability log',
  quickArgs: '--quick',
  pages: {
    [MANUAL]: ({ restart }) =>
      table(
        ['signal', 'keys', 'shutdown', 'first `GET`', 'Merkle trees', 'keys counted'],
        restart
          .filter(({ nodes }) => nodes > 1)
          .map(({ ending, keys, stopMs, getMs, treesMs, warmMs }) => [
            ending,
            count(keys),
            ending === 'SIGKILL' ? '' : seconds(stopMs),
            ...[getMs, treesMs, warmMs].map(seconds),
          ]),
      ),
  },
};

const refill: Section<RefillResults> = {
  name: 'refill',
  minutes: 3,
  program: 'bench',
  args: 'refill --keys 100000',
  quickArgs: '--keys 500 --rate 20',
  pages: {
    [MANUAL]: ({ disks, errors }) => {
      const rows = disks.map(({ received, seconds: time }, at) => [at + 1, count(received), time]);
      return `${table(['disk', 'keys received', 'seconds'], rows)}\n\nFailed requests: ${count(errors)}.`;
    },
  },
};

export const DATA_SECTIONS: readonly Section[] = [cacheMisses, largeData, largeCollections, memory, restarts, refill];
