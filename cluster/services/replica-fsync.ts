/**
 * Syncs replicas to disk for `WAITAOF`. A remote replica receives `QUERY_KIND.makeSafe`, and responds with one byte
 * when done.
 */

import type { Target } from '../placement/target.js';
import type { StoreError } from '../ports/store.js';
import type { Replica } from '../storage/replica/replica.js';
import { queryPeer } from '../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';

const NOTHING = Buffer.alloc(0);
const DONE = Buffer.of(1);

export class ReplicaFsync {
  /** `sync` fsyncs the local store. */
  constructor(
    private readonly replica: Pick<Replica, 'storeMemory' | 'writeDirty'>,
    private readonly sync: () => Promise<StoreError | undefined>,
  ) {}

  /** Syncs `target`. Resolves to whether all writes that it has acknowledged so far are durable. */
  readonly makeDurable = async ({ peer }: Target): Promise<boolean> => {
    if (peer === undefined) return this.#syncLocal();
    const answer = await queryPeer(peer, QUERY_KIND.makeSafe, NOTHING);
    return typeof answer !== 'string' && answer.equals(DONE);
  };

  /** Serves `QUERY_KIND.makeSafe`. */
  readonly answer: QueryResponder = (_from, _body, answer) => {
    void this.#syncLocal().then((isDurable) => answer(isDurable ? DONE : NOTHING));
  };

  async #syncLocal(): Promise<boolean> {
    if (this.replica.storeMemory !== undefined) return false;
    return (await this.replica.writeDirty()) === undefined && (await this.sync()) === undefined;
  }
}
