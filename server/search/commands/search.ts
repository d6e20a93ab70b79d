/** `FT.SEARCH`. It sees the earlier writes of its connection, and none of the later ones. */

import { hasFullOrder } from '../../commands/barriers/full-order.js';
import { type Call, type CommandRow, finish, type Handler } from '../../commands/command.js';
import { CommandError, fail } from '../../commands/command-error.js';
import { ACQUIRE, RELEASE } from '../../protocol/catalog/order-class.js';
import type { SizedResult } from '../coordination/coordinator.js';
import { CANCELLED } from '../feed/work-scheduler.js';
import { QUERY_BYTES_MAX, QUERY_BYTES_PER_SEARCH, SHORT_QUERY_BYTES_MAX } from '../limits.js';
import { parseRequest } from '../query/parse-request.js';
import type { SearchRequest } from '../query/request.js';
import { excerpt } from '../search-error.js';
import type { Work } from '../work.js';
import { Overlap, searchesOf } from './connection-searches.js';
import { described } from './described.js';
import { callerOf, commandErrorOf, indexName, readIndex, succeeded } from './index-access.js';
import { countUse } from './info.js';
import { respondWithResult } from './search-reply.js';

const search: Handler = (call) => {
  const { server, connection, slot } = call;
  const index = hasFullOrder(call) ? undefined : server.search.registry.get(indexName(call));
  const overlap = index && new Overlap(index.definition);
  const begin = (): void => void respondInTurn(call, overlap);
  if (overlap === undefined) return connection.requests.runAsFence(slot, 'listing', begin);
  const passesEarlier =
    connection.requests.order.hasReplied(ACQUIRE) ||
    connection.replies
      .unfinished()
      .every(({ sequence, command, args }) => sequence === undefined || (command && overlap.allows(command, args)));
  connection.requests.runAsFence(slot, 'search', begin, passesEarlier ? RELEASE : ACQUIRE);
};

async function respondInTurn(call: Call, overlap: Overlap | undefined): Promise<void> {
  const { running, writing, overlaps } = searchesOf(call.connection);
  const queryBytes = Math.min(call.args[2].length, QUERY_BYTES_MAX);
  const respond = async (): Promise<void> => {
    const found = await runSearch(call, overlap).catch(commandErrorOf);
    if (found instanceof CommandError) finish(call, found);
    else await respondWithResult(call, found.request, found.result, writing);
  };
  if (overlap !== undefined) overlaps.add(overlap);
  const weight = Math.max(1, Math.ceil(queryBytes / QUERY_BYTES_PER_SEARCH));
  await running.run(weight, () => call.server.search.parsedQueries.run(queryBytes, respond));
  if (overlap !== undefined) overlaps.delete(overlap);
}

function runSearch(call: Call, overlap: Overlap | undefined): Promise<{ request: SearchRequest; result: SizedResult }> {
  const { coordinator, scheduler } = call.server.search;
  // Libraries match this text, which Redis 8 has changed.
  return readIndex(call, `${excerpt(indexName(call))}: no such index`, async (index) => {
    overlap?.follow(index.definition);
    const parse = () => parseRequest(index.definition, call.args.slice(2));
    const request = call.args[2].length > SHORT_QUERY_BYTES_MAX ? await scheduler.run(inOneStep(parse)) : parse();
    if (request === CANCELLED) fail('TRYAGAIN the node is stopping');
    countUse(index, request.dialect);
    return { request, result: succeeded<SizedResult>(await coordinator.search(index, request, callerOf(call))) };
  });
}

function* inOneStep<T>(compute: () => T): Work<T> {
  yield;
  return compute();
}

export const searchCommand: CommandRow = described({
  name: 'ft.search',
  arity: -3,
  access: 'read',
  summary: 'Finds the documents of an index that match a query, in the whole cluster',
  complexity:
    'O(N + M) for N nodes and M candidates. Ranges, negations and vector queries without a filter visit all documents',
  syntax: `index:string query:string nocontent:pure-token=NOCONTENT? verbatim:pure-token=VERBATIM?
    withscores:pure-token=WITHSCORES? return:block?(count:integer=RETURN field:block?*(identifier:string name:string=AS?))
    sortby:block?(field:string=SORTBY order:oneof?(asc:pure-token=ASC desc:pure-token=DESC))
    limit:block=LIMIT?(offset:integer count:integer) milliseconds:integer=TIMEOUT?
    params:block?(count:integer=PARAMS parameter:block*(name:string value:string)) dialect:integer=DIALECT?`,
  run: search,
});
