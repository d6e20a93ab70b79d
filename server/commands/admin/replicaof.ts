/** `REPLICAOF`, `ROLE`, and `DYNAMO FOLLOW`, by which `cartwheel follow` tells the cluster what it copies. */

import type { FollowedSource, FollowNote, KeyspaceRule } from '../../migration/from-redis/following.js';
import { linkState, offsetOf } from '../../migration/from-redis/link-state.js';
import { refusalText } from '../../migration/from-redis/refused-keys.js';
import type { ArgumentRow } from '../../protocol/catalog/described-command.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, refuse } from '../command.js';
import { fail, NOT_AN_INTEGER, SYNTAX_ERROR, wrongArity } from '../command-error.js';
import { answerOnceTold } from '../errors.js';
import { isOfCluster } from '../replication/own-addresses.js';
import { OK, type Reply, respond, simple } from '../reply.js';
import type { Server } from '../server.js';

const PORT_MAX = 65_535n;
const HAS_KEYS =
  'ERR this cluster has keys. Say REPLACE behind the port if they may go, or MERGE if those that the source does not have are to stay';
/** For `cartwheel follow`. */
const HAS_KEYS_FOR_PROGRAM =
  'ERR this cluster has keys: --replace deletes them, --merge keeps those that the source does not have';
const OF_CLUSTER = 'ERR this address is of this cluster, which can not copy itself. Name the server that has the keys';
const TAKEN_OVER = 'ERR the cluster does not follow this any more';

/** `REPLICAOF host port [MERGE | REPLACE]` and `REPLICAOF NO ONE`. */
function replicaof(call: Call): void {
  const { server, args } = call;
  if (args.length === 3 && keyword(args[1]) === 'NO' && keyword(args[2]) === 'ONE') {
    warnIfOutOfSync(server);
    answerOnceTold(call, server.following.source && server.following.end());
    return;
  }
  begin(call, 1, server.node.membership.self.id, () => OK);
}

/** The note is deleted when following ends, so the log keeps what it said. */
function warnIfOutOfSync({ following: { source, note }, clock, log }: Server): void {
  if (source?.by === undefined || linkState(note, clock.nowMs()) === 'following') return;
  const refused = (note?.refused?.keys ?? []).map((key) => refusalText(...key)).join('; ');
  log.warn(
    { reason: note?.problem ?? 'no recent report', refused },
    'REPLICAOF NO ONE ended a copy that may be incomplete',
  );
}

/** What the arguments from `at` on say. `by`: the node that copies by itself. */
function begin(call: Call, at: number, by: string | undefined, reply: () => Reply) {
  const { server, args, slot, connection } = call;
  const port = args[at + 1] && parseInt64(args[at + 1]);
  const option = keyword(args[at + 2]);
  if (args.length < at + 2 || args.length > at + 3 || !['', 'MERGE', 'REPLACE'].includes(option)) {
    fail(wrongArity(slot.command?.fullName ?? 'replicaof'));
  }
  if (port === undefined) fail(NOT_AN_INTEGER);
  if (port < 0n || port > PORT_MAX) fail('ERR Invalid master port');
  const { source } = server.following;
  const merges = option === '' ? source?.merges === true : option === 'MERGE';
  const next = { host: args[at].toString(), port: Number(port), merges, ...(by === undefined ? {} : { by }) };
  if (isSame(source, next) && by !== undefined) {
    respond(slot, simple('OK Already connected to specified master'));
    return;
  }
  connection.requests.runAlone(slot, () => {
    const mayReplace = option !== '' || source !== undefined;
    void faultOf(server, next, mayReplace).then((fault) => {
      if (fault !== undefined) return refuse(server, slot, fault);
      return server.following.begin(next).then((failure) => {
        if (failure !== undefined && failure.code !== 'OutcomeUnknown')
          return refuse(server, slot, `ERR ${failure.code}`);
        respond(slot, reply());
      });
    });
  });
}

function isSame(source: FollowedSource | undefined, { host, port, by, merges }: Omit<FollowedSource, 'id'>): boolean {
  return source?.host === host && source.port === port && source.by === by && source.merges === merges;
}

/** Why the cluster does not begin to copy that. */
async function faultOf(
  server: Server,
  { host, port, by }: Omit<FollowedSource, 'id'>,
  mayReplace: boolean,
): Promise<string | undefined> {
  if (await isOfCluster(server, host, port)) return OF_CLUSTER;
  if (mayReplace || (await countKeys(server)) === 0) return undefined;
  return by === undefined ? HAS_KEYS_FOR_PROGRAM : HAS_KEYS;
}

