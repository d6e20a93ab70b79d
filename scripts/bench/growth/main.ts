/**
 * `npm run growth`: scales key count, value size, connections and pipeline depth one at a time, on Cartwheel and
 * redis-server, to find where throughput collapses. Also measures the cost of idle connections, subscribers, keys and
 * elements, and restart time with many keys.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { orUsage } from '../../harness/processes/command-line.js';
import { quorum } from '../profile/plan.js';
import type { Axis } from './axes.js';
import { AxisRunner } from './axis-runner.js';
import { collectionsTable, measureCollections } from './collections.js';
import { idleTable, measureIdle } from './idle.js';
import { keyMemoryTable, measureKeyMemory } from './key-memory.js';
import { ADDITIONS } from './large-key-cases.js';
import { largeKeysTable, measureLargeKeys } from './large-keys.js';
import { type Options, type OtherName, parseOptions, USAGE } from './options.js';
import { axisTable, marked, type Outcome } from './report.js';
import { measureRestarts, type Restart, restartTable } from './restart.js';
import { measureSubscribers, subscribersTable } from './subscribers.js';

const FEW_KEYS = 1_000;
const MS_PER_SECOND = 1000;

/** A formatted table and its raw data. */
interface Measured {
  readonly table: string;
  readonly stats: unknown;
}

const startedMs = performance.now();

function progress(text: string): void {
  const seconds = Math.round((performance.now() - startedMs) / MS_PER_SECOND);
  console.error(`… ${String(seconds).padStart(4)} s  ${text}`);
}

async function measureAxis(dir: string, axis: Axis, options: Options): Promise<Measured> {
  const report = (text: string): void => progress(`${axis.name}, ${text}`);
  const runner = await AxisRunner.make(dir, axis.name, options, report);
  const kill = (): void => runner.kill();
  process.on('exit', kill);
  await runner.start();
  const outcomes: Outcome[] = await runner.measure(axis);
  await runner.stop();
  process.off('exit', kill);
  return { table: axisTable(axis, outcomes), stats: marked(outcomes) };
}

const OTHERS: Readonly<Record<OtherName, (dir: string, options: Options) => Promise<Measured>>> = {
  idle: async (dir, { idleConnections }) => {
    const costs = await measureIdle(dir, idleConnections, progress);
    return { table: idleTable(costs), stats: costs };
  },
  memory: async (dir, { keys }) => {
    const measured = await measureKeyMemory(dir, keys, progress);
    return { table: keyMemoryTable(measured), stats: measured };
  },
  collections: async (dir, options) => {
    const commands = await measureLargeKeys(dir, options, progress);
    const grown = options.rows.includes(ADDITIONS) ? await measureCollections(dir, options, progress) : [];
    const tables = [
      ...(commands.length > 0 ? [largeKeysTable(commands)] : []),
      ...(grown.length > 0 ? [collectionsTable(grown)] : []),
    ];
    return { table: tables.join('\n\n'), stats: { commands, grown } };
  },
  subscribers: async (dir, { idleConnections }) => {
    const costs = await measureSubscribers(dir, idleConnections, progress);
    return { table: subscribersTable(costs), stats: costs };
  },
  restart: async (dir, { keys, nodes, durability, nodeArgs }) => {
    const restarts: Restart[] = [];
    const alone = { nodes: 1, nodeArgs: [...quorum(1), '--durability', durability] };
    for (const cluster of nodes === 1 ? [alone] : [alone, { nodes, nodeArgs }]) {
      for (const count of [FEW_KEYS, keys]) {
        restarts.push(...(await measureRestarts(dir, cluster, count, progress)));
      }
    }
    return { table: restartTable(restarts), stats: restarts };
  },
};

async function run(options: Options): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-growth-'));
  process.on('exit', () => rmSync(dir, { recursive: true, force: true }));
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => process.exit(1));
  const stats: Record<string, unknown> = {};
  const show = (name: string, measured: Measured): void => {
    console.log(`\n${measured.table}`);
    stats[name] = measured.stats;
  };
  for (const axis of options.axes) show(axis.name, await measureAxis(dir, axis, options));
  for (const name of options.others) show(name, await OTHERS[name](dir, options));
  if (options.jsonPath !== undefined) writeFileSync(options.jsonPath, `${JSON.stringify(stats, undefined, 2)}\n`);
}

const options = orUsage(parseOptions(process.argv.slice(2)), USAGE);
if (options !== undefined) await run(options);
