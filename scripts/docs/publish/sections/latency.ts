import type { LoadResults } from '../../../bench/load/main.js';
import { type Outcome, percentilePlot } from '../../../bench/load/outcomes.js';
import { SCENARIOS } from '../../../bench/load/scenarios.js';
import { decode, percentileMs } from '../../../harness/load/latencies.js';
import { ScriptError } from '../../../harness/script.js';
import { count, figure, one, table } from '../markdown.js';
import { MANUAL, README, type Section } from '../section.js';

/** The chart has six colours. */
const CHARTED = ['healthy', 'slow', 'restart', 'killed', 'join', 'cold'];

function latencyMs({ name, tally }: Outcome, percentile: number): number {
  const latencies = decode(tally.latencies);
  if (latencies.totalCount === 0) throw new ScriptError(`No request was answered in '${name}'.`);
  return percentileMs(latencies, percentile);
}

function outcomesOf({ outcomes }: LoadResults, scenarios: typeof SCENARIOS): Outcome[] {
  return scenarios.map(({ description }) => one(outcomes, ({ name }) => name === description));
}

function headline(results: LoadResults): string {
  const ours = outcomesOf(results, SCENARIOS).sort((a, b) => latencyMs(a, 99.9) - latencyMs(b, 99.9));
  const [best, worst] = [ours[0], ours[ours.length - 1]].map(
    (each) => `${figure(latencyMs(each, 99.9), 2)} ms in the ${each === ours[0] ? 'best' : 'worst'} (${each.name})`,
  );
  return `**Latency.** Three nodes serve ${figure(results.rate)} requests a second in ${ours.length} scenarios, which include failures and restarts. The p99.9 is ${best}, and ${worst}.`;
}

export const LATENCY: Section<LoadResults> = {
  name: 'latency',
  minutes: 9,
  program: 'bench',
  args: 'load --compare --rate 500 --seconds 10',
  quickArgs: '--quick --rate 100 --seconds 1 --keys 500',
  pages: {
    [MANUAL]: ({ outcomes }) =>
      table(
        ['scenario', 'p50', 'p99', 'p99.9', 'errors/unanswered'],
        outcomes.map((each) => [
          each.name,
          ...[50, 99, 99.9].map((percentile) => figure(latencyMs(each, percentile), 2)),
          `${count(each.tally.refused)}/${count(each.tally.lost)}`,
        ]),
      ),
    [README]: headline,
  },
  charts: {
    load: (results) =>
      percentilePlot(
        results.title,
        outcomesOf(
          results,
          SCENARIOS.filter(({ name }) => CHARTED.includes(name)),
        ),
      ),
  },
};
