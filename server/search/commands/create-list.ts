/** `FT.CREATE` and `FT._LIST`. */

import { withBarrier } from '../../commands/barriers/pipeline-barrier.js';
import type { Call, CommandRow, Handler } from '../../commands/command.js';
import { fail } from '../../commands/command-error.js';
import { OK, type Reply, setOf } from '../../commands/reply.js';
import { parseDefinition } from '../definition/parse-definition.js';
import { INDEX_EXISTS } from '../registry/index-registry.js';
import { described } from './described.js';
import { checkAccess, findIndex, indexName, respondAfter, succeeded } from './index-access.js';
import { status } from './status-reply.js';

const createAlone = withBarrier((call) => respondAfter(call, createIndex(call)));

/**
 * LangGraph creates its indexes before every checkpoint, so an existing one makes no barrier. Of the earlier commands
 * that may still be running, only a script can drop it.
 */
const create: Handler = (call) => {
  const { server, connection, job } = call;
  if (job.selected !== 0) fail('Cannot create index on db != 0');
  if (server.search.registry.get(indexName(call)) === undefined || connection.requests.hasScripts) createAlone(call);
  else respondAfter(call, createIndex(call));
};

async function createIndex(call: Call): Promise<Reply> {
  const { registry } = call.server.search;
  if (registry.get(indexName(call)) !== undefined && (await findIndex(call)) !== undefined) fail(INDEX_EXISTS);
  const definition = parseDefinition(call.args.slice(1));
  checkAccess(call, definition, 'read');
  succeeded<undefined>(await registry.create(definition));
  return OK;
}

const list: Handler = (call) => {
  call.connection.requests.runAsFence(call.slot, 'listing', () => respondAfter(call, listIndexes(call)));
};

async function listIndexes({ server, job }: Call): Promise<Reply> {
  if (job.selected !== 0) return setOf([]);
  const { registry } = server.search;
  succeeded<undefined>(await registry.sync());
  return setOf(registry.list().map(({ definition }) => status(definition.name)));
}

const TEXT = 'text:block(text:pure-token=TEXT weight:double=WEIGHT? nostem:pure-token=NOSTEM?)';
const TAG = 'tag:block(tag:pure-token=TAG separator:string=SEPARATOR? casesensitive:pure-token=CASESENSITIVE?)';
const VECTOR = `vector:block(vector:pure-token=VECTOR algorithm:oneof(flat:pure-token=FLAT hnsw:pure-token=HNSW)
  count:integer attribute:string*)`;

export const createAndList: readonly CommandRow[] = [
  described({
    name: 'ft.create',
    arity: -2,
    access: 'create',
    summary: 'Creates an index of hashes or JSON documents on all nodes',
    complexity: 'O(N) where N is the number of nodes. Existing keys are indexed in the background',
    syntax: `index:string type:string=ON? prefixes:block?(count:integer=PREFIX prefix:string*)
      stopwords:block?(count:integer=STOPWORDS word:string?*) schema:pure-token=SCHEMA
      field:block*(identifier:string name:string=AS?
        type:oneof(${TEXT} ${TAG} numeric:pure-token=NUMERIC geo:pure-token=GEO ${VECTOR})
        sortable:block?(sortable:pure-token=SORTABLE unf:pure-token=UNF?) noindex:pure-token=NOINDEX?)`,
    run: create,
  }),
  described({
    name: 'ft._list',
    arity: 1,
    access: 'read',
    summary: 'Lists the names of all indexes',
    complexity: 'O(N + I) for N nodes and I indexes',
    run: list,
  }),
];
