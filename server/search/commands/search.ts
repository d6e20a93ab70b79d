/** `FT.SEARCH`. It is a fence on its connection, as `SCAN` is: it sees the earlier writes and none of the later ones. */

import { type Call, type CommandRow, finish, type Handler } from '../../commands/command.js';
import { CommandError } from '../../commands/command-error.js';
import type { SearchResult } from '../coordination/page.js';
import { parseRequest } from '../query/parse-request.js';
import type { SearchRequest } from '../query/request.js';
import { excerpt } from '../search-error.js';
import { described } from './described.js';
import { callerOf, commandErrorOf, indexName, readIndex, succeeded } from './index-access.js';
import { countUse } from './info.js';
import { respondWithResult } from './search-reply.js';

const search: Handler = (call) => {
  call.connection.requests.runAsFence(call.slot, 'listing', () => void respondToSearch(call));
};

async function respondToSearch(call: Call): Promise<void> {
  const found = await runSearch(call).catch(commandErrorOf);
  if (found instanceof CommandError) finish(call, found);
  else await respondWithResult(call, found.request, found.result);
}

function runSearch(call: Call): Promise<{ request: SearchRequest; result: SearchResult }> {
  const { coordinator } = call.server.search;
  // Libraries match this text, which Redis 8 has changed.
  return readIndex(call, `${excerpt(indexName(call))}: no such index`, async (index) => {
    const request = parseRequest(index.definition, call.args.slice(2));
    countUse(index, request.dialect);
    return { request, result: succeeded<SearchResult>(await coordinator.search(index, request, callerOf(call))) };
  });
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
