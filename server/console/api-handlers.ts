/** Handlers for the console API. Each runs a fixed set of commands as the logged-in user. */

import { patternBytes, patternOfPrefix } from '../types/view/escaping.js';
import { HttpError } from '../types/view/http-error.js';
import { textOf } from '../types/view/replies.js';
import type { Api } from './api-types.js';
import {
  addElement,
  createKey,
  deleteKey,
  editElement,
  removeElement,
  renameKey,
  type SeenElement,
  type SeenKey,
  setTtl,
} from './changes.js';
import { documentText, elementDetails, elementPage } from './elements.js';
import { groupsOf } from './groups.js';
import type { ConsoleKey, InProcessClient } from './in-process-client.js';
import { keyPage } from './key-page.js';
import { KEY_TYPES } from './key-types.js';
import { keyView } from './key-view.js';
import { DELETE_BATCH_MAX, RESULT_FIELDS_MAX, STREAMS_MAX, VALUES_MAX } from './limits.js';
import { deleteUnchanged, matchingKeys } from './pattern-delete.js';
import type { RequestBody } from './request-body.js';
import { indexDetails, indexNames, searchResults } from './search.js';
import type { ConsoleSession } from './sessions.js';

type ReportName = 'status' | 'history' | 'slowLog' | 'hotKeys' | 'bigKeys' | 'queues';
type KeysName = Exclude<keyof Api, ReportName | 'login' | 'logout'>;

/** Arguments of the `DYNAMO` subcommand for each report. These subcommands already reply with JSON. */
const REPORTS: Readonly<Record<ReportName, (params: RequestBody) => string[]>> = {
  status: () => ['STATUS'],
  history: (params) => [
    ...['HISTORY', 'SINCE', String(params.count('sinceMs'))],
    ...(params.text('command') === '' ? [] : ['COMMAND', params.text('command')]),
    ...(params.text('node') === '' ? [] : ['NODE', params.text('node')]),
  ],
  slowLog: () => ['SLOWLOG', '50'],
  hotKeys: () => ['HOTKEYS', '20'],
  bigKeys: () => ['BIGKEYS', '20'],
  queues: () => ['QUEUES', '50'],
};

const KEY_HANDLERS: {
  readonly [Name in KeysName]: (params: RequestBody, session: ConsoleSession) => Promise<Api[Name][1]>;
} = {
  types: async () => [...KEY_TYPES.values()].map(({ form }) => form),
  keys: inDatabase((client, args) => keyPage(client, patternIn(args), args.text('type'), args.text('cursor'))),
  key: inDatabase((client, args) => keyView(client, args.bytes('key'))),
  elements: onKey((at, args) => elementPage(at, args.text('type'), args.text('cursor'))),
  element: onKey((at, args) => elementDetails(at, args.text('type'), args.bytes('id'))),
  document: onKey((at, args) => documentText(at, args.text('type'))),
  create: changing((at, args) => createKey(at, args.text('type'), valuesIn(args), args.count('ttlSeconds'))),
  add: changing((at, args) => addElement(at, args.text('type'), seenElement(args), valuesIn(args))),
  edit: changing((at, args) => editElement(at, args.text('type'), seenElement(args), valuesIn(args))),
  remove: changing((at, args) => removeElement(at, args.text('type'), seenElement(args))),
  expire: changing((at, args) => setTtl(at, seenKey(args), args.count('ttlSeconds'))),
  rename: changing((at, args) => renameKey(at, seenKey(args), args.bytes('name'))),
  delete: changing((at, args) => deleteKey(at, seenKey(args))),
  matches: inDatabase((client, args) =>
    matchingKeys(client, args.bytes('pattern'), args.text('type'), args.text('cursor')),
  ),
  deleteMatches: inDatabase((client, args) =>
    deleteUnchanged(
      client,
      args.list('keys', DELETE_BATCH_MAX).map((each) => ({ key: each.bytes('key'), version: each.text('version') })),
    ),
  ),
  indexes: onIndexes(indexNames),
  index: onIndexes((client, args) => indexDetails(client, args.bytes('index'))),
  search: onIndexes((client, args) =>
    searchResults(client, {
      index: args.bytes('index'),
      query: args.bytes('query'),
      fields: args.bytesList('fields', RESULT_FIELDS_MAX),
      sortBy: args.bytes('sortBy'),
      isDescending: args.text('order') === 'desc',
      offset: args.count('offset'),
    }),
  ),
  groups: async (params, session) => {
    const ofStream = inDatabase((client, args) => groupsOf(client, args.count('db'), args.bytes('key')));
    const streams = params.list('streams', STREAMS_MAX);
    return (await Promise.all(streams.map(async (stream) => ofStream(stream, session)))).flat();
  },
};

/** Runs an API call and returns its JSON response. Rejects with an `HttpError`. */
export async function handleApiCall(name: string, params: RequestBody, session: ConsoleSession): Promise<string> {
  if (isIn(REPORTS, name)) return String(await session.reports.call('DYNAMO', ...REPORTS[name](params)));
  if (isIn(KEY_HANDLERS, name)) return JSON.stringify(await KEY_HANDLERS[name](params, session));
  throw new HttpError(404, 'Unknown API endpoint.');
}

function inDatabase<Result>(work: (client: InProcessClient, params: RequestBody) => Promise<Result>) {
  return (params: RequestBody, session: ConsoleSession): Promise<Result> =>
    session.inDatabase(params.count('db'), (client) => work(client, params));
}

/** Only database 0 has indexes. */
function onIndexes<Result>(work: (client: InProcessClient, params: RequestBody) => Promise<Result>) {
  return (params: RequestBody, session: ConsoleSession): Promise<Result> =>
    session.inDatabase(0, (client) => work(client, params));
}

function onKey<Result>(work: (at: ConsoleKey, params: RequestBody) => Promise<Result>) {
  return inDatabase((client, params) => work({ client, key: params.bytes('key') }, params));
}

function changing(work: (at: ConsoleKey, params: RequestBody) => Promise<void>) {
  return onKey((at, params) => work(at, params).then(() => ({})));
}

function patternIn(params: RequestBody): Buffer {
  if (params.has('pattern')) return params.bytes('pattern');
  return Buffer.from(patternBytes(patternOfPrefix(textOf(params.bytes('prefix')))), 'latin1');
}

function valuesIn(params: RequestBody): Buffer[] {
  return params.bytesList('values', VALUES_MAX);
}

function seenKey(params: RequestBody): SeenKey {
  return { type: params.text('type'), version: params.textOrNull('version') };
}

function seenElement(params: RequestBody): SeenElement {
  return { id: params.bytes('id'), version: params.textOrNull('version'), digest: params.textOrNull('digest') };
}

function isIn<Table extends object>(table: Table, name: PropertyKey): name is keyof Table {
  return Object.hasOwn(table, name);
}
