/**
 * `npm run growth`: scales key count, value size, connections and pipeline depth one at a time, on Cartwheel and
 * redis-server, to find where throughput collapses. Also measures the cost of idle connections, subscribers, keys and
 * elements, and restart time with many keys.
 */
import { defineScript, saveJson } from '../../harness/script.js';
import { quorum } from '../profile/plan.js';
import { measureAxis } from './axis-runner.js';
import { collectionsTable, measureCollections } from './collections.js';
import { idleTable, measureIdle } from './idle.js';
import { keyMemoryTable, measureKeyMemory } from './key-memory.js';
import { ADDITIONS } from './large-key-cases.js';
import { largeKeysTable, measureLargeKeys } from './large-keys.js';
import { FLAGS, type Options, type OtherName, optionsOf } from './options.js';
import { axisTable, marked } from './report.js';
import { measureRestarts, type Restart, restartTable } from './restart.js';
import { measureSubscribers, subscribersTable } from './subscribers.js';

const FEW_KEYS = 1_000;

/** A formatted table and its raw data. */
interface Measured {
  readonly table: string;
  readonly stats: unknown;
}

const OTHERS: Readonly<Record<OtherName, (options: Options) => Promise<Measured>>> = {
  idle: async ({ idleConnections }) => {
    const costs = await measureIdle(idleConnections);
    return { table: idleTable(costs), stats: costs };
  },
  memory: async ({ keys }) => {
    const measured = await measureKeyMemory(keys);
    return { table: keyMemoryTable(measured), stats: measured };
  },
  collections: async (options) => {
    const commands = await measureLargeKeys(options);
    const grown = options.rows.includes(ADDITIONS) ? await measureCollections(options) : [];
    const tables = [
      ...(commands.length > 0 ? [largeKeysTable(commands)] : []),
      ...(grown.length > 0 ? [collectionsTable(grown)] : []),
    ];
    return { table: tables.join('\n\n'), stats: { commands, grown } };
  },
  subscribers: async ({ idleConnections }) => {
    const costs = await measureSubscribers(idleConnections);
    return { table: subscribersTable(costs), stats: costs };
  },
  restart: async ({ keys, nodes, durability, nodeArgs }) => {
    const restarts: Restart[] = [];
    const alone = { nodes: 1, nodeArgs: [...quorum(1), '--durability', durability] };
    for (const cluster of nodes === 1 ? [alone] : [alone, { nodes, nodeArgs }]) {
      for (const count of [FEW_KEYS, keys]) {
        restarts.push(...(await measureRestarts(cluster, count)));
      }
    }
    return { table: restartTable(restarts), stats: restarts };
  },
};

async function run(options: Options): Promise<void> {
  const stats: Record<string, unknown> = {};
  const show = (name: string, measured: Measured): void => {
    console.log(`\n${measured.table}`);
    stats[name] = measured.stats;
  };
  for (const axis of options.axes) {
    const outcomes = await measureAxis(axis, options);
    show(axis.name, { table: axisTable(axis, outcomes), stats: marked(outcomes) });
  }
  for (const name of options.others) show(name, await OTHERS[name](options));
  saveJson(options.json, stats);
}

export const script = defineScript(FLAGS, (values) => run(optionsOf(values)));
