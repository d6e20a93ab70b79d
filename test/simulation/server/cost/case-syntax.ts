/**
 * The notation of the cases.
 *
 *   A; B        two commands
 *   A => B      A prepares, and B is measured
 *   & A => B    A is sent on another connection, where it may block
 *   (words)     repeated when the arguments are scaled; `$n` is the number of repeats
 *   $hash       a key of a type in `FILLS`; `$hash2` is another one, and each repeat has its own
 *   $index      an index whose documents are the elements; `$index:e#` is the key of one
 *   #           the number of an element, which differs between repeats and between the commands of a pipeline
 *   @           a number that no other measurement uses
 *   'text'      one word, taken literally
 */
import { createHash } from 'node:crypto';
import { dumpLibraries } from '../../../../server/datatypes/rdb/library-payload.js';
import { appendFooter } from '../../../../server/datatypes/rdb/payload.js';
import type { Words } from './raw-client.js';

/** The group may make the stream large. Its first load is then cheap only if few others have just become large. */
const STREAM = '(XADD $key #-1 f v;) XGROUP CREATE $key g 0; XLEN $key';
const DOCUMENT = `JSON.SET $key $ '{"n":1,"s":"a","b":true,"a":[1],"o":{"f":1},"rest":[]}'`;

interface Fill {
  /** Creates a key of `$n` elements. */
  readonly create: string;
  /** Replaces `create` when elements are scaled. It fills the shared rows at both sizes, and reads a range, which sorts new rows. */
  readonly createScaled?: string;
  /** Leaves the key fit for any case. */
  readonly write: string;
  /** Runs after each measurement, whose commands all share one key of this type. */
  readonly remove?: string;
}

export const FILLS: Readonly<Record<string, Fill>> = {
  new: { create: '', write: 'DEL $key' },
  string: { create: 'SET $key 1', write: 'SET $key 1' },
  text: { create: 'SETRANGE $key $n00 v; STRLEN $key', write: 'SETRANGE $key # v' },
  hll: { create: 'PFADD $key a b', write: 'PFADD $key n#' },
  hash: { create: 'HSET $key (e# 1)', write: 'HSET $key e# 2' },
  set: { create: 'SADD $key (e#)', write: 'SADD $key n#' },
  zset: { create: 'ZADD $key (# e#); ZRANGE $key 0 0', write: 'ZADD $key #.5 e#' },
  lex: { create: 'ZADD $key (0 e#); ZRANGE $key 0 0', write: 'ZADD $key 0 n#' },
  geo: { create: 'GEOADD $key (#e-2 0 e#); ZRANGE $key 0 0', write: 'GEOADD $key #e-2 1 e#' },
  list: {
    create: 'RPUSH $key (e#)',
    createScaled: 'RPUSH $key (e# $padding); BLMOVE $key $key RIGHT RIGHT 0',
    write: 'RPUSH $key n#',
  },
  stream: { create: STREAM, write: 'XADD $key * f v' },
  pending: { create: `${STREAM}; XREADGROUP GROUP g c STREAMS $key >`, write: 'XADD $key * f v' },
  array: { create: 'ARMSET $key (# v); ARLEN $key', write: 'ARSET $key # w' },
  cms: { create: 'CMS.INITBYDIM $key 100000 2; CMS.INCRBY $key (e# 1); CMS.INFO $key', write: 'CMS.INCRBY $key n# 1' },
  bloom: {
    create: 'BF.INSERT $key CAPACITY 5000 ITEMS (e#)',
    createScaled: 'BF.INSERT $key CAPACITY $n000 ITEMS (e#); BF.CARD $key',
    write: 'BF.ADD $key n#',
  },
  largebloom: { create: 'BF.INSERT $key CAPACITY 9000000 ITEMS a b c (e#); BF.CARD $key', write: 'BF.ADD $key n#' },
  json: { create: `${DOCUMENT}; JSON.ARRAPPEND $key $.rest (#); JSON.TYPE $key`, write: 'JSON.SET $key $.n 1' },
  index: {
    create: `FT.CREATE $key PREFIX 1 $key SCHEMA t TAG n NUMERIC w TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2;
      (HSET $key:e# t all,e# n # w "some words" v 1234;) HSET $key:e1 w "some rare words"; FT.INFO $key`,
    write: 'HSET $key:e# n #',
    remove: 'FT.DROPINDEX $key DD',
  },
};

const SCRIPT = "return redis.call('get', KEYS[1])";
const LIBRARY = `#!lua name=library
redis.register_function{function_name='read', flags={'no-writes'}, callback=function(KEYS) ${SCRIPT} end}`;

const CONSTANTS: Readonly<Record<string, string | Buffer>> = {
  $padding: 'p'.repeat(350),
  $script: SCRIPT,
  $sha: createHash('sha1').update(SCRIPT).digest('hex'),
  $library: LIBRARY,
  $libraries: dumpLibraries([Buffer.from(LIBRARY)]),
  $payload: appendFooter([Buffer.from('\x00\x01v')]),
};

const TOKEN = /'[^']*'|"[^"]*"|[();]|[^\s();]+/g;
const KEY = /^(\$([a-z]+)\d?)(:.*)?$/;

export interface Bindings {
  readonly repeats: number;
  /** The value of `#` in the first repeat. */
  readonly element: number;
  readonly unique?: number;
  /** `repeat` is undefined outside parentheses. */
  key(placeholder: string, type: string, repeat: number | undefined): string;
}

export function commandsOf(text: string, bindings: Bindings): Words[] {
  const tokens: readonly string[] = text.match(TOKEN) ?? [];
  const commands: (string | Buffer)[][] = [[]];
  const add = (token: string, repeat?: number): unknown =>
    token === ';' ? commands.push([]) : commands[commands.length - 1].push(wordOf(token, bindings, repeat));
  for (let at = 0; at < tokens.length; at++) {
    if (tokens[at] !== '(') add(tokens[at]);
    else {
      const group = tokens.slice(at + 1, tokens.indexOf(')', at));
      for (let repeat = 0; repeat < bindings.repeats; repeat++) for (const token of group) add(token, repeat);
      at += group.length + 1;
    }
  }
  return commands.filter((words) => words.length > 0);
}

function wordOf(
  token: string,
  { repeats, element, unique, key }: Bindings,
  repeat: number | undefined,
): string | Buffer {
  if (/^['"]/.test(token)) return token.slice(1, -1);
  if (token in CONSTANTS) return CONSTANTS[token];
  const filled = (text: string): string =>
    text
      .replaceAll('$n', `${repeats}`)
      .replaceAll('#', `${element + (repeat ?? 0)}`)
      .replaceAll('@', `${unique}`);
  const [, placeholder, type = '', suffix = ''] = KEY.exec(token) ?? [];
  return type === 'key' || type in FILLS ? key(placeholder, type, repeat) + filled(suffix) : filled(token);
}

export function hasRepeats(text: string): boolean {
  return (text.match(TOKEN) ?? []).some((token) => token === '(' || token === '$n');
}

/** The key placeholders of the text, with their types. */
export function keysOf(text: string): Map<string, string> {
  const found = new Map<string, string>();
  commandsOf(text, { repeats: 1, element: 1, key: (placeholder, type) => `${found.set(placeholder, type).size}` });
  return found;
}
