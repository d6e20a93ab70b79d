/** Reports the biggest keys and the longest queues in the cluster. Each key is reported by its leader. */
import type { ClusterNode } from '../../../cluster/node.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { Address } from '../../../cluster/ring/address.js';
import {
  descendingBy,
  type KeyQuery,
  keyBytes,
  logicalDbOf,
  mergeByKey,
  truncateToFit,
  visibilityFilter,
} from './key-query.js';
import { isQueue } from './key-size.js';
import type { Measure } from './largest-keys.js';
import { BLOCKED_KEYS_MAX } from './limits.js';
import type { BigKey, BigKeysReport, NamedKey, Queue, QueuesReport } from './report-fields.js';
import type { ScatterGather } from './scatter-gather.js';
import { type Coverage, SizeSurvey } from './size-survey.js';

const BIG_KEYS = 'big keys';
const QUEUES = 'queues';

interface NodeResponse<Key> extends Coverage {
  readonly keys: readonly Key[];
}

export class BigKeys {
  readonly #survey: SizeSurvey;

  constructor(
    private readonly node: ClusterNode,
    timers: Timers,
    private readonly scatterGather: ScatterGather,
  ) {
    this.#survey = new SizeSurvey(node, timers);
    scatterGather.handle(BIG_KEYS, (query: KeyQuery) => this.#localBigKeys(query));
    scatterGather.handle(QUEUES, (query: KeyQuery) => this.#localQueues(query));
  }

  async report(query: KeyQuery): Promise<BigKeysReport> {
    const { keys: reported, ...rest } = await this.#queryAll<BigKey>(BIG_KEYS, query);
    const all = mergeByKey(reported, (a, b) => (a.bytes >= b.bytes ? a : b)).sort(descendingBy(({ bytes }) => bytes));
    const longest = all.filter(({ elements }) => elements).sort(descendingBy(({ elements }) => elements ?? 0));
    const chosen = new Set([...all.slice(0, query.count), ...longest.slice(0, query.count)]);
    return { keys: all.filter((key) => chosen.has(key)), ...rest };
  }

  async queuesReport(query: KeyQuery): Promise<QueuesReport> {
    const { keys: reported, ...rest } = await this.#queryAll<Queue>(QUEUES, query);
    // A former leader keeps a key's wait queue, with the same clients, for a few more seconds. So take the maximum, not
    // the sum.
    const all = mergeByKey(reported, (a, b) => ({
      ...(a.length >= b.length ? a : b),
      waiting: Math.max(a.waiting, b.waiting),
    }));
    all.sort(descendingBy(({ length }) => length));
    const longest = new Set(all.filter(({ type }) => isQueue(type)).slice(0, query.count));
    return { queues: all.filter((queue) => queue.waiting > 0 || longest.has(queue)), ...rest };
  }

  close(): void {
    this.#survey.close();
  }

  async #queryAll<Key>(name: string, query: KeyQuery) {
    const { responses, silent } = await this.scatterGather.query<NodeResponse<Key>>(name, query);
    const reported = [...responses.values()];
    const scanned = reported.reduce((sum, { partitions }) => sum + partitions, 0);
    const complete = reported.every(({ isComplete }) => isComplete) && scanned >= this.node.routes.partitionCount;
    return { keys: reported.flatMap(({ keys }) => keys), complete, silent };
  }

  async #localBigKeys(query: KeyQuery): Promise<NodeResponse<BigKey>> {
    const coverage = await this.#survey.query();
    const keys = [...(await this.#top('bytes', query)), ...(await this.#top('elements', query))];
    return { ...coverage, keys };
  }

  async #localQueues(query: KeyQuery): Promise<NodeResponse<Queue>> {
    const coverage = await this.#survey.query();
    const longest = (await this.#top('queued', query)).map(
      ({ db, key, type, elements }): Queue => ({ db, key, type, length: elements ?? 0, waiting: 0 }),
    );
    return { ...coverage, keys: [...(await this.#keysWithWaiters(query)), ...longest] };
  }

  async #top(measure: Measure, query: KeyQuery): Promise<BigKey[]> {
    const top = await this.#survey.sizes.top(measure, query.count, visibilityFilter(query));
    const keys = top.map(({ address, type, bytes, elements }) => ({
      ...this.#toNamedKey(address),
      type,
      bytes,
      elements,
    }));
    return truncateToFit(keys, keyBytes);
  }

  /** Returns the keys with blocked clients. A key's leader knows the clients blocked on it at all nodes. */
  #keysWithWaiters(query: KeyQuery): Promise<Queue[]> {
    const isVisible = visibilityFilter(query);
    const waitQueues = this.node.blockedClients
      .awaitedKeys()
      .filter(({ address }) => isVisible(address.key))
      .sort((a, b) => b.waiting - a.waiting)
      .slice(0, BLOCKED_KEYS_MAX);
    return Promise.all(
      truncateToFit(waitQueues, ({ address }) => keyBytes(address)).map(async ({ address, type, waiting }) => {
        const size = await this.#survey.sizes.refresh(address);
        return { ...this.#toNamedKey(address), type: size?.type ?? type, length: size?.elements ?? 0, waiting };
      }),
    );
  }

  #toNamedKey({ db, key }: Address): NamedKey {
    return { db: logicalDbOf(this.node.databases, db), key };
  }
}
