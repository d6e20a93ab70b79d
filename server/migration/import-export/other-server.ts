import type { NodeAddress } from '../../client/connection-options.js';
import type { NodeClient } from '../../client/node-client.js';

/** Explains a refused Cartwheel command: rejects if `INFO` shows that the server is something else, such as a Redis. */
export async function refuseOtherServer(client: NodeClient, { host, port }: NodeAddress): Promise<void> {
  const info = await client.call('INFO', 'server');
  if (Buffer.isBuffer(info) && !info.includes('cartwheel_version:')) {
    throw new Error(`${host}:${port} is not a Cartwheel node: --host and --port (-p) must name a node of the cluster`);
  }
}
