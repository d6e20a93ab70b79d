/** A cluster with an index, and ways to interfere with its searches. */
import type { ExecutionContext } from 'ava';
import type { Target } from '../../../../cluster/placement/target.js';
import { Peer } from '../../../../cluster/wire/peer.js';
import { Attempt } from '../../../../server/search/coordination/attempt.js';
import type { Coordinator } from '../../../../server/search/coordination/coordinator.js';
import type { StepName } from '../../../../server/search/coordination/messages.js';
import { ROW } from '../../fixtures/small-cluster.js';
import { stubMethod } from '../../fixtures/stub-method.js';
import type { Machine } from '../../world/machine.js';
import { type Client, type Command, itemsOf } from '../client.js';
import type { Configuration } from '../configuration.js';
import { onHealthyCluster } from '../healthy-cluster.js';
import type { Stage } from '../stage.js';

export const DOCUMENTS = 60;
export const SEARCH = ['FT.SEARCH', 'idx', '@state:{new}', 'SORTBY', 'n', 'LIMIT', 0, 3];
export const COUNT = ['FT.SEARCH', 'idx', '@state:{new}', 'LIMIT', 0, 0];

export interface Scene {
  readonly stage: Stage;
  readonly machines: readonly Machine[];
  /** At the first machine. */
  readonly client: Client;
  readonly coordinator: Coordinator;
  readonly inProgress: () => number;
}

export function withIndex(
  nodes: number,
  play: (scene: Scene) => Promise<unknown>,
  others: Partial<Configuration> = {},
  count = DOCUMENTS,
) {
  const prepared = async (stage: Stage): Promise<unknown> => {
    const { machines } = stage.cluster.small;
    const coordinators = () => machines.flatMap((at) => stage.cluster.serverOn(at)?.server.search.coordinator ?? []);
    stage.checksErrors = false;
    const client = await stage.connect([machines[0]]);
    await client.call('FT.CREATE', 'idx', 'PREFIX', 1, 'doc:', 'SCHEMA', 'state', 'TAG', 'n', 'NUMERIC');
    await client.pipeline(Array.from({ length: count }, (_, n) => ['HSET', `doc:${n}`, 'state', 'new', 'n', n]));
    await stage.sleep(50_000);
    await client.call(...COUNT);
    const inProgress = (): number => coordinators().reduce((sum, each) => sum + each.inProgress, 0);
    return play({ stage, machines, client, coordinator: coordinators()[0], inProgress });
  };
  return onHealthyCluster(nodes, 1, prepared, { ...ROW, durability: 'log' }, {}, { partitionCount: 32, ...others });
}

export async function totalOf(client: Client, command: Command = SEARCH): Promise<unknown> {
  const { error, value } = await client.call(...command);
  return error ?? itemsOf(value)[0];
}

export function loseQueries(t: ExecutionContext, isLost: (peer: Peer, body: Buffer) => boolean): void {
  const { query } = Peer.prototype;
  stubMethod(t, Peer.prototype, 'query', function (this: Peer, handler, body) {
    if (!isLost(this, body)) query.call(this, handler, body);
  });
}

/** Holds back the first round of this step until `action` has ended. */
export function beforeFirst(
  t: ExecutionContext,
  step: StepName,
  action: (targets: Target[]) => Promise<unknown>,
): void {
  const { round } = Attempt.prototype;
  let isPending = true;
  stubMethod(t, Attempt.prototype, 'round', async function (this: Attempt, ...args) {
    if (isPending && args[0] === step) {
      isPending = false;
      await action([...args[2].keys()]);
    }
    return Reflect.apply(round, this, args);
  });
}
