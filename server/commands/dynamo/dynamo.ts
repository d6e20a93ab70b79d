/** `DYNAMO`: what the cluster does that Redis has no words for. */

import type { Member, MemberState } from '../../../cluster/membership/membership.js';
import { roleAt } from '../../../cluster/placement/placement.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import { type Partition, partitionOf, slotOf } from '../../../cluster/ring/slots.js';
import { COUNTERS_PER_MS } from '../../../cluster/versioning/hybrid-clock.js';
import { followSubcommand } from '../admin/replicaof.js';
import { checkKey } from '../arguments/key-argument.js';
import { parseInt64 } from '../arguments/words.js';
import { answerChange, changeableMembership } from '../cluster/elastic.js';
import { type Call, type CommandRow, type Handler, runSubcommand } from '../command.js';
import { fail, wrongArity } from '../command-error.js';
import { OK, respond } from '../reply.js';
import type { Server } from '../server.js';
import { HELP_ROW } from '../subcommand-help.js';
import { empty, fill } from './dynamo-fill.js';
import { writeHints } from './dynamo-hints.js';
import { insightSubcommands } from './dynamo-insight.js';
import { type KeyPlace, writeOwners, writeVersions } from './dynamo-replies.js';
import { status } from './dynamo-status.js';
import { fence, strict } from './dynamo-strict.js';
import { writePartitionSync, writeSync } from './dynamo-sync.js';
import { writeTransfers } from './dynamo-transfers.js';

function placeOf(server: Server, key: Buffer): KeyPlace {
  const { routes, keyspaces } = server.node;
  const slot = slotOf(key);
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
  const place = placeOf(server, args[2]);
  const members = membersOf(server);
  const staying = new Set(node.membership.members());
  const placement = node.routes.placement(place.partition, place.keyspace.n);
  const shown = placement.targets.flatMap(({ id }, index) => {
    const member = members.get(id);
    if (member === undefined) return [];
    const role = roleAt(placement, index);
    return { member, role, isReachable: node.isReachable(id), isLeaving: !staying.has(member) };
  });
  writeOwners(slot.out, place, shown);
  slot.complete();
};

function versions(call: Call): void {
  const { server, slot, connection, args } = call;
  checkKey(call, args[2]);
  const { node } = server;
  const members = membersOf(server);
  void node.inspectReplicas(connection.addressOf(args[2])).then((copies) => {
    const timeOf = (counter: number): number => node.timeOf(counter);
    writeVersions(slot.out, placeOf(server, args[2]), copies, (id) => members.get(id), timeOf);
    slot.complete();
  });
}

/** Replies `[swap stamp, [flush stamp of each database, …]]`. */
function databases({ server, slot }: Call): void {
  const known = server.node.databases;
  const count = server.config.databases;
  const flushStamps = Array.from({ length: count }, (_, db) => `${known.flushedUpTo(known.stored(db))}`);
  respond(slot, [`${known.swapStamp}`, flushStamps]);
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

/** Answers before anything is handed over: that may take hours, and the process ends with it. Asked twice it is under way. */
function leave({ server, slot }: Call): void {
  const membership = changeableMembership(server);
  const state = membership.state();
  if (state === 'leaving') {
    respond(slot, OK);
    return;
  }
  if (state !== 'member') fail(`ERR this node is ${STATE_WORDS[state]}`);
  void answerChange(server, slot, membership.leave());
}

function transfers({ server, slot }: Call): void {
  const members = membersOf(server);
  const shown = server.node.transfers().map((transfer) => ({ ...transfer, member: members.get(transfer.peer) }));
  writeTransfers(slot.out, shown);
  slot.complete();
}

/** Repairs all that this node shares with reachable nodes. Replies with the number of comparisons and hints that are still pending. */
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
  forgotten: 'no member: another node has declared it dead',
};

