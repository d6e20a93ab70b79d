/**
 * Which versions may go on with this data folder, and which may talk to this node. Rows of kind meta:
 *
 * | key    | value | |
 * |---|---|---|
 * | format | u16   | layout of the store, see `../storage/disk/layout.ts`. Versions that do not know it refuse the folder |
 * | spoken | u16   | the version of the peer protocol at which an upgrade last ended; no row: none has. No lower one is spoken |
 *
 * A new folder begins with the latest format. One that an older version has written keeps its number until the upgrade of the cluster is
 * over: until then the older version can go on with it.
 */
import type { PeerSet } from '../membership/peers.js';
import type { Log } from '../ports/log.js';
import { type Store, StoreError } from '../ports/store.js';
import { DISK_FORMAT, DISK_FORMAT_MIN, STORAGE_KIND, storageKey } from '../storage/disk/layout.js';
import { readRow, writeRows } from '../storage/disk/store-calls.js';
import { VERSION_MAX, VERSION_MIN } from '../wire/versions.js';

const FORMAT_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'format');
const SPOKEN_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'spoken');

export class Upgrade {
  readonly #store: Store;
  readonly #log: Log;
  readonly #versionMax: number;
  /** The row `spoken`, or 0. It may be below `VERSION_MIN`. */
  #spoken: number;

  private constructor(store: Store, log: Log, spoken: number, versionMax: number) {
    this.#store = store;
    this.#log = log;
    this.#spoken = spoken;
    this.#versionMax = Math.max(versionMax, this.versionMin);
  }

  /**
   * To be called before anything else is read. `versionMax`: the highest version that this node is to speak. Rejects with `StoreError`
   * where the store fails, or where another version must open the folder.
   */
  static async open(store: Store, log: Log, versionMax: number): Promise<Upgrade> {
    const rows = await Promise.all([readRow(store, FORMAT_KEY), readRow(store, SPOKEN_KEY)]);
    const [format, spoken = 0] = rows.map((row) => row?.readUInt16LE(0));
    const fault = faultOf(format ?? DISK_FORMAT, spoken);
    if (fault !== undefined) throw new StoreError(fault);
    // Ahead of all other rows: no older version may take them for its own.
    if (format === undefined) await writeRows(store, [{ key: FORMAT_KEY, value: u16(DISK_FORMAT) }], false);
    const upgrade = new Upgrade(store, log, spoken, versionMax);
    const asked = { asked: versionMax, spoken: upgrade.#versionMax };
    if (versionMax < upgrade.versionMin) {
      const effect = upgrade.isOver
        ? 'has no effect: that version is no longer spoken, and the option does not keep a downgrade to it possible'
        : 'is too low: this node speaks the lowest supported version, and its upgrade does not end until the option is removed';
      log.warn(asked, `protocol-version-max ${effect}`);
    } else if (versionMax < VERSION_MAX) {
      log.warn(
        asked,
        'protocol-version-max keeps the upgrade of the cluster from its end: remove it once all nodes are upgraded',
      );
    }
    return upgrade;
  }

  /** The lowest version of the peer protocol that this node speaks now. */
  get versionMin(): number {
    return Math.max(this.#spoken, VERSION_MIN);
  }

  get isOver(): boolean {
    return this.#spoken === VERSION_MAX;
  }

  /** Ends the upgrade as soon as all other nodes can be reached and speak the latest version. */
  watch(peers: PeerSet): void {
    const look = (): void => {
      if (this.isOver || this.#versionMax < VERSION_MAX) return;
      for (const peer of peers.values()) if (!peer.reachable() || peer.version() !== VERSION_MAX) return;
      this.#end();
    };
    peers.onAdded((peer) => peer.onReachableChange(look));
    peers.onRemoved(look);
    look();
  }

  #end(): void {
    this.#spoken = VERSION_MAX;
    const rows = [
      { key: FORMAT_KEY, value: u16(DISK_FORMAT) },
      { key: SPOKEN_KEY, value: u16(VERSION_MAX) },
    ];
    this.#store.write(rows, true, (error) => {
      if (error !== undefined) this.#log.warn({ reason: error.message }, 'the end of the upgrade could not be stored');
    });
    this.#log.info({ version: VERSION_MAX }, 'all nodes speak the latest version: older ones are refused from now on');
  }
}

/** Why this version can't open a folder; undefined: it can. */
function faultOf(format: number, spoken: number): string | undefined {
  const reads = `the data folder has format ${format}, and this version reads ${DISK_FORMAT_MIN} to ${DISK_FORMAT}`;
  if (format < DISK_FORMAT_MIN)
    return `${reads}: start it once with commit 89bfc78 of this program, which brings it to 7`;
  if (format > DISK_FORMAT) return `${reads}: start the newer version that wrote it`;
  if (spoken <= VERSION_MAX) return undefined;
  return `the cluster of the data folder speaks version ${spoken} of the peer protocol, and this version up to ${VERSION_MAX}: start the newer one`;
}

function u16(value: number): Buffer {
  const bytes = Buffer.alloc(2);
  bytes.writeUInt16LE(value);
  return bytes;
}
