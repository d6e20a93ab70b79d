import { withRetries } from '../../client/retry.js';
import type { IndexArguments } from '../../datatypes/rdb/index-aux.js';
import { pollIndexes } from '../../migration/import-export/search-indexes.js';
import type { CopySource } from '../../migration/to-redis/copy-session.js';
import { accepted } from '../../migration/to-redis/errors.js';
import { scan } from '../../migration/to-redis/source.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { Server } from '../server.js';
import { InProcessClient } from './in-process-client.js';

/** A replication source that reads the cluster through this node's command handlers. */
export class InProcessSource implements CopySource {
  readonly #server: Server;
  readonly #connection: ClientConnection;
  readonly #databases = new Map<number, InProcessClient>();

  /** Commands run on behalf of `connection`, which must have no other request in flight. */
  constructor(server: Server, connection: ClientConnection) {
    this.#server = server;
    this.#connection = connection;
  }

  async barrier(): Promise<void> {
    await this.#server.node.tracking.catchUp();
  }

  async sizes(): Promise<readonly number[]> {
    const sizes: number[] = [];
    for (let db = 0; db < this.#server.config.databases; db++) {
      const client = await this.database(db);
      sizes.push(Number(accepted(await withRetries(() => client.call('DBSIZE')))));
    }
    return sizes;
  }

  async libraries(): Promise<Buffer> {
    const client = await this.database(0);
    return accepted(await withRetries(() => client.call('FUNCTION', 'DUMP'))) as Buffer;
  }

  async indexes(): Promise<readonly IndexArguments[] | Error> {
    const client = await this.database(0);
    return pollIndexes((...words) => client.call(...words));
  }

  async *names(db: number): AsyncGenerator<readonly Buffer[], void> {
    yield* scan(await this.database(db), 'SCOPE', 'cluster');
  }

  async database(db: number): Promise<InProcessClient> {
    const known = this.#databases.get(db);
    if (known !== undefined) return known;
    const client = new InProcessClient(this.#server, this.#connection);
    this.#databases.set(db, client);
    accepted(await client.call('SELECT', `${db}`));
    return client;
  }
}
