/** `DYNAMO ROUTES [LINK token] [sha …]`: what `cartwheel/ioredis` needs to send commands to their leaders. */

import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { isLinearizable } from '../../../cluster/quorum/linearizable.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import type { RoutesReply, ScriptTraits } from '../../client/ioredis/routes.js';
import { usesOnlyDeclaredKeys } from '../../scripting/declared-keys.js';
import { parseScriptShebang } from '../../scripting/shebang.js';
import { keyword } from '../arguments/words.js';
import { hasFullOrder } from '../barriers/full-order.js';
import type { Call, CommandRow } from '../command.js';
import { fail } from '../command-error.js';
import type { Server } from '../server.js';

const SCRIPTS_MAX = 64;
const TOKEN = /^[\w-]{1,64}$/;

function run(call: Call): void {
  const { server, connection, job, args, slot } = call;
  const isLink = args.length > 2 && keyword(args[2]) === 'LINK';
  const shas = args.slice(isLink ? 4 : 2).map((sha) => sha.toString('latin1').toLowerCase());
  if (shas.length > SCRIPTS_MAX) fail(`ERR DYNAMO ROUTES takes at most ${SCRIPTS_MAX} scripts`);
  if (isLink) connection.closingNotice = closingNotice(args[3]?.toString('latin1') ?? '');
  const { membership, portRegistry, routes, patterns, keyspaces } = server.node;
  const members = membership.nodes();
  const indexes = new Map(members.map(({ id }, index) => [id, index]));
  const reply: RoutesReply = {
    id: membership.self.id,
    db: job.selected,
    user: job.user.name,
    protocol: connection.resp,
    maySpread: maySpread(call),
    nodes: members.map((member) => {
      const { plain, tls } = portRegistry.portsOf(member);
      return { id: member.id, host: member.host, port: connection.isSecure ? tls : plain };
    }),
    partitions: routes.partitionCount,
    patterns: patterns.patterns,
    keyspaces: keyspaces.rows().map((row) => ({ prefix: row.prefix, leaders: leadersOf(server, row, indexes) })),
    scripts: Object.fromEntries(shas.map((sha) => [sha, traitsOf(server, sha)])),
  };
  slot.out.bulk(Buffer.from(JSON.stringify(reply)));
  slot.complete();
}

/** The token tells the notice from an error that a script returns. */
function closingNotice(token: string): string {
  if (!TOKEN.test(token)) fail('ERR LINK takes a token of 1 to 64 letters, digits, hyphens or underscores');
  return `-CLOSING ${token} no further command of this connection has run\r\n`;
}

/**
 * False if the connection has state that affects commands on keys, which other connections would lack. Also while
 * commands emit keyspace events, which keep their order only if one node publishes them all.
 */
function maySpread(call: Call): boolean {
  const { tracker, subscriptions, follows, isNoTouch, isMonitor } = call.connection;
  const hasState = (tracker ?? subscriptions ?? follows) !== undefined || isNoTouch || isMonitor;
  const { events, node } = call.server;
  return !hasState && !hasFullOrder(call) && !events.isOn && node.ordersWrites;
}

function leadersOf({ node }: Server, keyspace: KeyspaceRow, indexes: ReadonlyMap<NodeId, number>): number[] {
  if (!keyspace.strict && !isLinearizable(keyspace, node.routes.placement(0 as Partition, keyspace.n))) return [];
  return Array.from({ length: node.routes.partitionCount }, (_, partition) => {
    const leader = node.leadership.leaderOf(partition as Partition, keyspace);
    return (leader && indexes.get(leader.id)) ?? -1;
  });
}

function traitsOf({ node, commands }: Server, sha: string): ScriptTraits | undefined {
  const text = node.scripts.get(sha);
  const heading = text && parseScriptShebang({ sha, text });
  if (typeof heading !== 'object') return undefined;
  return {
    usesOnlyDeclaredKeys: usesOnlyDeclaredKeys(heading.script, commands),
    mayPublish: /['"[]s?publish['"\]]/i.test(heading.script.text.toString('latin1')),
  };
}

export const routesRow: CommandRow = {
  name: 'routes',
  group: 'cluster',
  categories: ['@slow', '@connection'],
  since: '1.3.0',
  arity: -2,
  flags: ['noscript', 'no_multi', 'stale'],
  complexity: 'O(P) per keyspace, where P is the number of partitions',
  summary: 'Returns the leaders of all keys and the traits of the given scripts, as JSON',
  tips: ['nondeterministic_output'],
  arguments: [
    { name: 'token', type: 'string', token: 'LINK', flags: ['optional'] },
    { name: 'sha1', type: 'string', flags: ['optional', 'multiple'] },
  ],
  run,
};
