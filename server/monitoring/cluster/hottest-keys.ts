/** The keys that clients use most, at all nodes together. */
import type { ClusterNode } from '../../../cluster/node.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { AllNodes } from './all-nodes.js';
import { fitting, joinedByKey, type KeyQuestion, keyBytes, mostFirst, numberOf, sightOf } from './key-question.js';
import { KeySampler } from './key-sampler.js';
import type { HotKey, HotKeysReport } from './report-fields.js';

const QUESTION = 'hot keys';
/** A key may be among the hottest of all nodes together, and of none alone. So each tells more than are wanted. */
const TOLD_MORE = 50;
const HOTTEST_FIRST = mostFirst<HotKey>(({ perSecond }) => perSecond);

type Answer = Omit<HotKeysReport, 'silent'>;

export class HottestKeys {
  readonly sampler: KeySampler;

  constructor(
    private readonly node: ClusterNode,
    timers: Timers,
    private readonly allNodes: AllNodes,
  ) {
    this.sampler = new KeySampler(node.clock, timers, Math.random);
    allNodes.answer(QUESTION, (question: KeyQuestion) => this.#tell(question));
  }

  async report(question: KeyQuestion): Promise<HotKeysReport> {
    const { answers, silent } = await this.allNodes.ask<Answer>(QUESTION, question);
    const told = [...answers.values()];
    const sums = joinedByKey(
      told.flatMap(({ keys }) => keys),
      (a, b) => ({
        ...a,
        perSecond: a.perSecond + b.perSecond,
        writesPerSecond: a.writesPerSecond + b.writesPerSecond,
      }),
    );
    const keys = sums
      .sort(HOTTEST_FIRST)
      .slice(0, question.count)
      .map((key) => ({ ...key, perSecond: rounded(key.perSecond), writesPerSecond: rounded(key.writesPerSecond) }));
    return { seconds: rounded(Math.max(...told.map(({ seconds }) => seconds))), keys, silent };
  }

  #tell(question: KeyQuestion): Answer {
    const { seconds, keys } = this.sampler.ask();
    const maySee = sightOf(question);
    const hottest = keys
      .filter(({ key }) => maySee(key))
      .sort(HOTTEST_FIRST)
      .slice(0, question.count + TOLD_MORE)
      .map((key) => ({ ...key, db: numberOf(this.node.databases, key.db) }));
    return { seconds, keys: fitting(hottest, keyBytes) };
  }
}

function rounded(number: number): number {
  return Number(number.toFixed(2));
}
