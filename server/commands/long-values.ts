/**
 * HOT PATH. The long strings and documents that this node has had to fetch for a read of a small part. Further such
 * reads run at the key's leader, which sends only the reply. So do the reads of a large collection that this node does
 * not replicate: in a pipeline, each would otherwise wait for a quorum read of its own.
 */
import { toRead } from '../../cluster/executor/locked-key.js';
import type { ClusterNode } from '../../cluster/node.js';
import { isPrimary } from '../../cluster/quorum/key-placement.js';
import type { Address } from '../../cluster/ring/address.js';
import type { Session } from '../../cluster/routing/session.js';
import type { ObjectBytes } from '../../cluster/versioning/codec.js';
import type { JobContext } from '../net/connection/job-context.js';

const OBJECT_BYTES_MIN = 32 * 1024;
/** The reply must be smaller than the object by this factor. */
const SAVING_MIN = 4;
const KEYS_MAX = 10_000;
/** A read at the leader does not reveal that a value has become short, so all are forgotten after this time. */
const REMEMBERED_US = 10_000_000;

export class LongValues {
  /** By address name. */
  readonly #kinds = new Map<string, 'value' | 'collection'>();
  #untilUs = 0;

  constructor(private readonly node: Pick<ClusterNode, 'clock' | 'keyspaces' | 'routes'>) {}

  noteRead(address: Address, object: ObjectBytes | undefined, replyBytes: number): void {
    if (object === undefined || object.length < Math.max(OBJECT_BYTES_MIN, SAVING_MIN * replyBytes)) return;
    this.#note(address, 'value');
  }

  noteCollection(address: Address): void {
    this.#note(address, 'collection');
  }

  #note(address: Address, kind: 'value' | 'collection'): void {
    if (this.#kinds.size >= KEYS_MAX || isPrimary(this.node, address)) return;
    if (this.#kinds.size === 0) this.#untilUs = this.node.clock.monotonicUs() + REMEMBERED_US;
    this.#kinds.set(address.name, kind);
  }

  /** False while a primary is down or catching up, because a plain read needs no leader, and if no job can be sent. */
  isReadAtLeader(session: Session, job: JobContext, address: Address, readsElements = false): boolean {
    if (this.#kinds.size === 0 || job.isNested || job.holdsLocks) return false;
    if (this.node.clock.monotonicUs() > this.#untilUs) this.#kinds.clear();
    const kind = this.#kinds.get(address.name);
    if (kind === undefined || (kind === 'collection' && !readsElements) || !session.hasAllPrimaries(address))
      return false;
    return session.forwardingOf([toRead(address)]) === 'leader';
  }
}
