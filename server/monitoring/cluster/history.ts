/** The last hour of the whole cluster. */
import type { Clock } from '../../../cluster/ports/clock.js';
import type { AllNodes } from './all-nodes.js';
import { HISTORY_MS, SAME_EVENT_MS, STEP_MS, STEP_SETTLED_MS } from './limits.js';
import { MarkBook } from './mark-book.js';
import type { SeenMark } from './marks.js';
import { mergeHistory, type ToldHistory } from './merge-history.js';
import { type HistoryParts, OwnHistory, type StepChoice } from './own-history.js';
import type { HistoryReport } from './report-fields.js';

const QUESTION = 'history';

interface Question extends StepChoice {
  readonly marksSinceMs: number;
}

interface Answer extends ToldHistory {
  readonly marks: readonly SeenMark[];
}

export type HistoryChoice = Partial<Omit<StepChoice, 'untilMs'>>;

export class History {
  readonly own: OwnHistory;
  readonly marks: MarkBook;
  readonly #clock: Clock;
  readonly #allNodes: AllNodes;
  #askedMs = 0;

  constructor(parts: HistoryParts, allNodes: AllNodes) {
    this.own = new OwnHistory(parts);
    this.marks = new MarkBook(parts.node);
    this.#clock = parts.node.clock;
    this.#allNodes = allNodes;
    allNodes.answer(
      QUESTION,
      (question: Question): Answer => ({
        ...this.own.tell(question),
        marks: this.marks.seenSince(question.marksSinceMs),
      }),
    );
  }

  async report(choice: HistoryChoice): Promise<HistoryReport> {
    const nowMs = this.#clock.nowMs();
    const untilMs = Math.floor((nowMs - STEP_SETTLED_MS) / STEP_MS) * STEP_MS;
    const sinceMs = Math.max(choice.sinceMs ?? 0, untilMs - HISTORY_MS);
    // This node remembers the marks that it was told before.
    const heardUntilMs = choice.sinceMs === undefined ? 0 : Math.min(nowMs, this.#askedMs) - SAME_EVENT_MS;
    const question: Question = {
      ...choice,
      sinceMs,
      untilMs,
      marksSinceMs: Math.max(heardUntilMs, nowMs - HISTORY_MS),
    };
    const { answers, silent } = await this.#allNodes.ask<Answer>(QUESTION, question);
    this.#askedMs = nowMs;
    const marks = this.marks.withHeard([...answers.values()].flatMap((answer) => answer.marks));
    return { ...(await mergeHistory(answers, sinceMs, untilMs)), marks, silent };
  }
}
