import type { ConnectionOptions } from 'node:tls';
import { askNode, type Credentials } from '../../client/ask-node.js';
import { nodesIn, statusOf } from './cluster-status.js';
import { answerOf, type NodeAnswer, questions } from './node-answer.js';
import type { ClusterStatus } from './status-fields.js';

/**
 * Asks one node about the cluster, then each node that it names about itself. Uses the same credentials for all, with
 * or without TLS. Rejects if the first node does not answer. If others do not, the status says so.
 */
export async function gatherStatus(
  host: string,
  port: number,
  credentials?: Credentials,
  tls?: ConnectionOptions,
): Promise<ClusterStatus> {
  const address = `${host}:${port}`;
  const view = answerOf(await askNode(host, port, questions('members'), credentials, tls));
  if (typeof view === 'string') throw new Error(`${address}: ${view}`);
  const self = view.info.get('node_id') ?? '';
  const answers = new Map([[self, view]]);
  const others = nodesIn(view).filter(({ id }) => id !== self);
  await Promise.all(
    others.map(async (node) => {
      const nodePort = tls === undefined || node.tlsPort === 0 ? node.port : node.tlsPort;
      const answer = await ownAnswer(node.host, nodePort, credentials, tls);
      if (answer !== undefined) answers.set(node.id, answer);
    }),
  );
  return statusOf(address, view, answers, new Date());
}

/** The answer of one node. Undefined if it can't be reached, or is another node than expected. */
async function ownAnswer(
  host: string,
  port: number,
  credentials?: Credentials,
  tls?: ConnectionOptions,
): Promise<NodeAnswer | undefined> {
  try {
    const answer = answerOf(await askNode(host, port, questions(), credentials, tls));
    return typeof answer === 'string' ? undefined : answer;
  } catch {
    return undefined;
  }
}
