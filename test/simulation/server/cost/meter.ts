/** Runs a case on a healthy simulated cluster, and counts what it costs all nodes together. */
import assert from 'node:assert/strict';
import { ScriptRecord } from '../../../../server/commands/forwarding/script-record.js';
import { ROW } from '../../fixtures/small-cluster.js';
import type { Machine } from '../../world/machine.js';
import { MemoryStore } from '../../world/memory-store.js';
import type { Configuration } from '../configuration.js';
import { onHealthyCluster } from '../healthy-cluster.js';
import { Traffic } from '../scaling/traffic.js';
import type { Stage } from '../stage.js';
import { type Bindings, commandsOf, FILLS, keysOf } from './case-syntax.js';
import { RawClient, type Words } from './raw-client.js';
import { resetSteps, type Steps, stepsSinceReset } from './step-counter.js';

/** One more than N, so that the client's node has no replica of some keys, including the first of each case. */
const NODES = 4;
const PARTITIONS = 16;
/** A message takes half of this. A timer or a disk access takes as long as a round trip, and counts as one. */
const ROUND_TRIP_US = 1_000;
/** Long enough for the messages that follow a reply. */
const SETTLE_US = 4_000;
/** A new connection expects large replies, and admits few commands at a time until it has seen small ones. */
const PINGS: readonly Words[] = Array.from({ length: 20 }, () => ['PING']);
const ERROR = /(?:^|\r\n)-(?!NOTBUSY|ERR An LFU|ERR No samples|Index already exists)([A-Z]\w* .*|.*no such index)/;

export type Settings = Partial<Configuration>;

export interface Cost {
  readonly roundTrips: number;
  readonly frames: number;
  readonly bytes: number;
  readonly rowsRead: number;
  readonly scriptRuns: number;
  readonly steps: Steps;
}

export interface Shape {
  /** The elements of the keys that are not repeated. By default a few more than the case uses. */
  readonly elements?: number;
  readonly repeats?: number;
  /** How often the case is in the pipeline. */
  readonly length?: number;
  readonly hasOneKey?: boolean;
  /** Where a write precedes each occurrence of the case. */
  readonly writes?: 'other keys' | 'its key';
}

interface Script {
  readonly fills: Words[];
  readonly warmUp: Words[];
  readonly preparation: Words[];
  readonly elsewhere: Words[][];
  readonly measured: Words[];
  readonly removals: Words[];
}

export class Meter {
  readonly origin: Machine;
  readonly leader: Machine;
  /** Filled keys that only read-only cases use. */
  readonly #sharedKeys = new Set<string>();
  #unique = 0;

  constructor(
    readonly stage: Stage,
    private readonly traffic: Traffic,
    private readonly counts: { rowsRead: number; scriptRuns: number },
  ) {
    const machines = stage.cluster.small.cluster.primariesOf('{0}', NODES);
    this.leader = machines[0];
    this.origin = machines[NODES - 1];
  }

  connect(machine = this.origin): RawClient {
    const { cluster } = this.stage;
    return new RawClient(cluster.small.scheduler, cluster.serverOn(machine) ?? assert.fail('the node is down'));
  }

  /** Runs commands that must succeed, without counting. */
  async run(commands: readonly Words[], machine = this.origin): Promise<void> {
    const client = this.connect(machine);
    assertNoError(await client.call(commands), `${commands[0]}`);
    client.close();
  }

  /** `quietUs` passes between the preparation and the count. */
  async measure(text: string, shape: Shape, isReadOnly: boolean, quietUs = SETTLE_US): Promise<Cost> {
    const { stage, counts } = this;
    const { fills, warmUp, preparation, elsewhere, measured, removals } = this.#scriptOf(text, shape, isReadOnly);
    const client = this.connect();
    for (const commands of [[['HELLO', '3'], ...fills], warmUp, [...preparation, ...PINGS]])
      assertNoError(await client.call(commands), text);
    const others = elsewhere.map((commands) => {
      const other = this.connect(this.leader);
      other.send(commands);
      return other;
    });
    await stage.sleep(others.length > 0 ? quietUs + 5 * SETTLE_US : quietUs);
    Object.assign(counts, { rowsRead: 0, scriptRuns: 0 });
    resetSteps();
    let roundTrips = 0;
    const { frames, bytes } = await this.traffic.during(async () => {
      const startUs = stage.nowUs;
      const replies = await client.call(measured);
      roundTrips = Math.ceil((stage.nowUs - startUs) / ROUND_TRIP_US);
      // A command such as RENAME succeeds only once on a key.
      if (!shape.hasOneKey) assertNoError(replies, text);
      await stage.sleep(SETTLE_US);
    });
    const cost = { ...counts, roundTrips, frames, bytes, steps: stepsSinceReset() };
    // The case itself may have removed the key.
    if (removals.length > 0) await client.call(removals);
    if (/FLUSH(DB|ALL)/.test(text)) await this.#endFlush();
    for (const each of [client, ...others]) each.close();
    return cost;
  }

