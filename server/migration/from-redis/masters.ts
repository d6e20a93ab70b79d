/** Derives a Redis Cluster's slot ownership from its nodes' `CLUSTER NODES` replies. Does no I/O. */
import { SLOT_COUNT } from '../../../cluster/ring/slots.js';

const ADDRESS = /^(.*):(\d+)(?:@\d+)?(?:,([^,]*))?/;
const RANGE = /^(\d+)(?:-(\d+))?$/;
/** Matches `[slot->-id]` on the migrating master and `[slot-<-id]` on the importing one. */
const OPEN_SLOT = /^\[(\d+)-[<>]-/;

/** One parsed line of `CLUSTER NODES`. */
export interface NodeLine {
  readonly id: string;
  readonly host: string;
  readonly port: number;
  readonly flags: readonly string[];
  readonly epoch: number;
  readonly ranges: readonly (readonly [first: number, last: number])[];
  readonly openSlots: readonly number[];
}

export interface Layout {
  /** All nodes, keyed by id. */
  readonly nodes: ReadonlyMap<string, NodeLine>;
  /** IDs of the masters that own slots or could receive some at any time. */
  readonly masters: readonly string[];
  /** The master's node id for each slot. */
  readonly owners: readonly (string | undefined)[];
  /** Slots that are being migrated. */
  readonly openSlots: ReadonlySet<number>;
}

/**
 * Parses `CLUSTER NODES`. `queriedHost` is used for lines without a host. `usesNames` prefers host names to IP
 * addresses.
 */
export function nodeLines(text: string, queriedHost: string, usesNames: boolean): NodeLine[] {
  return text.split('\n').flatMap((line): NodeLine[] => {
    const [id, address = '', flagText = '', , , , epoch, , ...slots] = line.trim().split(' ');
    const [, ip, port, name] = ADDRESS.exec(address) ?? [];
    const flags = flagText.split(',');
    if (port === undefined || flags.includes('handshake') || flags.includes('noaddr')) return [];
    const ranges = slots.flatMap((word): [number, number][] => {
      const [, first, last = first] = RANGE.exec(word) ?? [];
      return first === undefined ? [] : [[Number(first), Number(last)]];
    });
    const openSlots = slots.flatMap((word) => OPEN_SLOT.exec(word)?.[1] ?? []).map(Number);
    const host = (usesNames && name) || ip || queriedHost;
    return [{ id, host, port: Number(port), flags, epoch: Number(epoch), ranges, openSlots }];
  });
}

/**
 * Merges the nodes' views, which may disagree while gossip spreads. A node's line about itself wins, and conflicting
 * slot claims go to the higher epoch.
 */
export function layoutOf(lines: readonly NodeLine[]): Layout {
  const isOwn = ({ flags }: NodeLine): number => Number(flags.includes('myself'));
  const ranked = lines.toSorted((a, b) => isOwn(a) - isOwn(b) || a.epoch - b.epoch);
  const nodes = new Map(ranked.map((line) => [line.id, line]));
  const owners = new Array<string | undefined>(SLOT_COUNT).fill(undefined);
  const claiming = [...nodes.values()].filter(({ flags }) => flags.includes('master'));
  for (const { id, ranges } of claiming.toSorted((a, b) => a.epoch - b.epoch)) {
    for (const [first, last] of ranges) owners.fill(id, first, last + 1);
  }
  const owning = new Set(owners);
  // Exclude a master whose claims have all been overridden: it was replaced and does not know it yet.
  const masters = claiming.filter((line) => owning.has(line.id) || (isOwn(line) && line.ranges.length === 0));
  const openSlots = new Set(masters.flatMap((line) => line.openSlots));
  return { nodes, masters: masters.map(({ id }) => id), owners, openSlots };
}
