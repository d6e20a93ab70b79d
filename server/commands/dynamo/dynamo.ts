/** `DYNAMO`: cluster commands that have no Redis equivalent. */

import type { Member, MemberState } from '../../../cluster/membership/membership.js';
import { roleAt } from '../../../cluster/placement/placement.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import { type Partition, partitionOf } from '../../../cluster/ring/slots.js';
import { COUNTERS_PER_MS } from '../../../cluster/versioning/hybrid-clock.js';
import { followSubcommand } from '../admin/replicaof.js';
import { checkKey } from '../arguments/key-argument.js';
import { parseInt64 } from '../arguments/words.js';
import { changeableMembership, replyAfterChange } from '../cluster/membership-changes.js';
import { type Call, type CommandRow, type Handler, runSubcommand } from '../command.js';
import { fail, wrongArity } from '../command-error.js';
import { OK, respond } from '../reply.js';
import type { Server } from '../server.js';
import { HELP_ROW } from '../subcommand-help.js';
import { backup } from './dynamo-backup.js';
import { canStop } from './dynamo-can-stop.js';
import { databases } from './dynamo-databases.js';
import { empty, fill } from './dynamo-fill.js';
import { writeHints } from './dynamo-hints.js';
import { insightSubcommands } from './dynamo-insight.js';
import { LINK_ARGUMENTS, link, waitSites } from './dynamo-link.js';
import { order } from './dynamo-order.js';
import { placement } from './dynamo-placement.js';
import { type KeyLocation, writeOwners, writeVersions } from './dynamo-replies.js';
import { routesRow } from './dynamo-routes.js';
import { status } from './dynamo-status.js';
import { fence, strict } from './dynamo-strict.js';
import { writePartitionSync, writeSync } from './dynamo-sync.js';
import { writeTransfers } from './dynamo-transfers.js';

function locationOf(server: Server, key: Buffer): KeyLocation {
  const { routes, keyspaces } = server.node;
  const slot = routes.partitioner.slotOf(key);
  const partition = partitionOf(slot, routes.partitionCount);
  const keyspace = keyspaces.of(key.toString('latin1'));
  return { slot, partition, keyspace, primaries: routes.placement(partition, keyspace.n).n };
}

function membersOf({ node }: Server): Map<NodeId, Member> {
  return new Map(node.membership.nodes().map((member) => [member.id, member]));
}

const owners: Handler = (call) => {
  const { server, slot, args } = call;
  checkKey(call, args[2]);
  const { node } = server;
  const location = locationOf(server, args[2]);
  const members = membersOf(server);
  const staying = new Set(node.membership.members());
  const placement = node.routes.placement(location.partition, location.keyspace.n);
  const shown = placement.targets.flatMap(({ id }, index) => {
    const member = members.get(id);
    if (member === undefined) return [];
    const role = roleAt(placement, index);
    return { member, role, isReachable: node.isReachable(id), isLeaving: !staying.has(member) };
  });
  writeOwners(slot.out, location, shown);
  slot.complete();
};

function versions(call: Call): void {
  const { server, slot, job, args } = call;
  checkKey(call, args[2]);
  const { node } = server;
  const members = membersOf(server);
  void node.inspectReplicas(job.addressOf(args[2])).then((copies) => {
    const timeOf = (counter: number): number => node.timeOf(counter);
    writeVersions(slot.out, locationOf(server, args[2]), copies, (id) => members.get(id), timeOf);
    slot.complete();
  });
}

function hints({ server, slot }: Call): void {
  const { node } = server;
  const members = membersOf(server);
  const targets = node.hints
    .byTarget()
    .filter(({ count }) => count > 0)
    .map((pending) => ({
      ...pending,
      oldestMs: node.timeOf(pending.oldestMs * COUNTERS_PER_MS),
      member: members.get(pending.target),
      isReachable: node.isReachable(pending.target),
    }));
  writeHints(slot.out, targets, node.hints.loaded, server.clock.nowMs());
  slot.complete();
}

