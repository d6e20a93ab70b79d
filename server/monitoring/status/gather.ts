import type { ConnectionOptions } from 'node:tls';
import type { Credentials } from '../../client/connection-options.js';
import { queryNode } from '../../client/query-node.js';
import { nodesIn, statusOf } from './cluster-status.js';
import { type NodeResponse, parseResponse, statusCommands, VIEW_SECTIONS } from './node-response.js';
import type { ClusterStatus } from './status-fields.js';

export interface Gathered {
  /** The response of the first node, which includes its view of the cluster. */
  readonly view: NodeResponse;
  /** All responses, by node id. */
  readonly responses: ReadonlyMap<string, NodeResponse>;
}

/** Rejects if the given node does not respond. Other unresponsive nodes are flagged in the status. */
export async function gatherStatus(
  host: string,
  port: number,
  credentials?: Credentials,
  tls?: ConnectionOptions,
): Promise<ClusterStatus> {
  const { view, responses } = await gatherResponses(host, port, credentials, tls);
  return statusOf(`${host}:${port}`, view, responses, new Date());
}

/**
 * Fetches the member list from one node, then queries each member, with the same credentials and TLS settings. Rejects
 * if the first node does not respond.
 */
export async function gatherResponses(
  host: string,
  port: number,
  credentials?: Credentials,
  tls?: ConnectionOptions,
): Promise<Gathered> {
  const address = `${host}:${port}`;
  const view = parseResponse(await queryNode(host, port, statusCommands(...VIEW_SECTIONS), credentials, tls));
  if (typeof view === 'string') throw new Error(`${address}: ${view}`);
  const self = view.info.get('node_id') ?? '';
  const responses = new Map([[self, view]]);
  const others = nodesIn(view).filter(({ id }) => id !== self);
  await Promise.all(
    others.map(async (node) => {
      const nodePort = tls === undefined || node.tlsPort === 0 ? node.port : node.tlsPort;
      const response = await queryMember(node.host, nodePort, credentials, tls);
      if (response !== undefined) responses.set(node.id, response);
    }),
  );
  return { view, responses };
}

/** Returns undefined if the address is unreachable or does not respond as a Cartwheel node. */
async function queryMember(
  host: string,
  port: number,
  credentials?: Credentials,
  tls?: ConnectionOptions,
): Promise<NodeResponse | undefined> {
  try {
    const response = parseResponse(await queryNode(host, port, statusCommands(), credentials, tls));
    return typeof response === 'string' ? undefined : response;
  } catch {
    return undefined;
  }
}
