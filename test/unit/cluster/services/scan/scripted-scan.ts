/** A walk of a scripted node: its own replica answers as it does, peers answer as the test says. */

import { type KeyspaceRow, Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import type { QuorumDependencies } from '../../../../../cluster/quorum/dependencies.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { KeyspaceWalk } from '../../../../../cluster/services/scan/keyspace-walk.js';
import type { ScanPage } from '../../../../../cluster/services/scan/page.js';
import { encodeScanResponse } from '../../../../../cluster/services/scan/page.js';
import { HASH_MAX, hashOfCluster } from '../../../../../cluster/services/scan/scan-position.js';
import { ScanResponder } from '../../../../../cluster/services/scan/scan-responder.js';
import { KeyWindows } from '../../../../../cluster/services/scan/windows.js';
import type { FakePeer } from '../../../fake-peer.js';
import { ScriptedNode, type ScriptedOptions } from '../../../scripted-node.js';
import { PARTITIONS } from '../../storage/replica/opened-replica.js';

const hashOf = hashOfCluster('a secret of some length');
const WALK_MS = 60_000;

export const FIRST_PARTITION = 0 as Partition;

export class ScriptedScan {
  readonly node: QuorumDependencies;
  readonly answers: ScanResponder;
  readonly walk: KeyspaceWalk;

  private constructor(
    readonly scripted: ScriptedNode,
    keyspaces: Keyspaces,
  ) {
    this.node = { ...scripted.node, keyspaces };
    const { world, replica } = this.node;
    this.answers = new ScanResponder(world, replica, keyspaces, PARTITIONS, new KeyWindows(world, replica, hashOf));
    this.walk = new KeyspaceWalk(this.node, this.answers, scripted.core.openSession());
  }

  /** `rows`: further keyspaces beside the default one of `options`. */
  static async open(options: ScriptedOptions = {}, rows: readonly KeyspaceRow[] = []): Promise<ScriptedScan> {
    const scripted = await ScriptedNode.open(options);
    return new ScriptedScan(scripted, new Keyspaces([...scripted.node.keyspaces.rows(), ...rows]));
  }

  /** Lets time pass until the promise is settled. */
  settled<T>(promise: Promise<T>): Promise<T> {
    return this.scripted.world.timers.until(promise, WALK_MS);
  }
}

/** What a replica says of the rest of a partition: `key` is there, `-key` was deleted. */
export function pageOf(words: string, upTo: number = HASH_MAX): ScanPage {
  const rows = words
    .split(' ')
    .filter((word) => word !== '')
    .map((word) => ({ key: word.replace(/^-/, ''), isLive: !word.startsWith('-') }))
    .map(({ key, isLive }) => ({ hash: hashOf(key), key, isLive }));
  return { rows: rows.sort((a, b) => a.hash - b.hash), upTo };
}

/** The peer answers the last question that it was sent: a page for each partition asked for, or undefined. */
export function replyPages(peer: FakePeer, ...pages: (ScanPage | undefined)[]): void {
  peer.queries.at(-1)?.reply(encodeScanResponse(pages));
}