/** Replies before the handoff, which may take hours and ends with process exit. Repeating the command is a no-op. */
function leave({ server, slot }: Call): void {
  const membership = changeableMembership(server);
  const state = membership.state();
  if (state === 'leaving') {
    respond(slot, OK);
    return;
  }
  if (state !== 'member') fail(`ERR this node is ${STATE_WORDS[state]}`);
  if (server.node.copies.damagedOnlyCopies().length > 0)
    fail(
      'ERR this node has the only copy of some damaged partitions. Back them up, and replace its data directory first',
    );
  void replyAfterChange(server, slot, membership.leave());
}

/** Replies before the data has moved. */
function spread({ server, slot }: Call): void {
  void replyAfterChange(server, slot, changeableMembership(server).spread());
}

function transfers({ server, slot }: Call): void {
  const members = membersOf(server);
  const shown = server.node.transfers().map((transfer) => ({ ...transfer, member: members.get(transfer.peer) }));
  writeTransfers(slot.out, shown);
  slot.complete();
}

/** Runs anti-entropy with all reachable peers. Replies with the number of exchanges and hints still pending. */
function syncAll({ server: { node }, slot }: Call): void {
  const deliverable = node.hints.byTarget().filter(({ target }) => node.isReachable(target));
  const hintCount = deliverable.reduce((sum, { count }) => sum + count, node.hints.loaded ? 0 : 1);
  void node.antiEntropy.compareWithAll().then((unfinished) => respond(slot, unfinished + hintCount));
}

function sync(call: Call): void {
  const { server, slot, args } = call;
  const { antiEntropy, membership } = server.node;
  const members = membersOf(server);
  const memberOf = (id: NodeId) => members.get(id);
  const argument = args[2];
  if (argument === undefined) {
    writeSync(slot.out, antiEntropy.status(), memberOf);
    slot.complete();
    return;
  }
  if (args.length > 3) fail(wrongArity('dynamo|sync'));
  if (argument.toString('latin1').toUpperCase() === 'ALL') {
    syncAll(call);
    return;
  }
  const { partitionCount } = membership.ring();
  const number = parseInt64(argument);
  if (number === undefined || number < 0n || number >= BigInt(partitionCount)) {
    fail(`ERR partition must be a number from 0 to ${partitionCount - 1}`);
  }
  const partition = Number(number) as Partition;
  void antiEntropy.exchangeNow(partition).then((reports) => {
    for (const status of antiEntropy.status(partition)) writePartitionSync(slot.out, status, reports, memberOf);
    slot.complete();
  });
}

const STATE_WORDS: Readonly<Record<Exclude<MemberState, 'member' | 'leaving'>, string>> = {
  joining: 'not a member yet: it is still joining',
  gone: 'gone from the cluster already',
  forgotten: 'no longer a member: another node has declared it dead',
};

const COMMON: Pick<CommandRow, 'categories' | 'group' | 'since'> = {
  categories: ['@slow'],
  group: 'cluster',
  since: '0.1.0',
};
/** As in Redis, operator commands are in `@admin` and `@dangerous`. */
const ADMIN: Pick<CommandRow, 'flags' | 'categories'> = {
  flags: ['admin', 'noscript', 'stale'],
  categories: ['@admin', '@slow', '@dangerous'],
};
const KEY_POSITION = { first: 2, last: 2, step: 1 } as const;
const KEY: Pick<CommandRow, 'keys' | 'arguments'> = {
  keys: { ...KEY_POSITION, flags: ['RO'] },
  arguments: [{ name: 'key', type: 'key' }],
};

