/** Merges the slow logs of all nodes. */
import type { SlowLog } from '../node/slow-log.js';
import { truncateToFit } from './key-query.js';
import type { SlowLogReport, SlowRequest } from './report-fields.js';
import type { ScatterGather } from './scatter-gather.js';

const QUERY_NAME = 'slow log';

type ReportedEntry = Omit<SlowRequest, 'node'>;

export class SlowRequests {
  constructor(
    log: SlowLog,
    private readonly scatterGather: ScatterGather,
  ) {
    scatterGather.handle(QUERY_NAME, (count: number): ReportedEntry[] => {
      const entries = log.newest(count).map(({ atMs, us, args, address, clientName }) => {
        return { atMs, us, args, client: `${address} ${clientName}`.trim() };
      });
      return truncateToFit(entries, ({ args, client }) =>
        args.reduce((sum, { length }) => sum + length, client.length),
      );
    });
  }

  async report(count: number): Promise<SlowLogReport> {
    const { responses, silent } = await this.scatterGather.query<ReportedEntry[]>(QUERY_NAME, count);
    const entries = [...responses].flatMap(([node, reported]) => reported.map((entry) => ({ node, ...entry })));
    return { entries: entries.sort((a, b) => b.atMs - a.atMs).slice(0, count), silent };
  }
}