const COMMON: Pick<CommandRow, 'categories' | 'group' | 'since'> = {
  categories: ['@slow'],
  group: 'cluster',
  since: '0.1.0',
};
/** For operators; as in Redis such commands are in two categories of their own. */
const ADMIN: Pick<CommandRow, 'flags' | 'categories'> = {
  flags: ['admin', 'stale'],
  categories: ['@admin', '@slow', '@dangerous'],
};
const KEY_PLACE = { first: 2, last: 2, step: 1 } as const;
const KEY: Pick<CommandRow, 'keys' | 'arguments'> = {
  keys: { ...KEY_PLACE, flags: ['RO'] },
  arguments: [{ name: 'key', type: 'key' }],
};

const subcommands: readonly CommandRow[] = [
  {
    ...COMMON,
    name: 'databases',
    arity: 2,
    flags: ['readonly', 'noscript', 'no_multi'],
    complexity: 'O(N) where N is the number of databases',
    summary: 'Returns stamps that change with each swap and with each flush of a database',
    tips: ['nondeterministic_output'],
    run: databases,
  },
  {
    ...COMMON,
    name: 'empty',
    arity: 2,
    flags: ['readonly', 'noscript', 'no_multi'],
    complexity: 'O(N) where N is the number of nodes',
    summary: 'Gives a token for FILL if the database is empty',
    tips: ['nondeterministic_output'],
    run: empty,
  },
  {
    ...COMMON,
    name: 'fence',
    categories: ['@read', '@slow'],
    arity: 4,
    flags: ['readonly', 'noscript', 'no_multi'],
    keys: { ...KEY_PLACE, flags: ['RO', 'access'] },
    summary: 'If a strict key has this value: a number that is higher than that of each value before',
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
    takesMany: true,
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
    summary: 'Tells which nodes have missed writes that this one keeps for them',
    tips: ['nondeterministic_output'],
    run: hints,
  },
  {
    ...COMMON,
    ...ADMIN,
    name: 'leave',
    arity: 2,
    complexity: 'O(1); handing over goes on behind it',
    summary: 'Makes this node hand over all that it holds, leave the cluster and stop',
    run: leave,
  },
  {
    ...COMMON,
    ...KEY,
    name: 'owners',
    arity: 3,
    flags: ['readonly', 'stale'],
    complexity: 'O(N) where N is the number of nodes',
    summary: 'Tells which nodes a key belongs to, and which of them can be reached',
    tips: ['nondeterministic_output'],
    run: owners,
  },
  {
    ...COMMON,
    ...ADMIN,
    name: 'status',
    arity: 2,
    flags: ['admin', 'noscript', 'skip_slowlog', 'no_multi', 'stale'],
    complexity: 'O(N) where N is the number of nodes, all of which are asked',
    summary: 'Tells as JSON whether all is well, as `cartwheel status` does, and who has which partition',
    tips: ['nondeterministic_output'],
    run: status,
  },
  {
    ...COMMON,
    ...ADMIN,
    name: 'strict',
    arity: -2,
    complexity: 'O(P) where P is the number of partitions',
    summary: 'Tells how strict keyspaces stand. RESET gives them new voters, after a majority was lost for good',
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
    summary: 'Tells how the comparison of replicas stands, or compares one partition now, or with ALL every partition',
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
    summary: 'Tells how far the transfers of partitions to and from this node are',
    tips: ['nondeterministic_output'],
    run: transfers,
  },
  {
    ...COMMON,
    ...KEY,
    name: 'versions',
    arity: 3,
    flags: ['readonly', 'noscript', 'stale'],
    // Hashes of values: short ones can be guessed.
    keys: { ...KEY_PLACE, flags: ['RO', 'access'] },
    complexity: 'O(N) where N is the number of nodes, all of which are asked',
    summary: 'Tells what each node holds of a key, and where they differ',
    tips: ['nondeterministic_output'],
    run: versions,
  },
  ...insightSubcommands,
  { ...COMMON, ...HELP_ROW, arity: 2, flags: ['loading', 'stale'] },
];

export const dynamoCommands: readonly CommandRow[] = [
  {
    ...COMMON,
    name: 'dynamo',
    arity: -2,
    flags: [],
    complexity: 'Depends on subcommand.',
    summary: 'About where a key is, what its replicas hold, and how nodes repair and move data',
    subcommands,
    run: runSubcommand,
  },
];