async function countKeys({ node, config }: Server): Promise<number> {
  let sum = 0;
  for (let db = 0; db < config.databases; db++) {
    sum += await new Promise<number>((resolve) => node.countKeys(db, resolve));
  }
  return sum;
}

/** `role`: as a Redis that is a replica says it. */
function role({ server, slot }: Call) {
  const { source, note } = server.following;
  if (source === undefined) return respond(slot, ['master', 0, []]);
  const state = { connecting: 'connect', copying: 'sync', following: 'connected' }[
    linkState(note, server.clock.nowMs())
  ];
  respond(slot, ['slave', source.host, source.port, state, offsetOf(note) ?? -1]);
}

/**
 * `DYNAMO FOLLOW`: what the cluster follows, and the last note. `BEGIN host port [MERGE | REPLACE]`: answers an id. `AS id [use]`: this connection
 * copies. `NOTE id text`: how far that is.
 */
function follow(call: Call) {
  const { server, connection, args, slot } = call;
  const { following } = server;
  const word = keyword(args[2]);
  if (word === '' && args.length === 2) {
    const state = { source: following.source, note: following.note, keyspaces: keyspaceRules(server) };
    respond(slot, Buffer.from(JSON.stringify(state)));
  } else if (word === 'BEGIN') {
    begin(call, 3, undefined, () => following.id ?? '');
  } else if (args.length < 4 || !['AS', 'NOTE'].includes(word)) {
    refuse(server, slot, SYNTAX_ERROR);
  } else if (args[3].toString() !== following.id) {
    refuse(server, slot, TAKEN_OVER);
  } else if (word === 'AS') {
    connection.follows = following.id;
    connection.followsFor = args[4]?.toString();
    closeReplaced(call);
    respond(slot, OK);
  } else {
    const note = noteIn(args[4]);
    if (note === undefined) fail(SYNTAX_ERROR);
    // The copying process may run on a machine with another clock.
    const atMs = note.atMs === 0 ? 0 : server.clock.nowMs();
    answerOnceTold(call, following.tell({ ...note, atMs }));
  }
}

/** Requests that are still queued on a connection that the copying process has lost must not run after those of its new one. */
function closeReplaced({ server, connection }: Call): void {
  if (connection.followsFor === undefined) return;
  for (const other of [...server.clients]) {
    if (other !== connection && other.followsFor === connection.followsFor) other.close('the copy has reconnected');
  }
}

/** Longest prefix first. Empty if no keyspace needs special handling. */
function keyspaceRules({ node }: Server): KeyspaceRule[] {
  const strict = node.strict.figures().keyspaces.map(({ prefix }) => prefix);
  const rules = node.keyspaces.rows().map((row) => ({
    prefix: row.prefix,
    isStrict: row.strict === true || strict.includes(row.prefix),
    keepsSiblings: row.reconcile === 'siblings',
  }));
  return rules.some(({ isStrict, keepsSiblings }) => isStrict || keepsSiblings) ? rules : [];
}

function noteIn(text: Buffer | undefined): FollowNote | undefined {
  try {
    const note: unknown = JSON.parse(String(text));
    return typeof note === 'object' && note !== null && 'links' in note ? (note as FollowNote) : undefined;
  } catch {
    return undefined;
  }
}

const SUMMARY = 'Has the whole cluster copy a running Redis, and take what is written there, until NO ONE is named';
/** What becomes of the keys that the cluster has. */
const OPTIONS: readonly ArgumentRow[] = [
  {
    name: 'keys',
    type: 'oneof',
    flags: ['optional'],
    arguments: [
      { name: 'merge', type: 'pure-token', token: 'MERGE' },
      { name: 'replace', type: 'pure-token', token: 'REPLACE' },
    ],
  },
];

export const replicaofCommands: readonly CommandRow[] = [
  { name: 'role', summary: 'Tells whether the cluster follows another server, and how far it is', run: role },
  { name: 'replicaof', arity: -3, summary: SUMMARY, ownArguments: OPTIONS, run: replicaof },
  { name: 'slaveof', arity: -3, summary: SUMMARY, ownArguments: OPTIONS, run: replicaof },
];

export const followSubcommand: Pick<CommandRow, 'name' | 'summary' | 'run'> = {
  name: 'follow',
  summary: 'For `cartwheel follow`: tells what the cluster copies, and how far that is',
  run: follow,
};
