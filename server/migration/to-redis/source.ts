/** Client for the source cluster: reads its keys and receives change notifications. */

import type { NodeAddress } from '../../client/connection-options.js';
import type { NodeClient, NodeReply } from '../../client/node-client.js';
import { withRetries } from '../../client/retry.js';
import type { IndexArguments } from '../../datatypes/rdb/index-aux.js';
import { RDB_VERSION } from '../../datatypes/rdb/rdb-codec.js';
import type { CommandClient } from '../import-export/export-keys.js';
import { readSnapshot } from '../import-export/key-snapshot.js';
import { refuseOtherServer } from '../import-export/other-server.js';
import { pollIndexes } from '../import-export/search-indexes.js';
import { type ClusterNode, nameOf, nodesIn } from './cluster-nodes.js';
import { Connections } from './connections.js';
import type { CopySource } from './copy-session.js';
import { accepted } from './errors.js';
import type { Timeouts } from './limits.js';

const KEYS_PER_STEP = '500';
const CHANNEL = '__redis__:invalidate';

export class Source implements CopySource {
  /**
   * Called with the names of keys written since `open`, in any database and through any node. Undefined means that any
   * key may have changed.
   */
  changed: (names: readonly string[] | undefined) => void = () => undefined;
  /** Why acknowledged writes may be unreadable, as of the last barrier. Undefined if there is no outage. */
  outage: string | undefined;
  readonly address: NodeAddress;
  readonly #connections: Connections;
  readonly #silenceMs: number;
  /** The control connection. It has `CLIENT TRACKING` enabled, and switches between databases. */
  readonly #control: NodeClient;
  /** Receives the notifications. */
  readonly #subscriber: NodeClient;
  readonly #subscriberId: string;
  #onPong: () => void = () => undefined;

  private constructor(
    address: NodeAddress,
    connections: Connections,
    silenceMs: number,
    [control, subscriber]: readonly [NodeClient, NodeClient],
    subscriberId: string,
  ) {
    this.address = address;
    this.#connections = connections;
    this.#silenceMs = silenceMs;
    this.#control = control;
    this.#subscriber = subscriber;
    this.#subscriberId = subscriberId;
  }

  /** Rejects if the node can't be reached, runs an earlier release, or refuses tracking. */
  static async open(address: NodeAddress, timeouts: Timeouts): Promise<Source> {
    const connections = new Connections(timeouts);
    let source: Source | undefined;
    const subscribe = async (): Promise<Source> => {
      const control = await connections.openPinged(address);
      const probe = await readSnapshot(control, Buffer.from(CHANNEL), RDB_VERSION.redis70);
      if (probe instanceof Error) await refuseOtherServer(control, address);
      if (probe instanceof Error && probe.message.includes('earlier release')) throw probe;
      const subscriber = await connections.open(address, (message) => {
        if (source !== undefined) source.#receive(message);
      });
      const id = accepted(await subscriber.call('CLIENT', 'ID'));
      accepted(await subscriber.call('SUBSCRIBE', CHANNEL));
      source = new Source(address, connections, timeouts.silenceMs, [control, subscriber], `${id}`);
      await source.#track();
      return source;
    };
    try {
      return await Promise.race([subscribe(), connections.lost]);
    } catch (error) {
      connections.close();
      throw error;
    }
  }

  /** Rejects when a connection is lost. */
  get lost(): Promise<never> {
    return this.#connections.lost;
  }

  async nodes(): Promise<readonly ClusterNode[]> {
    // Not on the control connection: after a CLUSTER command, DBSIZE counts only the keys of one node.
    return nodesIn(accepted(await (await this.database(0)).call('CLUSTER', 'NODES')), this.address);
  }

  async barrier(): Promise<void> {
    // Repeating `CLIENT TRACKING` flushes the pending notifications of all nodes. The PING reply then arrives after
    // them.
    await this.#track();
    await this.#pingSubscriber();
    this.outage = outageIn(await this.#control.call('INFO', 'dynamo'));
  }

  async sizes(): Promise<readonly number[]> {
    const sizes: number[] = [];
    for (;;) {
      const [selected, size] = await Promise.all([
        this.#control.call('SELECT', `${sizes.length}`),
        withRetries(() => this.#control.call('DBSIZE')),
      ]);
      if (selected instanceof Error && sizes.length > 0) return sizes;
      accepted(selected);
      sizes.push(Number(accepted(size)));
    }
  }

  async libraries(): Promise<Buffer> {
    return accepted(await withRetries(() => this.#control.call('FUNCTION', 'DUMP'))) as Buffer;
  }

  indexes(): Promise<readonly IndexArguments[] | Error> {
    return pollIndexes((...words) => withRetries(() => this.#control.call(...words)));
  }

  database(db: number): Promise<NodeClient> {
    return this.#connections.to(this.address, db);
  }

  async *names(db: number): AsyncGenerator<readonly Buffer[], void> {
    yield* scan(await this.database(db), 'SCOPE', 'cluster');
  }

  close(): void {
    this.#connections.close();
  }

  async #track(): Promise<void> {
    const enableTracking = (): Promise<NodeReply> =>
      this.#control.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', this.#subscriberId, 'BCAST');
    accepted(await withRetries(enableTracking));
  }

  async #pingSubscriber(): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const pong = new Promise<void>((resolve, reject) => {
      this.#onPong = resolve;
      timer = setTimeout(() => reject(new Error(`${nameOf(this.address)} does not answer`)), this.#silenceMs).unref();
    });
    // The client treats the next message as the reply, even if it is a notification.
    const next = this.#subscriber.call('PING').then((message) => this.#receive(message));
    await Promise.all([next, pong]).finally(() => clearTimeout(timer));
  }

  #receive(message: NodeReply): void {
    const [kind, , names] = Array.isArray(message) ? message : [];
    // Anything but a message is the reply to `PING`. An error such as `NOPERM` serves as well as `PONG`.
    if (String(kind) !== 'message') this.#onPong();
    else this.changed((names as readonly Buffer[] | null)?.map((name) => name.toString('latin1')));
  }
}

/** An acknowledged write is on W nodes, so all of its copies can be unreachable once W nodes are down. */
function outageIn(info: NodeReply): string | undefined {
  const text = String(info);
  const count = (field: string): number => Number(new RegExp(`^${field}:(\\d+)`, 'm').exec(text)?.[1] ?? 0);
  const down = count('nodes') - count('nodes_reachable');
  const w = Math.min(...Array.from(text.matchAll(/^keyspace_.*[:,]w=(\d+)/gm), ([, quorum]) => Number(quorum)));
  if (down < w) return undefined;
  return `${down} of ${count('nodes')} nodes are down, and may have the only copies of writes that were acknowledged with W=${w}`;
}

/** All keys of the selected database, a few hundred at a time. */
export async function* scan(
  client: CommandClient,
  ...options: readonly string[]
): AsyncGenerator<readonly Buffer[], void> {
  let cursor = '0';
  do {
    const step = await withRetries(() => client.call('SCAN', cursor, 'COUNT', KEYS_PER_STEP, ...options));
    const [next, names] = accepted(step) as [Buffer, Buffer[]];
    yield names;
    cursor = next.toString('latin1');
  } while (cursor !== '0');
}
