/** Cluster-wide time series and events of the last hour (`DYNAMO HISTORY`). */
import type { Clock } from '../../../cluster/ports/clock.js';
import { EventLog } from './event-log.js';
import { HISTORY_MS, SAME_EVENT_MS, STEP_MS, STEP_REPORT_DELAY_MS } from './limits.js';
import { type HistoryParts, LocalHistory, type StepFilter } from './local-history.js';
import type { ObservedEvent } from './merge-events.js';
import { mergeHistory, type ReportedHistory } from './merge-history.js';
import type { HistoryReport } from './report-fields.js';
import type { ScatterGather } from './scatter-gather.js';

const QUERY_NAME = 'history';

interface HistoryQuery extends StepFilter {
  readonly marksSinceMs: number;
}

interface NodeResponse extends ReportedHistory {
  readonly marks: readonly ObservedEvent[];
}

export type HistoryFilter = Partial<Omit<StepFilter, 'untilMs'>>;

export class History {
  readonly local: LocalHistory;
  readonly marks: EventLog;
  readonly #clock: Clock;
  readonly #scatterGather: ScatterGather;
  #lastQueryMs = 0;

  constructor(parts: HistoryParts, scatterGather: ScatterGather) {
    this.local = new LocalHistory(parts);
    this.marks = new EventLog(parts.node);
    this.#clock = parts.node.clock;
    this.#scatterGather = scatterGather;
    scatterGather.handle(
      QUERY_NAME,
      (query: HistoryQuery): NodeResponse => ({
        ...this.local.report(query),
        marks: this.marks.seenSince(query.marksSinceMs),
      }),
    );
  }

  async report(filter: HistoryFilter): Promise<HistoryReport> {
    const nowMs = this.#clock.nowMs();
    const untilMs = Math.floor((nowMs - STEP_REPORT_DELAY_MS) / STEP_MS) * STEP_MS;
    const sinceMs = Math.max(filter.sinceMs ?? 0, untilMs - HISTORY_MS);
    // Events received in earlier queries are cached, so an incremental query fetches only recent ones.
    const receivedUntilMs = filter.sinceMs === undefined ? 0 : Math.min(nowMs, this.#lastQueryMs) - SAME_EVENT_MS;
    const query: HistoryQuery = {
      ...filter,
      sinceMs,
      untilMs,
      marksSinceMs: Math.max(receivedUntilMs, nowMs - HISTORY_MS),
    };
    const { responses, silent } = await this.#scatterGather.query<NodeResponse>(QUERY_NAME, query);
    this.#lastQueryMs = nowMs;
    const marks = this.marks.merge([...responses.values()].flatMap((response) => response.marks));
    return { ...(await mergeHistory(responses, sinceMs, untilMs)), marks, silent };
  }
}
