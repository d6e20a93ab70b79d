/** The questions of the page. Each runs commands as the user who has logged in, and no others than these. */
import type { Api } from './api-fields.js';
import { elementPage } from './elements.js';
import { groupsOf } from './groups.js';
import type { InsideClient } from './inside-client.js';
import { keyPage } from './key-page.js';
import { keyView } from './key-view.js';
import { STREAMS_MAX } from './limits.js';
import type { Question } from './question.js';
import { Refusal } from './refusal.js';
import type { Visit } from './visits.js';

type ReportName = 'status' | 'history' | 'slowLog' | 'hotKeys' | 'bigKeys' | 'queues';
type KeysName = Exclude<keyof Api, ReportName | 'login' | 'logout'>;

/** What follows `DYNAMO`. These answer JSON by themselves. */
const REPORTS: Readonly<Record<ReportName, (question: Question) => string[]>> = {
  status: () => ['STATUS'],
  history: (question) => [
    ...['HISTORY', 'SINCE', String(question.count('sinceMs'))],
    ...(question.text('command') === '' ? [] : ['COMMAND', question.text('command')]),
    ...(question.text('node') === '' ? [] : ['NODE', question.text('node')]),
  ],
  slowLog: () => ['SLOWLOG', '50'],
  hotKeys: () => ['HOTKEYS', '20'],
  bigKeys: () => ['BIGKEYS', '20'],
  queues: () => ['QUEUES', '50'],
};

const OF_KEYS: { readonly [Name in KeysName]: (question: Question, visit: Visit) => Promise<Api[Name][1]> } = {
  keys: inDatabase((client, asked) => keyPage(client, asked.bytes('prefix'), asked.text('type'), asked.text('cursor'))),
  key: inDatabase((client, asked) => keyView(client, asked.bytes('key'))),
  elements: inDatabase((client, asked) =>
    elementPage(client, asked.bytes('key'), asked.text('type'), asked.text('cursor')),
  ),
  merge: inDatabase(async (client, asked) => {
    await client.ask('SET', asked.bytes('key'), asked.bytes('value'), 'CONTEXT', asked.text('token'), 'KEEPTTL');
    return {};
  }),
  groups: async (question, visit) => {
    const ofStream = inDatabase((client, asked) => groupsOf(client, asked.count('db'), asked.bytes('key')));
    const streams = question.list('streams', STREAMS_MAX);
    return (await Promise.all(streams.map(async (stream) => ofStream(stream, visit)))).flat();
  },
};

/** The answer as JSON. Rejects with a `Refusal`. */
export async function answerOf(name: string, question: Question, visit: Visit): Promise<string> {
  if (isIn(REPORTS, name)) return String(await visit.reports.ask('DYNAMO', ...REPORTS[name](question)));
  if (isIn(OF_KEYS, name)) return JSON.stringify(await OF_KEYS[name](question, visit));
  throw new Refusal(404, 'There is no such question.');
}

function inDatabase<Answer>(work: (client: InsideClient, question: Question) => Promise<Answer>) {
  return (question: Question, visit: Visit): Promise<Answer> =>
    visit.inDatabase(question.count('db'), (client) => work(client, question));
}

function isIn<Table extends object>(table: Table, name: PropertyKey): name is keyof Table {
  return Object.hasOwn(table, name);
}
