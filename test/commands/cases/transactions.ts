import type { Case, CaseFamily, Step } from '../case.js';

const END = /^(?:EXEC|DISCARD|RESET)\b/;

/**
 * Merges each transaction into one raw step. The harness sends an unknown command after each step as an end marker,
 * which inside MULTI would abort EXEC.
 */
function inOneGo(lines: readonly Step[]): Case {
  const steps: Step[] = [];
  let open: string[] | undefined;
  for (const line of lines) {
    if (typeof line !== 'string') steps.push(line);
    else if (open === undefined && !line.startsWith('MULTI')) steps.push(line);
    else {
      open ??= [];
      open.push(line);
      if (!END.test(line)) continue;
      steps.push({ raw: `${open.join('\r\n')}\r\n` });
      open = undefined;
    }
  }
  return open === undefined ? steps : [...steps, { raw: `${open.join('\r\n')}\r\n` }];
}

const transactions: readonly Case[] = [
  ['MULTI x', 'EXEC x', 'DISCARD x', 'WATCH', 'UNWATCH x', 'EXEC', 'DISCARD', 'UNWATCH'],
  ['MULTI', 'SET k v', 'GET k', 'INCR k2', 'EXEC', 'GET k', 'EXEC'],
  ['MULTI', 'EXEC', 'MULTI', 'MULTI', 'WATCH k', 'SET k 1', 'EXEC', 'GET k'],
  ['MULTI', 'MONITOR', 'SET k 1', 'EXEC', 'GET k'],
  ['MULTI', 'SET k v', 'DISCARD', 'GET k', 'MULTI', 'SET k v', 'RESET', 'EXEC', 'GET k'],
  ['MULTI', 'SET k', 'SET k v', 'EXEC', 'GET k'],
  ['MULTI', 'NOSUCH k', 'EXEC', 'MULTI', 'CLIENT NOSUCH', 'EXEC', 'PING'],
  ['SET k v', 'MULTI', 'INCR k', 'SET k w', 'INCRBY k x', 'EXEC', 'GET k'],
  ['MULTI', 'SET k v EX 100', 'PTTL k2', 'MGET k k2', 'DEL k k2', 'EXEC', 'EXISTS k'],
  ['WATCH k k2', 'SET k v', 'MULTI', 'SET k2 w', 'EXEC', 'GET k2', 'MULTI', 'SET k2 w', 'EXEC', 'GET k2'],
  ['WATCH k', 'UNWATCH', 'SET k v', 'MULTI', 'PING', 'EXEC'],
  ['WATCH k', 'MULTI', 'SET k v', 'EXEC', 'WATCH k', 'DEL k', 'MULTI', 'PING', 'EXEC', 'PING'],
  ['MULTI', 'SELECT 1', 'SET k v', 'SELECT 0', 'GET k', 'EXEC', 'SELECT 1', 'DEL k', 'SELECT 0'],
  ['MULTI', 'SET k v', 'FLUSHDB', 'SET k2 w', 'EXEC', 'EXISTS k k2', 'PING'],
  [{ raw: 'MULTI\r\nSET k 1\r\nINCR k\r\nEXEC\r\nGET k\r\nMULTI\r\nGET k\r\nDISCARD\r\nPING\r\n' }],
  ['COMMAND INFO multi exec discard watch unwatch'],
  ['WATCH k', 'SET k v', 'EXEC', 'MULTI', 'PING', 'EXEC'],
];

/** Client info during and after a transaction. */
const described: readonly Case[] = [
  ['MULTI', 'CLIENT INFO', 'SET k v', 'CLIENT INFO', 'EXEC', 'CLIENT INFO'],
  ['MULTI', 'SELECT 1', 'CLIENT LIST', 'FLUSHALL', 'CLIENT INFO', 'SELECT 0', 'EXEC', 'CLIENT INFO'],
  ['MULTI', 'EXEC', 'CLIENT INFO'],
];

const monitored: readonly Case[] = [
  ['MONITOR', 'MULTI', 'PING', 'ECHO a', 'SELECT 0', 'EXEC', 'PING'],
  ['MONITOR', 'MULTI', 'EXEC', 'PING'],
  ['MONITOR', 'MULTI', 'NOSUCH', 'EXEC', 'EXEC', 'PING'],
  ['MONITOR', 'MULTI', 'PING', 'DISCARD', 'EXEC', 'PING'],
  ['WATCH k', 'SET k v', 'MONITOR', 'MULTI', 'PING', 'EXEC', 'PING'],
];

/** The user loses a permission in the middle of a transaction. */
const restricted: readonly Case[] = ['-get', 'resetkeys'].map((rule) => [
  'ACL LOG RESET',
  'ACL SETUSER u on nopass +@all ~*',
  'AUTH u x',
  'MULTI',
  `ACL SETUSER u ${rule}`,
  'GET k',
  'PING',
  'EXEC',
  'GET k',
  'AUTH default x',
  'ACL LOG',
  'ACL DELUSER u',
  'ACL LOG RESET',
]);

/** Runs a transaction and reads its key, to show whether it was executed. */
const RUN = ['MULTI', 'SET k3 ran', 'EXEC', 'SELECT 0', 'GET k3'];
const SWAPS = ['SWAPDB 0 1', 'SWAPDB 1 2', 'SWAPDB 0 0'];
const FLUSHES = ['FLUSHDB', 'FLUSHALL'];
const BEFORE: readonly Case[] = [
  ['FLUSHALL'],
  ['FLUSHALL', 'SET k v'],
  ['FLUSHALL', 'SELECT 1', 'SET k v', 'SELECT 0'],
  ['FLUSHALL', 'SET k v', 'SELECT 1', 'SET k v', 'SELECT 0'],
  ['FLUSHALL', 'SET k v', 'DEL k'],
  ['FLUSHALL', 'SET k v', 'SET k v PXAT 1'],
];

/** Checks whether flushing or swapping a database triggers `WATCH`. */
const watchedDatabases: readonly Case[] = BEFORE.flatMap((before) =>
  [...SWAPS, ...FLUSHES].map((change) => [...before, 'WATCH k k2', change, ...RUN, 'FLUSHALL']),
);

const watchedTime: readonly Case[] = [
  // The TTL is long enough for WATCH to arrive before the expiry on a busy machine.
  ['SET k v PX 1000', 'WATCH k', { until: 'EXISTS k', reply: ':0\r\n' }, ...RUN],
  ['SET k v PX 50', { until: 'EXISTS k', reply: ':0\r\n' }, 'WATCH k', ...RUN],
  ['SET k v', 'WATCH k', 'EXPIRE k 100', ...RUN],
  ['SET k v EX 100', 'WATCH k', 'PERSIST k', ...RUN],
  ['WATCH k', 'SET k v', 'DEL k', ...RUN],
];

export const transactionFamilies: readonly CaseFamily[] = [
  { name: 'transactions', cases: transactions.map(inOneGo) },
  { name: 'CLIENT INFO and transactions', cases: described.map(inOneGo) },
  { name: 'MONITOR and transactions', cases: monitored.map(inOneGo) },
  { name: 'users and transactions', cases: restricted.map(inOneGo) },
  { name: 'WATCH and whole databases', cases: watchedDatabases.map(inOneGo) },
  { name: 'WATCH and times to live', cases: watchedTime.map(inOneGo) },
];
