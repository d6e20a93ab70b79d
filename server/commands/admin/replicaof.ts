/**
 * `REPLICAOF`, `ROLE`, and `DYNAMO FOLLOW`, which `cartwheel follow` uses to register its source and report progress.
 */

import { TAKEN_OVER } from '../../migration/from-redis/errors.js';
import type { FollowedSource, FollowProgress, KeyspaceRule } from '../../migration/from-redis/following.js';
import { linkState, offsetOf } from '../../migration/from-redis/link-state.js';
import { refusalText } from '../../migration/from-redis/refused-keys.js';
import type { ArgumentRow } from '../../protocol/catalog/described-command.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import { portFor } from '../cluster/cluster-map.js';
import { type Call, type CommandRow, refuse } from '../command.js';
import { fail, NOT_AN_INTEGER, SYNTAX_ERROR, wrongArity } from '../command-error.js';
import { replyAfterBroadcast } from '../errors.js';
import { isClusterAddress } from '../replication/cluster-addresses.js';
import { OK, type Reply, respond, simple } from '../reply.js';
import type { Server } from '../server.js';

const PORT_MAX = 65_535n;
const HAS_DATA_ADVICE =
  '. Add REPLACE after the port to delete them, or MERGE to keep those that the source does not have';
/** The variant for `cartwheel follow`. */
const HAS_DATA_ADVICE_FOR_CLI = ': --replace deletes them, --merge keeps those that the source does not have';
/** Other sites would keep writing, and a full copy would delete their keys. */
const LINKED = 'ERR a site with links cannot replicate from Redis. Migrate first, and link the sites afterwards';
const OWN_ADDRESS =
  'ERR this address belongs to this cluster, which cannot replicate from itself. Specify the source server';

/** `REPLICAOF host port [MERGE | REPLACE]` and `REPLICAOF NO ONE`. */
function replicaof(call: Call): void {
  const { server, args } = call;
  if (args.length === 3 && keyword(args[1]) === 'NO' && keyword(args[2]) === 'ONE') {
    warnIfOutOfSync(server);
    replyAfterBroadcast(call, server.following.source && server.following.end());
    return;
  }
  startReplication(call, 1, server.node.membership.self.id, () => OK);
}

/** The progress report is deleted when replication ends, so log any problems in it first. */
function warnIfOutOfSync({ following: { source, note }, clock, log }: Server): void {
  if (source?.by === undefined || linkState(note, clock.nowMs()) === 'following') return;
  const refused = (note?.refused?.keys ?? []).map((key) => refusalText(...key)).join('; ');
  log.warn(
    { reason: note?.problem ?? 'no recent report', refused },
    'REPLICAOF NO ONE ended a copy that may be incomplete',
  );
}

/**
 * Starts replication from `host port [MERGE | REPLACE]` at argument index `at`. `by` is the id of the node that runs
 * the replication, or undefined if `cartwheel follow` does.
 */
