/**
 * Makes what a replica holds safe from a loss of power, for `WAITAOF`. Another one is asked by `QUERY_KIND.makeSafe`, and answers with
 * one byte when it is done.
 */

import type { Target } from '../placement/target.js';
import type { StoreError } from '../ports/store.js';
import type { Replica } from '../storage/replica/replica.js';
import { ask } from '../wire/peer-calls.js';
import { type AnswerQuery, QUERY_KIND } from '../wire/queries.js';

const NOTHING = Buffer.alloc(0);
const DONE = Buffer.of(1);

export class SafeCopies {
  /** `sync` makes durable what the store has. */
  constructor(
    private readonly replica: Pick<Replica, 'writeDirty'>,
    private readonly sync: () => Promise<StoreError | undefined>,
  ) {}

  /** Returns whether all that `target` has acknowledged until now is safe. */
  readonly make = async ({ peer }: Target): Promise<boolean> => {
    if (peer === undefined) return this.#makeOwn();
    const answer = await ask(peer, QUERY_KIND.makeSafe, NOTHING);
    return typeof answer !== 'string' && answer.equals(DONE);
  };

  /** Answers `QUERY_KIND.makeSafe`. */
  readonly answer: AnswerQuery = (_from, _body, answer) => {
    void this.#makeOwn().then((isSafe) => answer(isSafe ? DONE : NOTHING));
  };

  async #makeOwn(): Promise<boolean> {
    return (await this.replica.writeDirty()) === undefined && (await this.sync()) === undefined;
  }
}
