/** Handlers for the console API. Each runs a fixed set of commands as the logged-in user. */
import type { Api } from './api-types.js';
import { elementPage } from './elements.js';
import { groupsOf } from './groups.js';
import { HttpError } from './http-error.js';
import type { InProcessClient } from './in-process-client.js';
import { keyPage } from './key-page.js';
import { keyView } from './key-view.js';
import { DOCUMENT_BYTES_MAX, STREAMS_MAX } from './limits.js';
import { excerptOf } from './replies.js';
import type { RequestBody } from './request-body.js';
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
  keys: inDatabase((client, args) => keyPage(client, args.bytes('prefix'), args.text('type'), args.text('cursor'))),
  key: inDatabase((client, args) => keyView(client, args.bytes('key'))),
  elements: inDatabase((client, args) =>
    elementPage(client, args.bytes('key'), args.text('type'), args.text('cursor')),
  ),
  document: inDatabase(async (client, args) =>
    excerptOf(await client.call('JSON.GET', args.bytes('key')), DOCUMENT_BYTES_MAX),
  ),
  merge: inDatabase(async (client, args) => {
    await client.call('SET', args.bytes('key'), args.bytes('value'), 'CONTEXT', args.text('token'), 'KEEPTTL');
    return {};
  }),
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

function isIn<Table extends object>(table: Table, name: PropertyKey): name is keyof Table {
  return Object.hasOwn(table, name);
}