function startReplication(call: Call, at: number, by: string | undefined, reply: () => Reply) {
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
  connection.requests.runExclusive(slot, () => {
    const mayReplace = option !== '' || source !== undefined;
    void startError(server, next, mayReplace).then((error) => {
      if (error !== undefined) return refuse(server, slot, error);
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

/** Returns the error that prevents replication from this source, if any. */
async function startError(
  server: Server,
  { host, port, by }: Omit<FollowedSource, 'id'>,
  mayReplace: boolean,
): Promise<string | undefined> {
  if (server.node.sites?.isLinked) return LINKED;
  if (await isClusterAddress(server, host, port)) return OWN_ADDRESS;
  if (mayReplace) return undefined;
  const hasKeys = (await countKeys(server)) > 0;
  if (!hasKeys && server.search.registry.list().length === 0) return undefined;
  const advice = by === undefined ? HAS_DATA_ADVICE_FOR_CLI : HAS_DATA_ADVICE;
  return `ERR this cluster has ${hasKeys ? 'keys' : 'search indexes'}${advice}`;
}

async function countKeys({ node, config }: Server): Promise<number> {
  let sum = 0;
  for (let db = 0; db < config.databases; db++) {
    sum += await new Promise<number>((resolve) => node.countKeys(db, resolve));
  }
  return sum;
}

/** Sentinel client specification, step 3: clients verify that a node has the role under which Sentinel lists it. */
function sentinelRole({ server: { sentinelMaster: master }, connection }: Call): Reply {
  // A cluster client has been told that every node is a master.
  if (master === undefined || connection.knowsMasters) return ['master', 0, []];
  return ['slave', master.host, portFor(master, connection.isSecure), 'connected', 0];
}

/** `ROLE`. While the cluster replicates from another server, it replies like a Redis replica. */
function role(call: Call) {
  const { server, slot } = call;
  const { source, note } = server.following;
  if (source === undefined) return respond(slot, sentinelRole(call));
  const state = { connecting: 'connect', copying: 'sync', following: 'connected' }[
    linkState(note, server.clock.nowMs())
  ];
  respond(slot, ['slave', source.host, source.port, state, offsetOf(note) ?? -1]);
}

/**
 * `DYNAMO FOLLOW` without arguments returns the replication source and the latest progress report.
 * - `BEGIN host port [MERGE | REPLACE]` starts replication and returns its id.
 * - `AS id [use]` marks this connection as a replication writer.
 * - `NOTE id text` reports progress.
 */
function follow(call: Call) {
  const { server, connection, args, slot } = call;
  const { following } = server;
  const action = keyword(args[2]);
  if (action === '' && args.length === 2) {
    const state = { source: following.source, note: following.note, keyspaces: keyspaceRules(server) };
    respond(slot, Buffer.from(JSON.stringify(state)));
  } else if (action === 'BEGIN') {
    startReplication(call, 3, undefined, () => following.id ?? '');
  } else if (args.length < 4 || !['AS', 'NOTE'].includes(action)) {
    refuse(server, slot, SYNTAX_ERROR);
  } else if (args[3].toString() !== following.id) {
    refuse(server, slot, TAKEN_OVER);
  } else if (action === 'AS') {
    connection.follows = following.id;
    connection.followPurpose = args[4]?.toString();
    closeReplaced(call);
    respond(slot, OK);
  } else {
    const note = parseNote(args[4]);
    if (note === undefined) fail(SYNTAX_ERROR);
    // Use this node's time, because the replicating process may run on a machine with a different clock.
    const atMs = note.atMs === 0 ? 0 : server.clock.nowMs();
    replyAfterBroadcast(call, following.saveProgress({ ...note, atMs }));
  }
}

/**
 * Closes the replicating process's previous connection, so that requests still queued on it can't run after those of
 * the new one.
 */
function closeReplaced({ server, connection }: Call): void {
  if (connection.followPurpose === undefined) return;
  for (const other of [...server.clients]) {
    if (other !== connection && other.followPurpose === connection.followPurpose)
      other.close('the copy has reconnected');
  }
}

/** Returns the keyspace rules, longest prefix first, or an empty array if no keyspace is strict or keeps siblings. */
function keyspaceRules({ node }: Server): KeyspaceRule[] {
  const strict = node.strict.stats().keyspaces.map(({ prefix }) => prefix);
  const rules = node.keyspaces.rows().map((row) => ({
    prefix: row.prefix,
    isStrict: row.strict === true || strict.includes(row.prefix),
    keepsSiblings: row.reconcile === 'siblings',
  }));
  return rules.some(({ isStrict, keepsSiblings }) => isStrict || keepsSiblings) ? rules : [];
}

function parseNote(text: Buffer | undefined): FollowProgress | undefined {
  try {
    const note: unknown = JSON.parse(String(text));
    return typeof note === 'object' && note !== null && 'links' in note ? (note as FollowProgress) : undefined;
  } catch {
    return undefined;
  }
}

const SUMMARY = 'Makes the whole cluster replicate from a running Redis, until REPLICAOF NO ONE';
/** The argument that says how to treat the cluster's existing keys. */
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
  {
    name: 'role',
    summary: 'Returns the progress of replication from another server, or else the role that Sentinel gives this node',
    run: role,
  },
  { name: 'replicaof', arity: -3, summary: SUMMARY, extraArguments: OPTIONS, run: replicaof },
  { name: 'slaveof', arity: -3, summary: SUMMARY, extraArguments: OPTIONS, run: replicaof },
];

export const followSubcommand: Pick<CommandRow, 'name' | 'summary' | 'run'> = {
  name: 'follow',
  summary: 'Used by `cartwheel follow` to manage the replication source and progress',
  run: follow,
};