const subcommands: readonly CommandRow[] = [
  {
    ...COMMON,
    ...ADMIN,
    name: 'backup',
    since: '1.2.0',
    arity: 3,
    flags: ['admin', 'noscript', 'no_multi', 'stale'],
    complexity: 'O(N) where N is the number of nodes',
    summary: 'Records on all nodes that a scheduled backup has started or completed, or clears both times',
    arguments: [
      {
        name: 'event',
        type: 'oneof',
        arguments: [
          { name: 'started', type: 'pure-token', token: 'STARTED' },
          { name: 'completed', type: 'pure-token', token: 'COMPLETED' },
          { name: 'reset', type: 'pure-token', token: 'RESET' },
        ],
      },
    ],
    run: backup,
  },
  {
    ...COMMON,
    ...ADMIN,
    name: 'canstop',
    since: '1.1.0',
    arity: 2,
    flags: ['admin', 'noscript', 'skip_slowlog', 'no_multi', 'stale'],
    complexity: 'O(N) where N is the number of nodes, all of which are asked',
    summary: 'Returns OK if stopping this node leaves every partition a quorum of complete copies',
    tips: ['nondeterministic_output'],
    run: canStop,
  },
  {
    ...COMMON,
    name: 'databases',
    arity: -2,
    flags: ['readonly', 'noscript', 'no_multi'],
    complexity: 'O(N) where N is the number of databases',
    summary: 'Returns stamps that change with each swap and flush, or the arguments that created each search index',
    arguments: [{ name: 'indexes', type: 'pure-token', token: 'INDEXES', flags: ['optional'] }],
    tips: ['nondeterministic_output'],
    run: databases,
  },
  {
    ...COMMON,
    name: 'empty',
    arity: 2,
    flags: ['readonly', 'noscript', 'no_multi'],
    complexity: 'O(N) where N is the number of nodes',
    summary: 'Returns a token for FILL if the database is empty',
    tips: ['nondeterministic_output'],
    run: empty,
  },
  {
    ...COMMON,
    name: 'fence',
    categories: ['@read', '@slow'],
    arity: 4,
    flags: ['readonly', 'noscript', 'no_multi'],
    keys: { ...KEY_POSITION, flags: ['RO', 'access'] },
    summary: 'Returns an increasing fencing token if a strict key has the given value',
    tips: ['nondeterministic_output'],
    arguments: [
      { name: 'key', type: 'key' },
      { name: 'value', type: 'string' },
    ],
    run: fence,
  },
  {
    ...COMMON,
    name: 'fill',
    categories: ['@write', '@slow'],
    arity: -6,
    flags: ['write', 'denyoom', 'noscript', 'no_multi'],
    keys: { first: 3, last: -1, step: 3, flags: ['OW', 'insert'] },
    complexity: 'O(N) where N is the number of keys',
    summary: 'Writes strings into a database that was empty when the token was given, as `cartwheel import` does',
    arguments: [
      { name: 'token', type: 'integer' },
      {
        name: 'key_value_expiry',
        type: 'block',
        flags: ['multiple'],
        arguments: [
          { name: 'key', type: 'key' },
          { name: 'value', type: 'string' },
          { name: 'unix-time-milliseconds', type: 'unix-time' },
        ],
      },
    ],
    run: fill,
  },
  {
    ...COMMON,
    ...ADMIN,
    ...followSubcommand,
    arity: -2,
    complexity: 'O(1)',
  },
  {
    ...COMMON,
    ...ADMIN,
    name: 'hints',
    arity: 2,
    complexity: 'O(N) where N is the number of hints',
    summary: 'Lists the hints this node holds, by target node',
    tips: ['nondeterministic_output'],
    run: hints,
  },
  {
    ...COMMON,
    ...ADMIN,
    name: 'leave',
    arity: 2,
    complexity: 'O(1); the handoff continues in the background',
    summary: 'Makes this node hand over all that it holds, leave the cluster and stop',
    run: leave,
  },
  {
    ...COMMON,
    ...ADMIN,
    name: 'link',
    arity: -3,
    flags: ['admin', 'noscript', 'skip_slowlog', 'no_multi', 'stale'],
    complexity: 'O(N) where N is the number of nodes of all sites',
    summary:
      'Links and removes sites, assigns homes, or returns the status of the links as JSON, as `cartwheel link` does',
    tips: ['nondeterministic_output'],
    arguments: LINK_ARGUMENTS,
    run: link,
  },
  {
    ...COMMON,
    name: 'order',
    categories: ['@fast', '@connection'],
    since: '1.2.0',
    arity: -2,
    flags: ['noscript', 'loading', 'stale', 'fast'],
    summary: "Returns or sets the order of this connection's pipelined commands",
    arguments: [
      {
        name: 'order',
        type: 'oneof',
        flags: ['optional'],
        arguments: [
          { name: 'locks', type: 'pure-token', token: 'LOCKS' },
          { name: 'full', type: 'pure-token', token: 'FULL' },
        ],
      },
    ],
    run: order,
  },
  {
    ...COMMON,
    ...KEY,
    name: 'owners',
    arity: 3,
    flags: ['readonly', 'stale'],
    complexity: 'O(N) where N is the number of nodes',
    summary: 'Returns the preference list of a key, and which of its nodes are reachable',
    tips: ['nondeterministic_output'],
    run: owners,
  },
  {
    ...COMMON,
    ...ADMIN,
    name: 'placement',
    since: '1.3.0',
    arity: -2,
    complexity: 'O(P×N) for P partitions and N nodes, all of which are asked; the transfers continue in the background',
    summary: 'Returns how much data a conversion to neighbour placement moves. With CONVERT, also starts it',
    arguments: [{ name: 'convert', type: 'pure-token', token: 'CONVERT', flags: ['optional'] }],
    tips: ['nondeterministic_output'],
    run: placement,
  },
  {
    ...COMMON,
    ...ADMIN,
    name: 'spread',
    since: '1.2.0',
    arity: 2,
    complexity: 'O(1); the transfers continue in the background',
    summary: "Moves the replicas of each partition to distinct machines, by the nodes' current `machine` options",
    run: spread,
  },
  {
    ...COMMON,
    ...ADMIN,
    name: 'status',
    arity: 2,
    flags: ['admin', 'noscript', 'skip_slowlog', 'no_multi', 'stale'],
    complexity: 'O(N) where N is the number of nodes, all of which are asked',
    summary: 'Returns cluster health, as `cartwheel status` does, and partition ownership, as JSON',
    tips: ['nondeterministic_output'],
    run: status,
  },
  {
    ...COMMON,
    ...ADMIN,
    name: 'strict',
    arity: -2,
    complexity: 'O(P) where P is the number of partitions',
    summary: 'Returns the status of strict keyspaces. RESET assigns new voters after the permanent loss of a majority',
    tips: ['nondeterministic_output'],
    arguments: [{ name: 'reset', type: 'pure-token', token: 'RESET', flags: ['optional'] }],
    run: strict,
  },
  {
    ...COMMON,
    ...ADMIN,
    name: 'sync',
    arity: -2,
    complexity:
      'O(P) where P is the number of partitions; with a partition, what it takes to compare it with each primary',
    summary: 'Returns anti-entropy status, or runs anti-entropy now for one partition or ALL',
    tips: ['nondeterministic_output'],
    arguments: [{ name: 'partition', type: 'integer', flags: ['optional'] }],
    run: sync,
  },
  {
    ...COMMON,
    ...ADMIN,
    name: 'transfers',
    arity: 2,
    complexity: 'O(N) where N is the number of nodes',
    summary: 'Returns the progress of partition transfers to and from this node',
    tips: ['nondeterministic_output'],
    run: transfers,
  },
  {
    ...COMMON,
    ...KEY,
    name: 'versions',
    arity: 3,
    flags: ['readonly', 'noscript', 'stale'],
    // Requires read access: the reply has hashes of values, from which short values can be guessed.
    keys: { ...KEY_POSITION, flags: ['RO', 'access'] },
    complexity: 'O(N) where N is the number of nodes, all of which are asked',
    summary: 'Returns the versions of a key on each node, and their differences',
    tips: ['nondeterministic_output'],
    run: versions,
  },
  {
    ...COMMON,
    name: 'waitsites',
    categories: ['@slow', '@connection'],
    arity: 4,
    flags: ['skip_slowlog'],
    complexity: 'O(N) where N is the number of nodes',
    summary: 'Waits until a given number of other sites have all earlier writes, and returns how many do',
    tips: ['nondeterministic_output'],
    arguments: [
      { name: 'numsites', type: 'integer' },
      { name: 'timeout', type: 'integer' },
    ],
    run: waitSites,
  },
  routesRow,
  ...insightSubcommands,
  { ...COMMON, ...HELP_ROW, arity: 2, flags: ['loading', 'stale'] },
];

export const dynamoCommands: readonly CommandRow[] = [
  {
    ...COMMON,
    name: 'dynamo',
    arity: -2,
    flags: [],
    complexity: 'See each subcommand',
    summary: 'A container for commands on key placement, replicas, repair and rebalancing',
    subcommands,
    run: runSubcommand,
  },
];
