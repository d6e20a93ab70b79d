/** Connects to the node that the user named or, if it is down, to another node of its cluster. */

import type { NodeAddress } from '../../client/connection-options.js';
import { readInfo } from '../../client/info-text.js';
import { NodeClient } from '../../client/node-client.js';
import { nodesIn } from '../../monitoring/status/cluster-status.js';

const CONNECT_MS = 10_000;

export class TargetNodes {
  readonly #named: NodeAddress;
  #members: readonly NodeAddress[] = [];

  constructor(named: NodeAddress) {
    this.#named = named;
  }

  /** Rejects with the error of the named node if no node can be reached. */
  async open(): Promise<NodeClient> {
    const errors: unknown[] = [];
    for (const address of [this.#named, ...this.#members]) {
      try {
        return await this.#connect(address);
      } catch (error) {
        errors.push(error);
      }
    }
    throw errors[0];
  }

  async #connect(address: NodeAddress): Promise<NodeClient> {
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(), CONNECT_MS);
    try {
      const client = await NodeClient.open(address, late.signal);
      const info = readInfo(String(await client.call('INFO', 'members')));
      const members = nodesIn({ info, transfers: undefined, users: undefined }).map(({ host, port, tlsPort }) => ({
        ...address,
        host,
        port: address.tls === undefined ? port : tlsPort,
      }));
      if (members.length > 0) this.#members = members.filter(({ port }) => port !== 0);
      return client;
    } finally {
      clearTimeout(timer);
    }
  }
}
