/**
 * Tracks which releases may open this data directory and which may connect to this node. Uses three u16 metadata rows:
 *
 * - `format`: the store layout (see `../storage/disk/layout.ts`). Releases that do not support it refuse to open the
 *   directory.
 * - `spoken`: the peer protocol version of the last finalized upgrade, if any. Lower versions are refused.
 * - `histories`: present once the node writes siblings with histories, which no linked site may be too old for.
 *
 * A new directory starts with the latest format. A directory written by an older release keeps its format number until
 * the cluster upgrade is finalized, so a downgrade is possible until then.
 */
import type { PeerSet } from '../membership/peers.js';
import type { Log } from '../ports/log.js';
import { type Store, StoreError } from '../ports/store.js';
import { DISK_FORMAT, DISK_FORMAT_MIN, STORAGE_KIND, storageKey } from '../storage/disk/layout.js';
import { readRow, writeRows } from '../storage/disk/store-calls.js';
import { VERSION_BATCHES, VERSION_MAX, VERSION_MIN, VERSION_RECORDS, VERSION_SITES } from '../wire/versions.js';

const FORMAT_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'format');
const FINALIZED_VERSION_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'spoken');
const HISTORIES_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'histories');
/** The protocol versions at which an upgrade can be finalized, with the disk format that each enables. */
const FORMAT_BY_VERSION: ReadonlyMap<number, number> = new Map([
  [VERSION_BATCHES, 9],
  [VERSION_SITES, 10],
  [VERSION_RECORDS, DISK_FORMAT],
  [VERSION_MAX, DISK_FORMAT],
]);

export class Upgrade {
  readonly #store: Store;
  readonly #log: Log;
  readonly #versionMax: number;
  readonly #formatAtStart: number;
  /** The version of the last finalized upgrade, or 0 if there was none. May be below `VERSION_MIN`. */
  #finalizedVersion: number;
  /** Value of the `spoken` row, which follows `#finalizedVersion`. */
  #storedVersion: number;
  #writesHistories = false;
  #onCommitRecords: (() => void) | undefined;

  private constructor(store: Store, log: Log, format: number, spoken: number, versionMax: number) {
    this.#store = store;
    this.#log = log;
    this.#finalizedVersion = spoken;
    this.#storedVersion = spoken;
    this.#formatAtStart = format;
    this.#versionMax = Math.max(versionMax, this.versionMin);
  }

