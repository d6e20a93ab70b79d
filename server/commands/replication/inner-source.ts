import { patiently } from '../../client/patience.js';
import type { CopySource } from '../../migration/to-redis/copy-session.js';
import { accepted } from '../../migration/to-redis/faults.js';
import { scan } from '../../migration/to-redis/source.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import type { Server } from '../server.js';
import { InnerClient } from './inner-client.js';

/** The cluster, as this node sees it. */
export class InnerSource implements CopySource {
  readonly #server: Server;
  readonly #connection: ClientConnection;
  readonly #databases = new Map<number, InnerClient>();

  /** `connection`: whose command asks. It must run alone. */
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
      sizes.push(Number(accepted(await patiently(() => client.ask('DBSIZE')))));
    }
    return sizes;
  }

  async libraries(): Promise<Buffer> {
    const client = await this.database(0);
    return accepted(await patiently(() => client.ask('FUNCTION', 'DUMP'))) as Buffer;
  }

  async *names(db: number): AsyncGenerator<readonly Buffer[], void> {
    yield* scan(await this.database(db), 'SCOPE', 'cluster');
  }

  async database(db: number): Promise<InnerClient> {
    const known = this.#databases.get(db);
    if (known !== undefined) return known;
    const client = new InnerClient(this.#server, this.#connection);
    this.#databases.set(db, client);
    accepted(await client.ask('SELECT', `${db}`));
    return client;
  }
}
