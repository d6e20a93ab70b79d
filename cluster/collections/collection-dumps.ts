/**
 * Dumps a many-row collection in pieces, from a snapshot that stays open between them. The result shows the key at one
 * moment, and takes little memory whatever its size.
 */

import { StoreError } from '../ports/store.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { Address } from '../ring/address.js';
import type { ElementScan, Element as StoredRow } from '../storage/replica/elements.js';
import type { Element } from '../versioning/collection.js';
import { decodeHeader } from '../versioning/large-collection.js';
import { AFTER_ALL, type KeyState } from './data-type.js';
import { elementsIn } from './element-rows.js';
import { byName } from './element-runs.js';
import { DUMP_ID_BYTES, type DumpEncoder, type DumpNeed, dataTypeOf } from './key-command.js';
import { DUMP_IDLE_MS, DUMP_PIECE_BYTES, DUMPS_MAX } from './limits.js';
import type { CollectionOptions } from './many-rows.js';
import type { RowSource } from './row-source.js';

const NO_PIECE = Buffer.alloc(0);

interface DumpedKey {
  readonly address: Address;
  readonly held: KeyState;
  readonly leaderRows: RowSource | undefined;
}

class Dump {
  /** The latest piece, which a client may request again. */
  number = -1;
  piece: Buffer = NO_PIECE;
  usedUs = 0;
  isReading = false;
  /** Elements of runs that may sort after some of a later row. */
  #held: Element[] = [];

  /** `scans` has one scan for each pass that has not ended. */
  constructor(
    private readonly scans: ElementScan[],
    private readonly encoder: DumpEncoder,
    private readonly decode: (row: StoredRow) => readonly Element[],
  ) {}

  /** Rejects with `StoreError`. */
  async advance(rowsMax: number): Promise<void> {
    const { encoder, scans } = this;
    for (let [count, bytes] = [0, 0]; scans.length > 0 && count < rowsMax && bytes < DUMP_PIECE_BYTES;) {
      const rows = await scans[0].next();
      // Both sides of a partition may have written the same stream ID, in different rows.
      const unique = new Map([...this.#held, ...rows.flatMap(this.decode)].map((element) => [element.name, element]));
      const all = [...unique.values()].sort(byName);
      const last = rows.at(-1)?.name ?? AFTER_ALL;
      const ready = all.filter(({ name }) => name <= last);
      this.#held = all.slice(ready.length);
      if (scans.length > 1) encoder.survey(ready);
      else encoder.encode(ready);
      if (rows.length === 0) await scans.shift()?.close();
      count += rows.length;
      bytes += rows.reduce((sum, { object }) => sum + object.length, 0);
    }
    this.piece = encoder.take(scans.length === 0);
    this.number++;
  }

  get hasEnded(): boolean {
    return this.scans.length === 0;
  }

  async close(): Promise<void> {
    await Promise.all(this.scans.splice(0).map((scan) => scan.close()));
  }
}

export class CollectionDumps {
  /** By address name and id, the oldest first. */
  readonly #dumps = new Map<string, Dump>();
  #isStopped = false;

  constructor(
    private readonly node: QuorumDependencies,
    private readonly options: CollectionOptions,
  ) {}

  /**
   * The key must be locked, and its rows verified. Returns no bytes if this node cannot serve the piece. Never rejects.
   */
  async read(key: DumpedKey, need: DumpNeed): Promise<Buffer> {
    const { thresholds, world } = this.node;
    // The first piece may be requested of two leaders. Each names its own snapshot, so that their pieces cannot mix.
    const id = need.number === 0 ? world.random.bytes(DUMP_ID_BYTES).toString('hex') : need.id;
    const name = `${id} ${key.address.name}`;
    const dump = need.number === 0 ? await this.#open(key, need, id) : this.#dumps.get(name);
    if (dump === undefined || dump.isReading) return NO_PIECE;
    this.#dumps.set(name, dump);
    dump.usedUs = world.clock.monotonicUs();
    dump.isReading = true;
    let isNeeded = false;
    try {
      if (need.number === dump.number + 1 && !dump.hasEnded) await dump.advance(thresholds.dumpRowsMax);
      // A dump of one piece can simply be made again.
      isNeeded = !this.#isStopped && !(dump.hasEnded && dump.number === 0);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      world.log.error({ reason: error.message }, 'a collection could not be read for a dump');
    }
    dump.isReading = false;
    if (!isNeeded) await this.#drop(name);
    if (this.#dumps.size > DUMPS_MAX) await this.#drop(this.#dumps.keys().next().value ?? '');
    return dump.number === need.number ? dump.piece : NO_PIECE;
  }

  /** Drops the dumps that their clients have finished or abandoned. Called periodically. */
  prune(): void {
    const nowUs = this.node.world.clock.monotonicUs();
    for (const [name, { usedUs }] of this.#dumps) if (nowUs - usedUs > DUMP_IDLE_MS * 1000) void this.#drop(name);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all([...this.#dumps.keys()].map((name) => this.#drop(name)));
  }

  async #open({ address, held, leaderRows }: DumpedKey, need: DumpNeed, id: string): Promise<Dump | undefined> {
    const { commands } = this.options;
    const { newest, nowMs, flushedUpTo } = held;
    if (commands === undefined || newest === undefined || leaderRows !== undefined || this.#isStopped) return undefined;
    const header = decodeHeader(Buffer.from(newest.value));
    const { canDecode } = dataTypeOf(commands, header.type);
    const encoder = need.begin(header.type, nowMs, id);
    const decode = ({ name, object }: StoredRow): Element[] =>
      elementsIn(name, object, header, nowMs, canDecode).elements.filter(({ dot }) => dot.counter > flushedUpTo);
    return encoder && new Dump(await this.node.replica.elements.snapshot(address, 2), encoder, decode);
  }

  async #drop(name: string): Promise<void> {
    const dump = this.#dumps.get(name);
    if (dump === undefined || dump.isReading) return;
    this.#dumps.delete(name);
    await dump.close();
  }
}
