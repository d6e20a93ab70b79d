/** Allowed differences from Redis 7.0 in the replies to `ACL`, and in replies about passwords. */

import { commandRows } from '../../server/commands/table.js';
import { CommandTable } from '../../server/protocol/catalog/command-table.js';
import { REDIS_NAMES } from '../../server/protocol/catalog/redis-commands.js';
import type { AllowedDifference } from './allowed-differences.js';
import { treeOf } from './reply-tree.js';

const LOGGED_FIELDS = /(?<= )(?:name|db|cmd|user|resp)=\S*/g;

/**
 * The words of each text in order, without commands of our own. Redis lists rules in the order of a hash table with a
 * random seed.
 */
function inOrder(answer: string): string {
  return answer
    .split('\r\n')
    .map((line) => (/^\$\d+$/.test(line) ? '$' : wordsInOrder(line)))
    .join('\r\n');
}

function wordsInOrder(line: string): string {
  const words = line.split(/([ ()])/).filter((word) => !OWN_NAMES.has(word.slice(1)));
  return words
    .filter((word) => word.trim() !== '')
    .sort()
    .join(' ');
}

/** Leaves out commands that only one of the two servers has. */
function sharedNames(answer: string): string {
  const tree = treeOf(answer);
  return typeof tree === 'string' ? tree : JSON.stringify(tree.filter((name) => SHARED_NAMES.has(String(name))).sort());
}

const OUR_NAMES = [...new CommandTable(commandRows).withSubcommands()].map(({ fullName }) => fullName);
const SHARED_NAMES: ReadonlySet<string> = new Set(OUR_NAMES.filter((name) => REDIS_NAMES.includes(name)));
const OWN_NAMES: ReadonlySet<string> = new Set(['@array', ...OUR_NAMES.filter((name) => !REDIS_NAMES.includes(name))]);

export const aclDifferences: readonly AllowedDifference[] = [
  {
    reason:
      'single commands among the rules of a user stand in the order of our table, and ours have some that Redis does not; there it is that of a hash table',
    when: /^ACL (?:LIST|GETUSER)/i,
    even: inOrder,
  },
  {
    reason: 'Redis has the category of arrays from 8.8 on',
    when: /^ACL CAT$/i,
    even: (answer) => answer.replace(/^\*22(.*)\$5\r\narray\r\n/s, '*21$1'),
  },
  {
    reason: 'a category tells the commands that the server has, in the order of its table',
    when: /^ACL CAT \w+$/,
    even: sharedNames,
  },
  {
    reason: 'passwords are drawn at random',
    when: /^ACL GENPASS/i,
    even: (answer) => answer.replace(/\r\n[0-9a-f]+\r\n/, '\r\npassword\r\n'),
  },
  {
    reason: 'entries of the log are of different age, and describe connections as CLIENT LIST does',
    when: /^ACL LOG/i,
    even: (answer) =>
      answer
        .replace(/(age-seconds\r\n)(?:\$\d+\r\n[\d.e-]+|,[\d.e-]+)\r\n/g, '$1')
        .replace(/\$\d+\r\nid=.*\r\n/g, (line) => (line.match(LOGGED_FIELDS) ?? []).join(' ')),
  },
  {
    reason: 'a password is shown to nobody, whatever they may do',
    when: /^CONFIG GET requirepass$/,
    even: (answer) => answer.replace(/\$\d+\r\n(?!requirepass).+\r\n$/, 'password'),
  },
];
