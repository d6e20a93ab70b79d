/** `DYNAMO STATUS`: the report of `cartwheel status`, collected over peer links. */
import type { Partition } from '../../../cluster/ring/slots.js';
import { readInfo } from '../../client/info-text.js';
import type { NodeView, RingReport, SearchView, StatusReport } from '../../monitoring/cluster/status-report.js';
import { statusOf } from '../../monitoring/status/cluster-status.js';
import { faultsOf, remediesOf } from '../../monitoring/status/faults.js';
import { type NodeResponse, SECTIONS, VIEW_SECTIONS } from '../../monitoring/status/node-response.js';
import type { NodeStatus } from '../../monitoring/status/status-fields.js';
import { mapOf } from '../cluster/advertised-map.js';
import { infoText as clusterInfoText } from '../cluster/cluster-map.js';
import type { Call } from '../command.js';
import { infoText } from '../info/info.js';
import type { Server } from '../server.js';
import { transferFields } from './dynamo-transfers.js';
import { replyWithReport } from './report-reply.js';

const QUERY = 'status';

/** One node's response to the status query. */
interface NodeReport {
  readonly info: string;
  readonly transfers: unknown;
  /** Null if the node's ACL users are local rather than replicated. */
  readonly users: readonly (readonly [name: string, rules: string])[] | null;
  readonly view: NodeView;
}

/** Starts serving status queries from other nodes. */
export function registerStatusHandler(server: Server): void {
  server.allNodes.handle(QUERY, (): NodeReport => {
    const { node, access, config } = server;
    return {
      info: infoText(server, SECTIONS),
      transfers: node.transfers().map((transfer) => transferFields({ ...transfer, member: undefined }).flat()),
      users: config.clusterUsers ? access.users.all().map((user) => [user.name, user.describe()]) : null,
      view: viewOf(server),
    };
  });
}

export function status(call: Call): void {
  replyWithReport(call, reportOf(call.server));
}

async function reportOf(server: Server): Promise<StatusReport> {
  const { responses: reports, unsupported } = await server.allNodes.query<NodeReport>(QUERY);
  const { id, host, port } = server.node.membership.self;
  const answers = new Map<string, NodeResponse>([...reports].map(([node, answer]) => [node, parseReport(answer)]));
  const ofCluster = readInfo(`${infoText(server, VIEW_SECTIONS)}${clusterInfoText(mapOf(server))}`);
  const view = { info: new Map([...(answers.get(id)?.info ?? []), ...ofCluster]), transfers: [], users: undefined };
  const known = statusOf(`${host}:${port}`, view, answers, new Date(server.clock.nowMs()));
  // Older nodes send an empty response, which still proves they are up.
  const nodes = known.nodes.map((node) =>
    unsupported.some((one) => one === node.id) ? { ...node, answered: true } : node,
  );
  const facts = { ...known, nodes };
  const views = Object.fromEntries([...reports].map(([node, answer]) => [node, answer.view]));
  return { ...facts, faults: faultsOf(facts), remedies: remediesOf(facts), ring: ringOf(server, nodes), views };
}

function parseReport({ info, transfers, users }: NodeReport): NodeResponse {
  return { info: readInfo(info), transfers, users: users === null ? undefined : new Map(users) };
}

function viewOf({ node, statistics, clients, config, search }: Server): NodeView {
  const { counters } = node;
  return {
    unreached: [...node.peers.values()].filter((peer) => !peer.reachable()).map(({ id }) => id),
    hints: node.hints.byTarget().flatMap(({ target, count }) => (count > 0 ? { node: target, count } : [])),
    commandsPerSecond: statistics.opsPerSecond,
    clients: clients.count,
    consolePort: config.consolePort,
    repaired: counters.read_repairs + counters.exchange_keys_pushed + counters.exchange_keys_pulled,
    ...(search.registry.list().length > 0 && { search: searchViewOf(search) }),
  };
}

/** Omits the names of indexes, which the user may not be allowed to list. */
function searchViewOf({ indexes }: Server['search']): SearchView {
  const { documents, bytes, bytesMax, backlog, building, overLimit } = indexes.statistics();
  return { documents, bytes, bytesMax, backlog, building, overLimit: overLimit.length };
}

function ringOf({ node }: Server, nodes: readonly NodeStatus[]): RingReport {
  const indexOf = new Map(nodes.map(({ id }, index) => [id, index]));
  const { owners } = node.membership.ring();
  const { n } = node.keyspaces.of('');
  const moving: number[] = [];
  const { short } = node.copies.missing();
  for (let partition = 0; partition < owners.length; partition++) {
    const placement = node.routes.placement(partition as Partition, n);
    if (placement.receivers > 0) moving.push(partition);
  }
  return { owners: owners.map((owner) => indexOf.get(owner) ?? -1), moving, short };
}
