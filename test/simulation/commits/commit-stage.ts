/** The fixture of the commit histories: a cluster with a few keys that share their replicas. */

import assert from 'node:assert/strict';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { withoutTrailer } from '../../../cluster/versioning/encoded.js';
import { QUERY_KIND } from '../../../cluster/wire/queries.js';
import { isCaughtUp, leaksAt } from '../checkers/leaks.js';
import { type PendingRequest, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';

/** Long enough for a request to reach the leader, and for its batch to reach the disks of the replicas. */
export const COMMIT_MS = 10;
const TIMEOUT_US = 60_000_000;
/** Longer than a replica retains its tail of recently accepted batches. */
const SETTLE_MS = 2_500;

/**
 * These keys share their replicas. The counters start at 1 and both lists begin with `a b`. `LARGE` is stored as one
 * row per element.
 */
export const [X, Y, Z, SMALL, LARGE] = ['{k}x', '{k}y', '{k}z', '{k}small', '{k}large'];

export class CommitStage {
  readonly leader: Machine;
  /** The other primaries. `second` is the next leader. */
  readonly second: Machine;
  readonly third: Machine;
  readonly others: readonly Machine[];

  private constructor(readonly scenario: Scenario) {
    const primaries = scenario.primariesOf(X);
    [this.leader, this.second, this.third] = primaries;
    this.others = scenario.machines.filter((machine) => !primaries.includes(machine));
  }

  static async begin(
    nodes = 3,
    durability: KeyspaceRow['durability'] = 'log',
    { quorum, ...options }: Parameters<typeof Scenario.begin>[2] & { quorum?: Partial<KeyspaceRow> } = {},
  ): Promise<CommitStage> {
    const stage = new CommitStage(
      await Scenario.begin([{ ...ROW, ...quorum, durability }], nodes, { smallElementsMax: 4, ...options }),
    );
    const { leader, scenario } = stage;
    await stage.#caughtUp();
    for (const key of [X, Y, Z]) await stage.run(leader, 'incrby', key, '1');
    await stage.run(leader, 'RPUSH', SMALL, ...'ab');
    await stage.run(leader, 'RPUSH', LARGE, ...'abcdef');
    await stage.run(leader, 'LRANGE', LARGE, '0', '-1');
    // Wait until the replicas know of these commits.
    await scenario.advance(200);
    return stage;
  }

  /**
   * Holds back queries of this kind at the node until the returned function is called. Batches are held only if they
   * come from the current process of `sender`.
   */
  hold({ node }: Machine, kind: keyof typeof QUERY_KIND = 'batch', sender = this.leader): () => void {
    assert(node !== undefined);
    const { queries } = node;
    const serve = queries.dispatch.bind(queries);
    const held: Parameters<typeof serve>[] = [];
    const { incarnation } = sender;
    const dispatch: typeof serve = (from, body, respond) => {
      if (body[0] === QUERY_KIND[kind] && (kind !== 'batch' || (from === sender.id && incarnation?.alive === true)))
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
  async acceptedOnlyBy(
    replica: Machine,
    origin: Machine,
    ...words: readonly string[]
  ): Promise<PendingRequest<string>> {
    const release = this.hold(replica);
    this.hold(replica === this.second ? this.third : this.second);
    const request = this.scenario.command(origin, ...words);
    await this.scenario.advance(COMMIT_MS);
    this.scenario.delay(replica, this.leader, 10 * COMMIT_MS);
    release();
    await this.scenario.advance(COMMIT_MS);
    return request;
  }

  /** Sets `Z` to 5 at `third`, and delays its messages to the given nodes so that they do not see the write yet. */
  async setUnseenBy(...machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) this.scenario.delay(this.third, machine, 10 * COMMIT_MS);
    this.scenario.setConcurrently(this.third, Z, '5');
    await this.scenario.advance(COMMIT_MS);
  }

  hasSame(one: Machine, other: Machine, key: string): boolean {
    const [a, b] = [one, other].map((machine) => this.scenario.small.cluster.recordInMemory(machine, key));
    return Boolean(a && b && withoutTrailer(a).equals(withoutTrailer(b)));
  }

  reset(one: Machine, other: Machine): void {
    this.scenario.small.cluster.network.reset(one.host, other.host);
  }

  async reply(request: PendingRequest<string>): Promise<string> {
    await this.until(() => request.answer !== undefined);
    return request.answer ?? '';
  }

  run(machine: Machine, ...words: readonly string[]): Promise<string> {
    return this.reply(this.scenario.command(machine, ...words));
  }

  async until(isDone: () => boolean): Promise<void> {
    const { scheduler } = this.scenario.small;
    await scheduler.run(scheduler.nowUs + TIMEOUT_US, isDone);
    if (!isDone()) throw new Error(`timed out waiting for ${isDone}`);
  }

  /** Ends all faults, then asserts that every node returns these values and has leaked no request state. */
  async endsWith(values: Readonly<Record<string, string>>): Promise<void> {
    const { machines, small } = this.scenario;
    await small.recover(SETTLE_MS * 1_000);
    await this.#caughtUp();
    assert.deepEqual([...small.violations, ...machines.flatMap(leaksAt)], []);
    for (const [key, value] of Object.entries(values)) {
      const words = key === SMALL || key === LARGE ? ['LRANGE', key, '0', '-1'] : ['get', key];
      for (const machine of machines) assert.equal(await this.run(machine, ...words), value);
    }
  }

  async #caughtUp(): Promise<void> {
    await this.until(() => this.scenario.machines.every(isCaughtUp));
  }
}
