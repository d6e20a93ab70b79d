/** The slow logs of all nodes as one. */
import type { SlowLog } from '../node/slow-log.js';
import type { AllNodes } from './all-nodes.js';
import { fitting } from './key-question.js';
import type { SlowLogReport, SlowRequest } from './report-fields.js';

const QUESTION = 'slow log';

type Told = Omit<SlowRequest, 'node'>;

export class SlowRequests {
  constructor(
    log: SlowLog,
    private readonly allNodes: AllNodes,
  ) {
    allNodes.answer(QUESTION, (count: number): Told[] => {
      const entries = log.newest(count).map(({ atMs, us, args, address, clientName }) => {
        return { atMs, us, args, client: `${address} ${clientName}`.trim() };
      });
      return fitting(entries, ({ args, client }) => args.reduce((sum, { length }) => sum + length, client.length));
    });
  }

  async report(count: number): Promise<SlowLogReport> {
    const { answers, silent } = await this.allNodes.ask<Told[]>(QUESTION, count);
    const entries = [...answers].flatMap(([node, told]) => told.map((entry) => ({ node, ...entry })));
    return { entries: entries.sort((a, b) => b.atMs - a.atMs).slice(0, count), silent };
  }
}
