/** The biggest keys and the longest queues of the whole cluster. Each key is told by the node that leads it. */
import type { ClusterNode } from '../../../cluster/node.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { AllNodes } from './all-nodes.js';
import { fitting, joinedByKey, type KeyQuestion, keyBytes, mostFirst, numberOf, sightOf } from './key-question.js';
import { isQueue } from './key-size.js';
import type { Measure } from './largest.js';
import { AWAITED_KEYS_MAX } from './limits.js';
import type { BigKey, BigKeysReport, NamedKey, Queue, QueuesReport } from './report-fields.js';
import { type Coverage, SizeSurvey } from './size-survey.js';

const BIG_KEYS = 'big keys';
const QUEUES = 'queues';

interface Answer<Key> extends Coverage {
  readonly keys: readonly Key[];
}

export class BigKeys {
  readonly #survey: SizeSurvey;

  constructor(
    private readonly node: ClusterNode,
    timers: Timers,
    private readonly allNodes: AllNodes,
  ) {
    this.#survey = new SizeSurvey(node, timers);
    allNodes.answer(BIG_KEYS, (question: KeyQuestion) => this.#tellBigKeys(question));
    allNodes.answer(QUEUES, (question: KeyQuestion) => this.#tellQueues(question));
  }

  async report(question: KeyQuestion): Promise<BigKeysReport> {
    const { keys: told, ...rest } = await this.#askAll<BigKey>(BIG_KEYS, question);
    const all = joinedByKey(told, (a, b) => (a.bytes >= b.bytes ? a : b)).sort(mostFirst(({ bytes }) => bytes));
    const longest = all.filter(({ elements }) => elements).sort(mostFirst(({ elements }) => elements ?? 0));
    const chosen = new Set([...all.slice(0, question.count), ...longest.slice(0, question.count)]);
    return { keys: all.filter((key) => chosen.has(key)), ...rest };
  }

  async queuesReport(question: KeyQuestion): Promise<QueuesReport> {
    const { keys: told, ...rest } = await this.#askAll<Queue>(QUEUES, question);
    // A former lead has the line of a key for some seconds more, with the same clients.
    const all = joinedByKey(told, (a, b) => ({
      ...(a.length >= b.length ? a : b),
      waiting: Math.max(a.waiting, b.waiting),
    }));
    all.sort(mostFirst(({ length }) => length));
    const longest = new Set(all.filter(({ type }) => isQueue(type)).slice(0, question.count));
    return { queues: all.filter((queue) => queue.waiting > 0 || longest.has(queue)), ...rest };
  }

  close(): void {
    this.#survey.close();
  }

  async #askAll<Key>(name: string, question: KeyQuestion) {
    const { answers, silent } = await this.allNodes.ask<Answer<Key>>(name, question);
    const told = [...answers.values()];
    const walked = told.reduce((sum, { partitions }) => sum + partitions, 0);
    const complete = told.every(({ isComplete }) => isComplete) && walked >= this.node.routes.partitionCount;
    return { keys: told.flatMap(({ keys }) => keys), complete, silent };
  }

  async #tellBigKeys(question: KeyQuestion): Promise<Answer<BigKey>> {
    const coverage = await this.#survey.ask();
    const keys = [...(await this.#first('bytes', question)), ...(await this.#first('elements', question))];
    return { ...coverage, keys };
  }

  async #tellQueues(question: KeyQuestion): Promise<Answer<Queue>> {
    const coverage = await this.#survey.ask();
    const longest = (await this.#first('queued', question)).map(
      ({ db, key, type, elements }): Queue => ({ db, key, type, length: elements ?? 0, waiting: 0 }),
    );
    return { ...coverage, keys: [...(await this.#awaited(question)), ...longest] };
  }

  async #first(measure: Measure, question: KeyQuestion): Promise<BigKey[]> {
    const first = await this.#survey.sizes.first(measure, question.count, sightOf(question));
    const keys = first.map(({ address, type, bytes, elements }) => ({
      ...this.#named(address),
      type,
      bytes,
      elements,
    }));
    return fitting(keys, keyBytes);
  }

  /** The lead of a key knows who waits for it, at all nodes. */
  #awaited(question: KeyQuestion): Promise<Queue[]> {
    const maySee = sightOf(question);
    const lines = this.node.waiting
      .lines()
      .filter(({ address }) => maySee(address.key))
      .sort((a, b) => b.waiting - a.waiting)
      .slice(0, AWAITED_KEYS_MAX);
    return Promise.all(
      fitting(lines, ({ address }) => keyBytes(address)).map(async ({ address, type, waiting }) => {
        const size = await this.#survey.sizes.look(address);
        return { ...this.#named(address), type: size?.type ?? type, length: size?.elements ?? 0, waiting };
      }),
    );
  }

  #named({ db, key }: Address): NamedKey {
    return { db: numberOf(this.node.databases, db), key };
  }
}
