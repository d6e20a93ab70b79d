/** A cluster, a key and its replicas, for the histories of `commit-histories.test.ts`. */

import assert from 'node:assert/strict';
import type { Keys } from '../../cluster/executor/keys.js';
import type { KeyspaceRow } from '../../cluster/placement/keyspaces/keyspaces.js';
import { withoutTrailer } from '../../cluster/versioning/encoded.js';
import { QUERY_KIND } from '../../cluster/wire/queries.js';
import { runCommand } from './command.js';
import { isCaughtUp, leaksAt } from './leaks.js';
import type { Machine } from './machine.js';
import { ROW } from './small-cluster.js';
import { type Asked, Story } from './story.js';

/** Long enough for a request to reach the leader, and for its batch to reach the disks of the replicas. */
export const COMMIT_MS = 10;
const PATIENCE_US = 60_000_000;
/** Longer than a replica keeps a tail. */
const SETTLE_MS = 2_500;

/** These have the same replicas. The counters start at 1, the lists with `a b`, and `LARGE` has a row for each element. */
export const [X, Y, Z, SMALL, LARGE] = ['{k}x', '{k}y', '{k}z', '{k}small', '{k}large'];

export class CommitStage {
  readonly leader: Machine;
  /** The other primaries. `second` is the next leader. */
  readonly second: Machine;
  readonly third: Machine;
  readonly others: readonly Machine[];

  private constructor(readonly story: Story) {
    const primaries = story.primariesOf(X);
    [this.leader, this.second, this.third] = primaries;
    this.others = story.machines.filter((machine) => !primaries.includes(machine));
  }

  static async begin(
    nodes = 3,
    durability: KeyspaceRow['durability'] = 'log',
    isElastic = false,
  ): Promise<CommitStage> {
    const stage = new CommitStage(
      await Story.begin([{ ...ROW, durability }], nodes, { smallElementsMax: 4, isElastic }),
    );
    const { leader, story } = stage;
    await stage.#caughtUp();
    for (const key of [X, Y, Z]) await stage.run(leader, 'incrby', key, '1');
    await stage.run(leader, 'RPUSH', SMALL, ...'ab');
    await stage.run(leader, 'RPUSH', LARGE, ...'abcdef');
    await stage.run(leader, 'LRANGE', LARGE, '0', '-1');
    // Until the replicas know of these commits.
    await story.pass(200);
    return stage;
  }

  /** The node serves no query of this kind until the result is called. Of batches it holds only those of the leader's present process. */
  hold({ node }: Machine, kind: keyof typeof QUERY_KIND = 'batch'): () => void {
    assert(node !== undefined);
    const { queries } = node;
    const serve = queries.dispatch.bind(queries);
    const held: Parameters<typeof serve>[] = [];
    const { life } = this.leader;
    const dispatch: typeof serve = (from, body, respond) => {
      if (body[0] === QUERY_KIND[kind] && (kind !== 'batch' || (from === this.leader.id && life?.alive === true)))
        held.push([from, Buffer.from(body), respond]);
      else serve(from, body, respond);
    };
    Object.assign(queries, { dispatch });
    return () => {
      Object.assign(queries, { dispatch: serve });
      for (const query of held) serve(...query);
    };
  }

  /** Sends a command whose batch reaches only `replica`. The leader gets no verdict. */
  async acceptedOnlyBy(replica: Machine, origin: Machine, ...words: readonly string[]): Promise<Asked<string>> {
    const release = this.hold(replica);
    this.hold(replica === this.second ? this.third : this.second);
    const asked = this.story.command(origin, ...words);
    await this.story.pass(COMMIT_MS);
    this.story.delay(replica, this.leader, 10 * COMMIT_MS);
    release();
    await this.story.pass(COMMIT_MS);
    return asked;
  }

  /** Sets `Z` to 5 at `third`. For a while these nodes hear nothing from there. */
  async setUnseenBy(...machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) this.story.delay(this.third, machine, 10 * COMMIT_MS);
    this.story.set(this.third, Z, '5');
    await this.story.pass(COMMIT_MS);
  }

  hasSame(one: Machine, other: Machine, key: string): boolean {
    const [a, b] = [one, other].map((machine) => this.story.small.cluster.recordInMemory(machine, key));
    return Boolean(a && b && withoutTrailer(a).equals(withoutTrailer(b)));
  }

  reset(one: Machine, other: Machine): void {
    this.story.small.cluster.network.reset(one.host, other.host);
  }

  async reply(asked: Asked<string>): Promise<string> {
    await this.until(() => asked.answer !== undefined);
    return asked.answer ?? '';
  }

  run(machine: Machine, ...words: readonly string[]): Promise<string> {
    return this.reply(this.story.command(machine, ...words));
  }

  async until(isDone: () => boolean): Promise<void> {
    const { scheduler } = this.story.small;
    await scheduler.run(scheduler.nowUs + PATIENCE_US, isDone);
    if (!isDone()) throw new Error(`waited in vain for ${isDone}`);
  }

  /** Ends all faults. Then every node must show these values, and hold nothing for the requests. */
  async endsWith(values: Readonly<Record<string, string>>): Promise<void> {
    const { machines, small } = this.story;
    await small.calm(SETTLE_MS * 1_000);
    await this.#caughtUp();
    assert.deepEqual([...small.violations, ...machines.flatMap(leaksAt)], []);
    for (const [key, value] of Object.entries(values)) {
      const words = key === SMALL || key === LARGE ? ['LRANGE', key, '0', '-1'] : ['get', key];
      for (const machine of machines) assert.equal(await this.run(machine, ...words), value);
    }
  }

  async #caughtUp(): Promise<void> {
    await this.until(() => this.story.machines.every(isCaughtUp));
  }
}

/** A command of a transaction. */
export function call(within: Keys, ...words: readonly string[]): Promise<string> {
  return new Promise((resolve) => runCommand(within, words, (_failure, reply) => resolve(reply)));
}