  /**
   * Call before reading anything else from the store. `versionMax` caps the peer protocol version. Rejects with
   * `StoreError` if the store fails or the directory needs a different release.
   */
  static async open(store: Store, log: Log, versionMax: number): Promise<Upgrade> {
    const rows = await Promise.all(
      [FORMAT_KEY, FINALIZED_VERSION_KEY, HISTORIES_KEY].map((key) => readRow(store, key)),
    );
    const [format, spoken = 0, histories] = rows.map((row) => row?.readUInt16LE(0));
    const error = compatibilityError(format ?? DISK_FORMAT, spoken);
    if (error !== undefined) throw new StoreError(error);
    // Write the format before any other row, so that an older release cannot misread the data.
    if (format === undefined) await writeRows(store, [{ key: FORMAT_KEY, value: u16(DISK_FORMAT) }], false);
    const upgrade = new Upgrade(store, log, format ?? DISK_FORMAT, spoken, versionMax);
    upgrade.#writesHistories = histories !== undefined;
    const fields = { asked: versionMax, spoken: upgrade.#versionMax };
    if (versionMax < upgrade.versionMin) {
      const effect =
        spoken === VERSION_MAX
          ? 'has no effect: that version is no longer spoken, and the option does not keep a downgrade to it possible'
          : 'is too low: this node speaks the lowest supported version, and its upgrade does not end until the option is removed';
      log.warn(fields, `protocol-version-max ${effect}`);
    } else if (versionMax < VERSION_MAX) {
      log.warn(
        fields,
        'protocol-version-max prevents the cluster upgrade from being finalized: remove it once all nodes are upgraded',
      );
    }
    return upgrade;
  }

  /** The lowest version of the peer protocol that this node speaks now. */
  get versionMin(): number {
    return Math.max(this.#finalizedVersion, VERSION_MIN);
  }

  /** Whether every node speaks at least protocol 13. */
  get isFinalized(): boolean {
    return this.#finalizedVersion >= VERSION_BATCHES;
  }

  /** Whether releases that know nothing of sites can neither connect to this node nor open its directory. */
  get supportsSites(): boolean {
    return this.#storedVersion >= VERSION_SITES;
  }

  /** Whether the directory is marked so that no release before format 11 opens it. */
  get hasLatestFormat(): boolean {
    return this.#formatAtStart === DISK_FORMAT || this.#storedVersion >= VERSION_RECORDS;
  }

  /** Whether every node speaks at least protocol 15. */
  get hasCommitRecords(): boolean {
    return this.#finalizedVersion >= VERSION_RECORDS;
  }

  /** Whether every node speaks at least protocol 16. */
  get hasOrdering(): boolean {
    return this.#finalizedVersion >= VERSION_MAX;
  }

  /** Whether writes record their history and merge by it. Until then, they are written and merged as in format 10. */
  get writesHistories(): boolean {
    return this.#writesHistories;
  }

  /** Call once every node of every site speaks protocol 15. It cannot be undone. */
  beginHistories(): void {
    if (this.#writesHistories) return;
    this.#writesHistories = true;
    this.#store.write([{ key: HISTORIES_KEY, value: u16(1) }], true, (error) => {
      if (error !== undefined) this.#log.warn({ reason: error.message }, 'could not persist the change of format');
    });
  }

  /**
   * Finalizes the highest version that all other nodes use, once they are reachable or one has finalized it. Calls
   * `onCommitRecords` once that is 15 or later.
   */
  watch(peers: PeerSet, onCommitRecords: () => void = () => this.beginHistories()): void {
    if (this.hasCommitRecords) onCommitRecords();
    else this.#onCommitRecords = onCommitRecords;
    const check = (): void => {
      if (this.#finalizedVersion === this.#versionMax) return;
      let [common, finalizedByPeer] = [this.#versionMax, 0];
      for (const peer of peers.values()) {
        common = Math.min(common, peer.reachable() ? (peer.version() ?? 0) : 0);
        // A new or restored node receives rows of the new format even while another node is down.
        finalizedByPeer = Math.max(finalizedByPeer, peer.versionMin() ?? 0);
      }
      this.#finalize(Math.max(common, finalizedByPeer));
    };
    peers.onAdded((peer) => peer.onReachableChange(check));
    peers.onRemoved(check);
    check();
  }

  #finalize(version: number): void {
    const format = FORMAT_BY_VERSION.get(version);
    if (format === undefined || version <= this.#finalizedVersion) return;
    const hadCommitRecords = this.hasCommitRecords;
    this.#finalizedVersion = version;
    const rows = [
      { key: FORMAT_KEY, value: u16(Math.max(format, this.#formatAtStart)) },
      { key: FINALIZED_VERSION_KEY, value: u16(version) },
    ];
    this.#store.write(rows, true, (error) => {
      if (error === undefined) this.#storedVersion = version;
      else this.#log.warn({ reason: error.message }, 'could not persist the finalized upgrade');
    });
    const name = version === VERSION_MAX ? 'the latest version' : `version ${version}`;
    this.#log.info({ version }, `all nodes speak ${name}: older ones are refused from now on`);
    if (this.hasCommitRecords && !hadCommitRecords) this.#onCommitRecords?.();
  }
}

/** Returns the reason this release cannot open the directory, or undefined if it can. */
function compatibilityError(format: number, spoken: number): string | undefined {
  const reads = `the data directory has format ${format}, and this version reads ${DISK_FORMAT_MIN} to ${DISK_FORMAT}`;
  if (format < DISK_FORMAT_MIN) return `${reads}: start it once with release 0.1.0, which converts it to format 7`;
  if (format > DISK_FORMAT) return `${reads}: start the newer version that wrote it`;
  if (spoken <= VERSION_MAX) return undefined;
  return `the data directory belongs to a cluster that speaks version ${spoken} of the peer protocol, and this version supports up to ${VERSION_MAX}: start the newer one`;
}

function u16(value: number): Buffer {
  const bytes = Buffer.alloc(2);
  bytes.writeUInt16LE(value);
  return bytes;
}
