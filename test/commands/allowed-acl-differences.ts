/** Allowed differences from Redis 8.8 in the replies to `ACL`, and in replies about passwords. */

import { commandRows } from '../../server/commands/table.js';
import { CommandTable } from '../../server/protocol/catalog/command-table.js';
import { REDIS_NAMES } from '../../server/protocol/catalog/redis-commands.js';
import type { AllowedDifference } from './allowed-differences.js';
import { treeOf, valuesOf } from './reply-tree.js';

const LOGGED_FIELDS = /(?<= )(?:name|db|cmd|user|resp)=\S*/g;

/** Leaves out commands that only one of the two servers has. */
function sharedNames(reply: string): string {
  const tree = treeOf(reply);
  return typeof tree === 'string' ? tree : JSON.stringify(tree.filter((name) => SHARED_NAMES.has(String(name))).sort());
}

const OUR_NAMES = [...new CommandTable(commandRows).withSubcommands()].map(({ fullName }) => fullName);
const SHARED_NAMES: ReadonlySet<string> = new Set(OUR_NAMES.filter((name) => REDIS_NAMES.includes(name)));

export const aclDifferences: readonly AllowedDifference[] = [
  {
    reason: 'each server lists its own commands, in the order of its command table',
    when: /^ACL CAT \w+$/,
    normalize: sharedNames,
  },
  {
    reason: 'the recorded Redis has no modules, which would add their categories',
    when: /^ACL CAT$/,
    normalize: (reply) => reply.replace(/^\*\d+(.*)\$4\r\njson\r\n.*$/s, '*22$1'),
  },
  {
    reason: 'DELEX is also in @keyspace, so that existing rules keep their meaning',
    when: /^(?:ACL CAT keyspace|COMMAND INFO delex)$/,
    normalize: (reply) =>
      reply.includes('+@')
        ? reply.replace(/([*~])4\r\n\+@keyspace/, (_, type) => `${type}3`)
        : sharedNames(reply).replace('"delex",', ''),
  },
  {
    reason: 'Redis lets a transaction use keys whose permission it has just revoked',
    when: /^MULTI\r\nACL SETUSER u resetkeys/,
    normalize: (reply) => reply.replace(/(?:\$-1|_|-NOPERM ACLs rules changed .*)(?=\r\n\+PONG)/, ''),
  },
  {
    reason: 'only we log the denial in such a transaction',
    when: /^ACL LOG$/,
    after: /^MULTI\r\nACL SETUSER u resetkeys/m,
    normalize: (reply) => JSON.stringify(valuesOf(treeOf(reply)[0], ['count', 'reason', 'context', 'object'])),
  },
  {
    reason: 'generated passwords are random',
    when: /^ACL GENPASS/i,
    normalize: (reply) => reply.replace(/\r\n[0-9a-f]+\r\n/, '\r\npassword\r\n'),
  },
  {
    reason: 'log entries differ in ID and times, and their client info differs as in CLIENT LIST',
    when: /^ACL LOG/i,
    normalize: (reply) =>
      reply
        .replace(/((?:entry-id|timestamp-[a-z-]+)\r\n):\d+/g, '$1')
        .replace(/(age-seconds\r\n)(?:\$\d+\r\n[\d.e-]+|,[\d.e-]+)\r\n/g, '$1')
        .replace(/\$\d+\r\nid=.*\r\n/g, (line) => (line.match(LOGGED_FIELDS) ?? []).join(' ')),
  },
  {
    reason: 'we never reveal the password, regardless of permissions',
    when: /^CONFIG GET requirepass$/,
    normalize: (reply) => reply.replace(/\$\d+\r\n(?!requirepass).+\r\n$/, 'password'),
  },
];
