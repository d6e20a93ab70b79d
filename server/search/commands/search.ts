/** `FT.SEARCH`. It is a fence on its connection, as `SCAN` is: it sees the earlier writes and none of the later ones. */

import { Semaphore } from '../../../cluster/background/semaphore.js';
import { type Call, type CommandRow, finish, type Handler } from '../../commands/command.js';
import { CommandError, fail } from '../../commands/command-error.js';
import type { SizedResult } from '../coordination/coordinator.js';
import { CANCELLED } from '../feed/work-scheduler.js';
import { CONNECTION_SEARCHES_MAX, QUERY_BYTES_MAX, SHORT_QUERY_BYTES_MAX } from '../limits.js';
import { parseRequest } from '../query/parse-request.js';
import type { SearchRequest } from '../query/request.js';
import { excerpt } from '../search-error.js';
import type { Work } from '../work.js';
import { described } from './described.js';
import { callerOf, commandErrorOf, indexName, readIndex, succeeded } from './index-access.js';
import { countUse } from './info.js';
import { respondWithResult } from './search-reply.js';

/** What the searches of one connection share. */
interface Turns {
  readonly running: Semaphore;
  readonly writing: Semaphore;
}

const TURNS = new WeakMap<Call['connection'], Turns>();

const search: Handler = (call) => {
  const { server, connection, slot, args } = call;
  const turns = TURNS.get(connection) ?? { running: new Semaphore(CONNECTION_SEARCHES_MAX), writing: new Semaphore(1) };
  TURNS.set(connection, turns);
  const queryBytes = Math.min(args[2].length, QUERY_BYTES_MAX);
  const run = (): Promise<void> => server.search.parsedQueries.run(queryBytes, () => respondToSearch(call, turns));
  connection.requests.runAsFence(slot, 'listing', () => void turns.running.run(1, run));
};

async function respondToSearch(call: Call, { writing }: Turns): Promise<void> {
  const found = await runSearch(call).catch(commandErrorOf);
  if (found instanceof CommandError) finish(call, found);
  else await respondWithResult(call, found.request, found.result, writing);
}

function runSearch(call: Call): Promise<{ request: SearchRequest; result: SizedResult }> {
  const { coordinator, scheduler } = call.server.search;
  // Libraries match this text, which Redis 8 has changed.
  return readIndex(call, `${excerpt(indexName(call))}: no such index`, async (index) => {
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
