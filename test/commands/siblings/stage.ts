/**
 * A cluster in which keys with siblings can be created at will. Two unconnected servers run the concurrent writes once.
 * Their rows are then merged into the cluster's replicas under a new name for each use, because even a read can resolve
 * siblings.
 */
import assert from 'node:assert';
import { placementOf } from '../../../cluster/quorum/key-placement.js';
import { type Address, elementName, isElementOf } from '../../../cluster/ring/address.js';
import { BUFFER, REFUSED, STORED } from '../../../cluster/storage/replica/replica.js';
import { highestCounter, joinBytes, withoutTrailer } from '../../../cluster/versioning/encoded.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { LiveServer } from '../../unit/server/commands/live-server.js';
import { type Conflict, linesOf, SMALL_ELEMENTS_MAX } from './conflicts.js';
import { KeyClient } from './key-client.js';

/** The rows of a key by element name. The key's own row has no name. */
export type Rows = ReadonlyMap<string | undefined, Buffer>;

/** All keys in the cluster have this hash tag, and thus the same replicas. */
export const TAG = '{t}';
export const ROLES = ['leader', 'replica', 'non-replica'] as const;
const DEADLINE_MS = 120_000;

export class Stage {
  #names = 0;

  private constructor(
    /** In the order of `ROLES`. */
    readonly nodes: readonly LiveServer[],
    readonly writers: readonly LiveServer[],
    private readonly clients: KeyClient[],
  ) {}

  static async start(
    settings: Readonly<Record<string, unknown>>,
    smallElementsMax: number = SMALL_ELEMENTS_MAX,
  ): Promise<Stage> {
    const overrides = { smallElementsMax };
    const given = { n: 2, r: 2, w: 2, enableDebugCommand: 'yes', ...settings };
    const nodes = await LiveServer.startCluster(ROLES.length, given, overrides);
    const position = (live: LiveServer): number => placementOf(live.server.node, addressAt(live, 0, TAG)).ownPosition;
    nodes.sort((a, b) => position(a) - position(b));
    const writers = await Promise.all([0, 1].map(() => LiveServer.start({}, undefined, undefined, overrides)));
    return new Stage(nodes, writers, await Promise.all(writers.map(({ port }) => KeyClient.open(port, 0))));
  }

  async connect({ port }: LiveServer, db: number): Promise<KeyClient> {
    const client = await KeyClient.open(port, db);
    this.clients.push(client);
    return client;
  }

  newName(): string {
    return `${TAG}${this.#names++}:`;
  }

  /** Returns the rows that `lines` leave in `$key` without a concurrent write. */
  rowsAfter(lines: readonly string[]): Promise<Rows> {
    return this.#write(0, `key${this.#names++}`, lines);
  }

  async rowsOfConflict(conflict: Conflict): Promise<Rows> {
    const key = `key${this.#names++}`;
    const lines = linesOf(conflict);
    await mergeRows(this.writers[1], 0, key, await this.#write(0, key, lines.base));
    const merged = new Map<string | undefined, Buffer>();
    for (const [writer, side] of (['older', 'newer'] as const).entries()) {
      // A writer refreshes the header of a large collection only periodically, and these commands force it.
      const refresh = conflict.base === 'large' ? ['EXPIRE $key 9000', 'PERSIST $key'] : [];
      for (const [name, row] of await this.#write(writer, key, [...refresh, ...lines[side]])) {
        merged.set(name, joinBytes(merged.get(name) ?? row, row));
        this.writers[1].server.node.hybridClock.observe(highestCounter(row));
      }
      const hasExpired = async () => (await this.clients[writer].run(`EXISTS ${key}`)) === ':0' || 'it exists';
      if (conflict[side] === 'expired') await waitUntil('the key has expired', DEADLINE_MS, hasExpired, 1);
    }
    return merged;
  }

  /** Returns the rows that each writer has after its own lines, which create `$key`. The second writer's are newer. */
  async rowsOfEach(older: readonly string[], newer: readonly string[]): Promise<Rows[]> {
    const key = `key${this.#names++}`;
    const first = await this.#write(0, key, older);
    for (const row of first.values()) this.writers[1].server.node.hybridClock.observe(highestCounter(row));
    return [first, await this.#write(1, key, newer)];
  }

  /** Stores the rows on both replicas. */
  async plant(db: number, key: string, rows: Rows): Promise<void> {
    await Promise.all(this.nodes.slice(0, 2).map((live) => mergeRows(live, db, key, rows)));
  }

  async stop(): Promise<void> {
    for (const client of this.clients) client.close();
    await Promise.all([...this.nodes, ...this.writers].map((live) => live.stop()));
  }

  async #write(writer: number, key: string, lines: readonly string[]): Promise<Rows> {
    for (const line of lines) await this.clients[writer].run(line.replace('$key', key));
    const owner = addressAt(this.writers[writer], 0, key);
    const rows = new Map<string | undefined, Buffer>();
    await this.writers[writer].server.node.replica.scans.scanPartition(owner.partition, (page) => {
      for (const { address, record } of page) {
        const name = isElementOf(address, owner) ? elementName(address) : undefined;
        if (name !== undefined || address.name === owner.name) rows.set(name, Buffer.from(withoutTrailer(record)));
      }
      return true;
    });
    return rows;
  }
}

function addressAt({ server: { node } }: LiveServer, db: number, key: string): Address {
  return node.openSession().addressOf(db, Buffer.from(key));
}

async function mergeRows(live: LiveServer, db: number, key: string, rows: Rows): Promise<void> {
  const { hybridClock, replica } = live.server.node;
  const owner = addressAt(live, db, key);
  const merging = [...rows].map(async ([name, row]) => {
    hybridClock.observe(highestCounter(row));
    const address = name === undefined ? owner : owner.element(name);
    const failure = await new Promise((stored) => {
      const result = replica.merge(address, row, BUFFER, { stored });
      assert.notEqual(result, REFUSED);
      if (result === STORED) stored(undefined);
    });
    assert.equal(failure, undefined);
  });
  await Promise.all(merging);
}
