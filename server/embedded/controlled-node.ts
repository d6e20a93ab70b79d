/** The node's side of `start()`: a server that obeys its parent process, and ends with it. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { ClusterNode } from '../../cluster/node.js';
import type { NodeId } from '../../cluster/ring/ring.js';
import type { AdvancePhase } from '../../cluster/services/time-advance.js';
import type { Config } from '../config/config.js';
import { filesOnDisk } from '../config/config-files.js';
import { loadConfig } from '../config/load-config.js';
import { decodeUtf8 } from '../config/text-lines.js';
import { endpointText } from '../net/endpoint.js';
import type { FaultInjection } from '../net/fault-injection/fault-injection.js';
import type { RunningServer } from '../process/run-server.js';
import { serve } from '../process/serve.js';
import { type NodeAddress, type NodeControl, type Request, type Response, STOP } from './messages.js';

const POLL_MS = 10;
/** `settle` fails after this long without progress. */
const STUCK_MS_MAX = 60_000;
/** The longest delay of a timer. */
const FOREVER_MS = 2 ** 31 - 1;

export function obeyParent(): void {
  const node = new ControlledNode();
  // Until the node serves, nothing handles the signal.
  const stop = (): unknown => process.emit('SIGTERM', 'SIGTERM') || process.exit(0);
  // The callback takes the error if the parent has gone.
  const respond = (response: Response): unknown => process.send?.(response, () => undefined);
  process.on('disconnect', stop);
  if (!process.connected) stop();
  process.on('message', (request: Request | typeof STOP) => {
    if (request === STOP) return void stop();
    const { id, method, args } = request;
    const running: Promise<unknown> = Reflect.apply(node[method], node, args);
    running.then(
      (result) => respond({ id, result }),
      (error: Error) => respond({ id, error: error.message }),
    );
  });
}

class ControlledNode implements NodeControl {
  #server: RunningServer | undefined;
  #faults: FaultInjection | undefined;
  #separated: readonly NodeId[] = [];

  async check(argv: readonly string[]): Promise<NodeAddress> {
    const config = loadConfig({ argv, environment: {}, files: filesOnDisk });
    const { announceHost: host, clientPort: port, peerPort, zone } = config;
    return { url: urlOf(config), host, port, peer: `${endpointText(host, port)}@${peerPort}${zone && `/${zone}`}` };
  }

  async serve(argv: readonly string[], separated: readonly NodeId[], advancedMs: number): Promise<NodeId> {
    const takeFaults = (faults: FaultInjection): void => {
      this.#faults = faults;
      void this.cutOff(separated);
    };
    this.#server = await serve(argv, {}, { takeFaults, advancedMs });
    return this.#server.node.membership.self.id;
  }

  async load(path: string): Promise<void> {
    const { loadRdb } = await import('./load-rdb.js');
    await loadRdb(this.#running(), path);
  }

  async checkOwned(own: readonly NodeId[]): Promise<void> {
    const { membership, sites } = this.#running().node;
    const other = membership.nodes().find(({ id }) => !own.includes(id));
    if (other === undefined && !sites?.isLinked) return;
    const who = other === undefined ? 'a linked site' : `the node at ${endpointText(other.host, other.peerPort)}`;
    throw new Error(`advanceTime() cannot move the time of ${who}, which this start() has not started`);
  }

  async prepareAdvance(totalMs: number, pendingPath: string): Promise<void> {
    await this.#running().node.timeAdvance.prepare(totalMs, () => !existsSync(pendingPath));
  }

  async advance(phase: AdvancePhase): Promise<void> {
    await this.#running().node.timeAdvance.run(phase);
  }

  async cutOff(separated: readonly NodeId[]): Promise<void> {
    for (const id of separated) this.#faults?.dropPeer(id, 'both', FOREVER_MS);
    for (const id of this.#separated) if (!separated.includes(id)) this.#faults?.dropPeer(id, 'both', 0);
    this.#separated = separated;
  }

  async settle(present: readonly NodeId[], absent: readonly NodeId[]): Promise<void> {
    const { node } = this.#running();
    const seen = new Set<string>();
    for (let progressMs = 0; ; await pause(POLL_MS)) {
      const obstacle = obstacleOf(node, present, absent);
      if (obstacle === undefined) return;
      if (!seen.has(obstacle)) progressMs = performance.now();
      seen.add(obstacle);
      if (performance.now() - progressMs > STUCK_MS_MAX) throw new Error(`the cluster does not settle: ${obstacle}`);
    }
  }

  #running(): RunningServer {
    assert(this.#server !== undefined, 'the node has not started');
    return this.#server;
  }
}

function obstacleOf(node: ClusterNode, present: readonly NodeId[], absent: readonly NodeId[]): string | undefined {
  if (!present.every((id) => node.isReachable(id))) return 'another node cannot be reached';
  if (absent.some((id) => node.isReachable(id))) return 'an absent node still counts as reachable';
  if (absent.length > 0) return undefined;
  const unready = node.readiness.check();
  if (unready !== undefined) return unready.reason;
  const hints = present.reduce((sum, id) => sum + (node.hints.hintCountFor(id) ?? 1), 0);
  if (hints > 0) return `${hints} hints are not delivered`;
  const { short } = node.copies.missing();
  return short.length > 0 ? `${short.length} partitions lack a copy` : undefined;
}

function urlOf(config: Config): string {
  const { announceHost, clientPort, dir, foreign, port, requirepass } = config;
  if (clientPort === 0) return `unix://${resolve(dir, decodeUtf8(foreign.unixsocket ?? ''))}`;
  const password = requirepass && `default:${encodeURIComponent(Buffer.from(requirepass, 'latin1').toString())}@`;
  return `${port === 0 ? 'rediss' : 'redis'}://${password}${endpointText(announceHost, clientPort)}`;
}
