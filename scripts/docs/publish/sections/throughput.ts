/** The sections that show request rates. */
import { capacityOf, type Series } from '../../../bench/scale/report.js';
import { median } from '../../../bench/throughput/median.js';
import { type Result, ratioOf, type SideBySide } from '../../../bench/throughput/report.js';
import { distinct, figure, nodesText, one, ratio, table } from '../markdown.js';
import { MANUAL, README, type Section } from '../section.js';

const SYSTEMS = {
  redis: 'Redis',
  valkey: 'Valkey',
  kvrocks: 'Kvrocks',
  'cartwheel-1': '1 node',
  'cartwheel-3': '3 nodes',
};

function runOf({ systems }: SideBySide, name: string): SideBySide['systems'][number] {
  return one(systems, (system) => system.name === name);
}

const throughput: Section<readonly SideBySide[]> = {
  name: 'throughput',
  minutes: 6,
  program: 'bench',
  args: '--systems --seconds 2',
  quickArgs: '--seconds 0.1 --rounds 1',
  pages: {
    [MANUAL]: (tests) =>
      table(
        ['workload', ...Object.values(SYSTEMS)],
        tests
          .toSorted((a, b) => a.pipeline - b.pipeline)
          .map((each) => [
            `\`${each.test}\`${each.pipeline > 1 ? ', pipelined' : ''}`,
            ...Object.keys(SYSTEMS)
              .map((name) => runOf(each, name))
              .map((run) => `${figure(run.operationsPerSecond / 1000)} (${figure(run.cpuUs, 2)})`),
          ]),
      ),
    [README]: (tests) => {
      const percentOf = (each: SideBySide): number =>
        (100 * runOf(each, 'cartwheel-3').operationsPerSecond) / runOf(each, 'redis').operationsPerSecond;
      const [set, get] = ['SET', 'GET'].map((name) =>
        one(tests, ({ test, pipeline }) => test === name && pipeline === 1),
      );
      const others = tests.filter((each) => each !== set && each !== get).map(percentOf);
      const [ofSet, ofGet, least, most] = [
        percentOf(set),
        percentOf(get),
        Math.min(...others),
        Math.max(...others),
      ].map((percent) => figure(percent, 2));
      return `**Throughput.** Three nodes reach ${ofSet}% of the \`SET\` rate of one Redis without replicas, and ${ofGet}% for \`GET\`. They reach ${least} to ${most}% for other updates, scripts, transactions and pipelines.`;
    },
  },
};

function capacityIn(all: readonly Series[], workload: string, size: number): number {
  return capacityOf(size, median(one(all, (series) => series.workload === workload && series.size === size).cpuUs));
}

const clusterSize: Section<readonly Series[]> = {
  name: 'cluster-size',
  minutes: 5,
  program: 'bench',
  args: 'scale --loads GET,SET,INCR --warm-up 4',
  quickArgs: '--sizes 1,3 --warm-up 0 --rounds 1 --seconds 0.5 --connections 4',
  pages: {
    [MANUAL]: (all) => {
      const sizes = distinct(all.map(({ size }) => size));
      const rows = distinct(all.map(({ workload }) => workload)).map((workload) => [
        workload.replace(/^\w+/, '`$&`'),
        ...sizes.map((size) => capacityIn(all, workload, size) / 1000),
      ]);
      return table(['workload', ...sizes.map(nodesText)], rows);
    },
    [README]: (all) => {
      const most = Math.max(...all.map(({ size }) => size));
      const [awareGet, awareSet, plainGet, plainSet] = ['GET, aware', 'SET, aware', 'GET, plain', 'SET, plain'].map(
        (workload) => ratio(capacityIn(all, workload, most), capacityIn(all, workload, 1)),
      );
      return `**Growth.** With a client that knows the cluster, ${most} nodes have ${awareGet} times the \`GET\` capacity of one node, and ${awareSet} times for \`SET\`, which then writes three copies. With a plain client, the factors are ${plainGet} and ${plainSet}. Capacity is derived from CPU time, for a core per node.`;
    },
  },
};

const queues: Section<{ readonly results: readonly Result[] }> = {
  name: 'queues',
  minutes: 3,
  program: 'bench',
  args: '--only log3 --loads bull --seconds 2 --tests add,add-50,process,process-3',
  quickArgs: '--quick --seconds 0.1',
  pages: {
    [MANUAL]: ({ results }) =>
      table(
        ['test', 'jobs per second', '÷ Redis'],
        results.map((each) => [`\`${each.test}\``, each.cluster.operationsPerSecond, figure(ratioOf(each), 2)]),
      ),
  },
};

const strictKeys: Section<readonly SideBySide[]> = {
  name: 'strict-keys',
  minutes: 2,
  program: 'bench',
  args: '--strict',
  quickArgs: '--seconds 0.2 --rounds 1',
  pages: {
    [MANUAL]: (tests) =>
      table(
        ['system', ...tests.map(({ test }) => `\`${test}\``)],
        tests[0].systems.map(({ name }) => [
          name,
          ...tests
            .map((each) => runOf(each, name))
            .map((run) => `${figure(run.operationsPerSecond)} (${figure(run.p99Ms, 2)})`),
        ]),
      ),
  },
};

export const THROUGHPUT_SECTIONS: readonly Section[] = [throughput, clusterSize, queues, strictKeys];
