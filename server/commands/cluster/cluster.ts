/** `CLUSTER`, `READONLY`, `READWRITE` and `ASKING`. */

import { slotOf } from '../../../cluster/ring/slots.js';
import { always, type Call, type CommandRow, runSubcommand } from '../command.js';
import { OK, respond, verbatim } from '../reply.js';
import { HELP_ROW } from '../subcommand-help.js';
import { mapOf } from './advertised-map.js';
import { infoText, nodesText } from './cluster-map.js';
import { linksTo, writeShards, writeSlots } from './cluster-replies.js';
import { runCountKeysInSlot, runGetKeysInSlot } from './keys-in-slot.js';
import { forgetRow, meetRow } from './meet-forget.js';
import { knownNodeId } from './membership-changes.js';
import { slotAdminStubs } from './slot-admin-stubs.js';
import { slotStatsRow } from './slot-stats.js';

function runSlots({ server, connection, slot }: Call): void {
  connection.knowsMasters ||= !slot.isDetached;
  writeSlots(slot.out, mapOf(server, connection), connection.isSecure);
  slot.complete();
}

function runShards({ server, connection, slot }: Call): void {
  connection.knowsMasters ||= !slot.isDetached;
  writeShards(slot.out, mapOf(server, connection));
  slot.complete();
}

function runNodes({ server, connection, slot }: Call): void {
  connection.knowsMasters ||= !slot.isDetached;
  respond(slot, verbatim(nodesText(mapOf(server, connection), connection.isSecure)));
}

function runInfo({ server, connection, slot }: Call): void {
  respond(slot, verbatim(infoText(mapOf(server, connection))));
}

function runMyId({ server, slot }: Call): void {
  respond(slot, server.node.membership.self.id);
}

/** `CLUSTER REPLICAS` always returns an empty list, because every node is reported as a master. */
function runReplicas(call: Call): void {
  knownNodeId(call);
  respond(call.slot, []);
}

function runLinks({ server, slot }: Call): void {
  const { membership, peers } = server.node;
  const views = membership.members().flatMap(({ id }) => {
    const view = peers.get(id)?.view();
    return view?.reachable === true ? [{ id, sinceMs: view.sinceMs }] : [];
  });
  respond(slot, views.flatMap(linksTo));
}

function runKeySlot({ args, slot }: Call): void {
  respond(slot, slotOf(args[2]));
}

/** Always 0: failure detection is local, and nodes exchange no failure reports. */
function runCountFailureReports(call: Call): void {
  knownNodeId(call);
  respond(call.slot, 0);
}

/** Any node can read and write any key, so `READONLY` and `READWRITE` only change a flag in `CLIENT LIST`. */
function runReadonly({ connection, slot }: Call): void {
  if (!slot.isDetached) connection.isReadonly = true;
  respond(slot, OK);
}

function runReadwrite({ connection, slot }: Call): void {
  if (!slot.isDetached) connection.isReadonly = false;
  respond(slot, OK);
}

/** A no-op, because Cartwheel never sends `ASK` redirects. */
const runAsking = always(OK);

const SUBCOMMANDS: readonly CommandRow[] = [
  {
    name: 'count-failure-reports',
    complexity: 'At most O(N) for N nodes',
    summary: 'Count the reports that a node is down',
    run: runCountFailureReports,
  },
  {
    name: 'countkeysinslot',
    complexity: 'O(N) where N is the number of local keys in the partition of the slot',
    summary: "Count this node's keys in a slot",
    run: runCountKeysInSlot,
  },
  forgetRow,
  {
    name: 'getkeysinslot',
    complexity: 'O(N) where N is the number of local keys in the partition of the slot',
    summary: 'Return local key names in the specified hash slot',
    run: runGetKeysInSlot,
  },
  {
    name: 'info',
    complexity: 'O(P) where P is the number of partitions',
    summary: 'Provides info about Redis Cluster node state',
    run: runInfo,
  },
  {
    name: 'keyslot',
    complexity: 'O(B) for a key of B bytes',
    summary: 'Returns the hash slot of the specified key',
    run: runKeySlot,
  },
  meetRow,
  {
    name: 'myid',
    summary: 'Identify this node by its id',
    run: runMyId,
  },
  {
    name: 'nodes',
    complexity: 'O(P) where P is the number of partitions',
    summary: 'Get Cluster config for the node',
    run: runNodes,
  },
  {
    name: 'shards',
    complexity: 'O(P) where P is the number of partitions',
    summary: 'Get array of cluster slots to node mappings',
    run: runShards,
  },
  {
    name: 'slots',
    complexity: 'O(P) where P is the number of partitions',
    summary: 'Get array of Cluster slot to node mappings',
    run: runSlots,
  },
  { name: 'myshardid', summary: 'Returns the shard id, which equals the node id', run: runMyId },
  { name: 'links', summary: 'Lists the links to other nodes', run: runLinks },
  { name: 'replicas', summary: 'Returns an empty list: all nodes are masters', run: runReplicas },
  { name: 'slaves', summary: 'Returns an empty list: all nodes are masters', run: runReplicas },
  slotStatsRow,
  ...slotAdminStubs,
  HELP_ROW,
];

export const clusterCommands: readonly CommandRow[] = [
  {
    name: 'cluster',
    complexity: 'See each subcommand',
    summary: 'Present the ring to Redis Cluster clients, and add or remove nodes',
    subcommands: SUBCOMMANDS,
    run: runSubcommand,
  },
  { name: 'readonly', summary: 'Accepted for cluster clients; every node already serves reads', run: runReadonly },
  { name: 'readwrite', summary: 'Undo READONLY', run: runReadwrite },
  { name: 'asking', summary: 'Sent by cluster clients after an -ASK redirect', run: runAsking },
];