  /** The sweep that follows a flush must not count towards later cases. */
  #endFlush(): Promise<void> {
    const { machines } = this.stage.cluster.small;
    this.#sharedKeys.clear();
    return this.stage.until(() => machines.every(({ node }) => node?.databases.unswept().length === 0));
  }

  #scriptOf(text: string, shape: Shape, isReadOnly: boolean): Script {
    const { repeats = 1, length = 1, hasOneKey = false, writes } = shape;
    const unique = ++this.#unique;
    const script: Script = { fills: [], warmUp: [], preparation: [], elsewhere: [], measured: [], removals: [] };
    const [measured, preparation = ''] = text.split(' => ').reverse();
    const [firstKey] = keysOf(measured);
    const isShared = isReadOnly && writes !== 'its key';
    const ownKeys = new Set<string>();
    const elements = shape.elements ?? 1 + (hasOneKey ? 100 : repeats);
    for (let at = 0; at < length; at++) {
      const key: Bindings['key'] = (placeholder, type, repeat) => {
        const size = repeat === undefined || hasOneKey ? elements : 2;
        // The hash tag gives the key the same nodes in each measurement. A second key of a case is elsewhere.
        const tag = (hasOneKey ? 0 : at) + (repeat ?? 0) + (placeholder === firstKey?.[0] ? 0 : 1);
        const { create, createScaled = create, remove } = FILLS[type];
        const name =
          remove === undefined
            ? `{${tag}}${placeholder.slice(1)}:${size}:${isShared ? 'shared' : unique}:`
            : `${type}:`;
        const filled = isShared && remove === undefined ? this.#sharedKeys : ownKeys;
        if (filled.has(name)) return name;
        filled.add(name);
        script.removals.push(...commandsOn(name, remove ?? '', 1, 1));
        script.fills.push(...commandsOn(name, shape.elements === undefined ? create : createScaled, size, 1));
        // The first write after a key has grown may load it.
        if (size > 2 && shape.elements !== undefined) script.warmUp.push(...commandsOn(name, FILLS[type].write, 1, 9));
        return name;
      };
      const element = hasOneKey || firstKey === undefined ? at + 1 : 1;
      const bindings = { repeats, element, unique, key };
      if (preparation.startsWith('&')) script.elsewhere.push(commandsOf(preparation.slice(1), bindings));
      else script.preparation.push(...commandsOf(preparation, bindings));
      if (writes === 'other keys') script.measured.push(['SET', `{${at + 2}}other`, 'v']);
      if (writes === 'its key')
        script.measured.push(...commandsOn(key(...firstKey, undefined), FILLS[firstKey[1]].write, 1, element));
      script.measured.push(...commandsOf(measured, bindings));
    }
    return script;
  }
}

function commandsOn(key: string, text: string, repeats: number, element: number): Words[] {
  return commandsOf(text, { repeats, element, key: () => key });
}

function assertNoError(replies: string, text: string): void {
  const error = ERROR.exec(replies)?.[1];
  assert(error === undefined, `${text}: ${error}`);
}

export async function withMeter<T>(settings: Settings, use: (meter: Meter) => Promise<T>): Promise<T> {
  const traffic = new Traffic();
  const counts = { rowsRead: 0, scriptRuns: 0 };
  const restores = [traffic.observe(), observe(counts)];
  const play = async (stage: Stage): Promise<T> => {
    const meter = new Meter(stage, traffic, counts);
    await meter.run(commandsOn('', 'FUNCTION LOAD $library', 1, 1));
    return use(meter);
  };
  try {
    const all = { jitterUs: 0, partitionCount: PARTITIONS, ...settings };
    return await onHealthyCluster(NODES, 1, play, ROW, {}, all);
  } finally {
    for (const restore of restores) restore();
  }
}

/** Patches the stores and scripts of all nodes, and returns a function that restores them. */
function observe(counts: { rowsRead: number; scriptRuns: number }): () => void {
  const { get, scan } = MemoryStore.prototype;
  const { begin } = ScriptRecord.prototype;
  MemoryStore.prototype.get = function (...args) {
    counts.rowsRead++;
    get.apply(this, args);
  };
  MemoryStore.prototype.scan = function (...args) {
    const { next, close } = scan.apply(this, args);
    return {
      close,
      async next(...limits) {
        const rows = await next(...limits);
        counts.rowsRead += rows.length;
        return rows;
      },
    };
  };
  ScriptRecord.prototype.begin = function () {
    counts.scriptRuns++;
    begin.call(this);
  };
  return () => {
    Object.assign(MemoryStore.prototype, { get, scan });
    ScriptRecord.prototype.begin = begin;
  };
}
