/** A keyspace walk on a scripted node. The local replica is real; the test supplies the responses of peers. */

import { type KeyspaceRow, Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import type { QuorumDependencies } from '../../../../../cluster/quorum/dependencies.js';
import { deriveKeys } from '../../../../../cluster/replicated-config/cluster-keys.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { KeyspaceWalk } from '../../../../../cluster/services/scan/keyspace-walk.js';
import type { ScanPage } from '../../../../../cluster/services/scan/page.js';
import { encodeScanResponse } from '../../../../../cluster/services/scan/page.js';
import { HASH_MAX, hashOfCluster } from '../../../../../cluster/services/scan/scan-position.js';
import { ScanResponder } from '../../../../../cluster/services/scan/scan-responder.js';
import { KeyWindows } from '../../../../../cluster/services/scan/windows.js';
import type { FakePeer } from '../../../fake-peer.js';
import { ScriptedNode, type ScriptedOptions } from '../../../scripted-node.js';

const hashOf = hashOfCluster(deriveKeys('a secret of some length', 0).scan);
const WALK_MS = 60_000;

export const FIRST_PARTITION = 0 as Partition;

export class ScriptedScan {
  readonly node: QuorumDependencies;
  readonly responder: ScanResponder;
  readonly walk: KeyspaceWalk;

  private constructor(
    readonly scripted: ScriptedNode,
    keyspaces: Keyspaces,
  ) {
    this.node = { ...scripted.node, keyspaces };
    const { world, replica, routes } = this.node;
    this.responder = new ScanResponder(world, replica, keyspaces, routes, new KeyWindows(world, replica, hashOf));
    this.walk = new KeyspaceWalk(this.node, this.responder, scripted.core.openSession(), { has: () => true });
  }

  /** @param rows keyspaces in addition to the default one from `options` */
  static async open(options: ScriptedOptions = {}, rows: readonly KeyspaceRow[] = []): Promise<ScriptedScan> {
    const scripted = await ScriptedNode.open(options);
    return new ScriptedScan(scripted, new Keyspaces([...scripted.node.keyspaces.rows(), ...rows]));
  }

  /** Advances time until the promise settles. */
  settled<T>(promise: Promise<T>): Promise<T> {
    return this.scripted.world.timers.until(promise, WALK_MS);
  }
}

/** Builds a scan page, by default up to the end of the partition: `key` is a live key, `-key` a tombstone. */
export function pageOf(words: string, upTo: number = HASH_MAX): ScanPage {
  const rows = words
    .split(' ')
    .filter((word) => word !== '')
    .map((word) => ({ key: word.replace(/^-/, ''), isLive: !word.startsWith('-') }))
    .map(({ key, isLive }) => ({ hash: hashOf(key), key, isLive }));
  return { rows: rows.sort((a, b) => a.hash - b.hash), upTo };
}

/** Answers the peer's latest query with one page, or undefined, per requested partition. */
export function replyPages(peer: FakePeer, ...pages: (ScanPage | undefined)[]): void {
  peer.queries.at(-1)?.reply(encodeScanResponse(pages));
}
