/**
 * Finds the largest keys of the partitions that this node leads, while somebody asks. It walks through them once, as fast as the
 * governor allows, and then again and again with long rests. Meanwhile it hears of keys that are written.
 */
import { Pause } from '../../../cluster/background/pause.js';
import type { ClusterNode } from '../../../cluster/node.js';
import { StoreError } from '../../../cluster/ports/store.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import { Address, isElement, type RowMark } from '../../../cluster/ring/address.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { collectionTypeOf, elementCount } from '../../../cluster/versioning/collection.js';
import { newestKind, siblingsOffset, storedValue } from '../../../cluster/versioning/encoded.js';
import { COLLECTION, LARGE } from '../../../cluster/versioning/kinds.js';
import { KnownSizes } from './known-sizes.js';
import {
  REWALK_REST_MS_PER_UNIT,
  SCAN_UNITS,
  SURVEY_LOOK_MS,
  SURVEY_MS,
  UNIT_BYTES,
  US_PER_MS,
  WRITTEN_BYTES_MIN,
  WRITTEN_KEYS_MAX,
  WRITTEN_SHORT_MAX,
} from './limits.js';
import type { Pay } from './row-tally.js';

/** Which part of all keys a node has answered for. */
export interface Coverage {
  /** How many partitions it leads, and has walked through. */
  readonly partitions: number;
  /** Whether these are all that it leads. */
  readonly isComplete: boolean;
}

/** From a first question until nobody has asked for a while. */
interface Run {
  readonly pause: Pause;
  readonly walked: Set<Partition>;
}

export class SizeSurvey {
  readonly sizes: KnownSizes;
  readonly #node: ClusterNode;
  readonly #timers: Timers;
  /** By partition: when a walk through it began last. The oldest is next, also in a later run. */
  readonly #begunUs: Float64Array;
  #written = new Map<string, Address>();
  #shortWrites = 0;
  #run: Run | undefined;
  #askedUs = 0;
  #isClosed = false;

  constructor(node: ClusterNode, timers: Timers) {
    this.sizes = new KnownSizes(node);
    this.#node = node;
    this.#timers = timers;
    this.#begunUs = new Float64Array(node.routes.partitionCount);
  }

