/** `npm run bench -- search`: indexing, memory and queries by cluster size and data size, and the cost of a write. */
import { integer, someOf, text } from '../../harness/flags.js';
import { defineScript, EXIT_TARGET_MISSED, JSON_FLAG, progress, saveJson } from '../../harness/script.js';
import { workingTree } from '../apps/targets.js';
import { productsOf } from './catalogue.js';
import { measureSearch, type SearchRun } from './queries.js';
import { type Report, searchReport, writeReport } from './report.js';
import { measureWrites, type WriteRun } from './writes.js';

const FLAGS = {
  only: someOf('the parts to run', ['queries', 'writes']),
  nodes: integer('cluster sizes', 1, 99).list().or([1, 3, 9]),
  documents: integer('numbers of documents, ascending', 100).list().or([10_000, 100_000]),
  dimensions: integer('of each vector', 2, 4_096).or(128),
  queries: integer('measured queries of each kind').or(100),
  rounds: integer('rounds of writes after the warm-up', 1, 99).or(5),
  maxmemory: text('SIZE', "each node's maxmemory").or('1gb'),
  json: JSON_FLAG,
};

export interface SearchResults {
  readonly queries: SearchRun[];
  readonly writes: WriteRun[];
}

export const script = defineScript(FLAGS, async (flags) => {
  const target = workingTree(['--maxmemory', flags.maxmemory]);
  const reports: Report[] = [];
  const results: SearchResults = { queries: [], writes: [] };
  if (flags.only.includes('queries')) {
    const catalogues = flags.documents.map((size) => productsOf(size, flags.dimensions));
    for (const nodes of flags.nodes) {
      for (const products of catalogues) {
        progress(`${products.length} documents on ${nodes} node(s)`);
        const cluster = await target.start(nodes);
        results.queries.push(await measureSearch(cluster, products, flags.queries));
        await cluster.stop();
      }
    }
    reports.push(searchReport(results.queries));
  }
  if (flags.only.includes('writes')) {
    for (const nodes of flags.nodes) {
      progress(`writes on ${nodes} node(s)`);
      results.writes.push(...(await measureWrites(target, nodes, flags.rounds)));
    }
    reports.push(writeReport(results.writes));
  }
  console.log(reports.map((report) => report.text).join('\n\n'));
  const problems = reports.flatMap((report) => report.problems);
  for (const problem of problems) console.error(problem);
  if (problems.length > 0) process.exitCode = EXIT_TARGET_MISSED;
  saveJson(flags.json, results);
});