  /** Somebody asks: the survey begins or goes on. Resolves when the keys that were written since the last question are known. */
  async ask(): Promise<Coverage> {
    const { clock, leadership } = this.#node;
    this.#askedUs = clock.monotonicUs();
    if (!this.#isClosed) this.#run ??= this.#begin();
    const led = leadership.led();
    const partitions = led.filter((partition) => this.#run?.walked.has(partition)).length;
    const written = [...this.#written.values()];
    this.#written = new Map();
    this.#shortWrites = 0;
    await Promise.all(written.map((address) => this.sizes.look(address)));
    return { partitions, isComplete: partitions === led.length };
  }

  close(): void {
    this.#isClosed = true;
    this.#end();
  }

  #begin(): Run {
    const run: Run = { pause: new Pause(this.#timers), walked: new Set() };
    this.#node.replica.onKeyWritten('sizes', (row, _isSameVersion, record) => this.#heard(row, record));
    void this.#walkAll(run);
    void this.#countOutdated(run);
    void this.#endUnasked(run);
    return run;
  }

  #end(): void {
    this.#run?.pause.stop();
    this.#run = undefined;
    this.#node.replica.onKeyWritten('sizes', undefined);
    this.#written.clear();
  }

  async #endUnasked({ pause }: Run): Promise<void> {
    for (let leftMs = SURVEY_MS; await pause.sleep(leftMs); ) {
      leftMs = SURVEY_MS - (this.#node.clock.monotonicUs() - this.#askedUs) / US_PER_MS;
      if (leftMs <= 0) this.#end();
    }
  }

  /** HOT PATH, while somebody asks. */
  #heard(row: RowMark, record: Buffer): void {
    const kind = newestKind(record);
    const isShort = kind !== COLLECTION && kind !== LARGE && record.length < WRITTEN_BYTES_MIN;
    if (isShort && this.#shortWrites++ >= WRITTEN_SHORT_MAX) return;
    if (this.#written.size >= WRITTEN_KEYS_MAX || isElement(row) || !this.#node.leadership.leads(row.partition)) return;
    if (kind !== LARGE && !this.sizes.largest.wants(amountsOf(record, kind))) return;
    const address = new Address(row.partition, row.db, row.key);
    this.#written.set(address.name, address);
  }

  async #walkAll(run: Run): Promise<void> {
    const { clock } = this.#node;
    let restsUntilUs = 0;
    do {
      const led = this.#oldestFirst(run);
      // Nobody waits for a rest where partitions are new here, as when a node has died.
      const fresh = led.filter((partition) => !run.walked.has(partition));
      for (const partition of fresh) await this.#walkOne(run, partition);
      if (fresh.length > 0 || led.length === 0 || clock.monotonicUs() < restsUntilUs) continue;
      const units = await this.#walkOne(run, led[0]);
      restsUntilUs = clock.monotonicUs() + units * REWALK_REST_MS_PER_UNIT * US_PER_MS;
    } while (await run.pause.sleep(SURVEY_LOOK_MS));
  }

  /** The partitions that this node leads. Others do not count as walked any more: what is written there is not heard. */
  #oldestFirst({ walked }: Run): Partition[] {
    const { leadership, replica } = this.#node;
    const led = new Set(leadership.led().filter((partition) => replica.serves(partition)));
    for (const partition of walked) if (!led.has(partition)) walked.delete(partition);
    return [...led].sort((a, b) => this.#begunUs[a] - this.#begunUs[b]);
  }

  /** Resolves to how much work it was. */
  async #walkOne(run: Run, partition: Partition): Promise<number> {
    if (run.pause.isStopped) return 0;
    this.#begunUs[partition] = this.#node.clock.monotonicUs();
    const governed = this.#governed(run);
    let units = 0;
    const pay: Pay = (rows, bytes) => {
      units += unitsOf(rows, bytes);
      return governed(rows, bytes);
    };
    if (await readable(this.#walk(partition, pay))) run.walked.add(partition);
    return units;
  }

  /** Resolves to whether it came to the end. */
  async #walk(partition: Partition, pay: Pay): Promise<boolean> {
    const heads: Address[] = [];
    let goesOn = await pay(SCAN_UNITS, 0);
    if (!goesOn) return false;
    await this.#node.replica.scans.scanPartition(partition, async (rows) => {
      let bytes = 0;
      for (const { address, record } of rows) {
        bytes += record.length;
        if (!isElement(address) && this.sizes.found(address, record)) heads.push(address);
      }
      goesOn = await pay(rows.length, bytes);
      // Elements come behind all keys.
      return goesOn && !rows.some(({ address }) => isElement(address));
    });
    for (const head of heads) {
      if (!goesOn) break;
      await this.sizes.count(head, pay);
      goesOn = await pay(1, 0);
    }
    return goesOn;
  }

  async #countOutdated(run: Run): Promise<void> {
    const { outdated } = this.sizes;
    while (await run.pause.sleep(SURVEY_LOOK_MS)) {
      for (const address of [...outdated.values()]) {
        if (run.pause.isStopped) return;
        if (!this.sizes.isCounting(address)) await readable(this.sizes.count(address, this.#governed(run)));
        outdated.delete(address.name);
      }
    }
  }

  #governed({ pause }: Run): Pay {
    return async (rows, bytes) =>
      !pause.isStopped && (await this.#node.governor.admit('survey', unitsOf(rows, bytes))) && !pause.isStopped;
  }
}

function unitsOf(rows: number, bytes: number): number {
  return Math.max(1, rows + Math.floor(bytes / UNIT_BYTES));
}

/** About how large the key of a record is. */
function amountsOf(record: Buffer, kind: number | undefined) {
  if (kind !== COLLECTION) return { type: 'string', bytes: record.length, elements: null } as const;
  const value = storedValue(record, siblingsOffset(record));
  return { type: collectionTypeOf(value), bytes: record.length, elements: elementCount(value) };
}

/** Undefined where the store can't read. That is tried again later. */
async function readable<T>(reading: Promise<T>): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    if (error instanceof StoreError) return undefined;
    throw error;
  }
}
