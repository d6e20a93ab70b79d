/** Who has which slots in a Redis Cluster, from what its nodes say to `CLUSTER NODES`. Pure. */
import { SLOT_COUNT } from '../../../cluster/ring/slots.js';

const ADDRESS = /^(.*):(\d+)(?:@\d+)?(?:,([^,]*))?/;
const RANGE = /^(\d+)(?:-(\d+))?$/;
/** `[slot->-id]` at the master that gives it away, `[slot-<-id]` at the one that takes it. */
const OPEN_SLOT = /^\[(\d+)-[<>]-/;

/** What one node says of another, or of itself. */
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
  /** All nodes, by their ids. */
  readonly nodes: ReadonlyMap<string, NodeLine>;
  /** The ids of those that have slots, or could get some at any time. */
  readonly masters: readonly string[];
  /** For each slot the id of its master. */
  readonly owners: readonly (string | undefined)[];
  /** Those whose keys are being moved. */
  readonly openSlots: ReadonlySet<number>;
}

/** `asked`: stands for a host that the node does not know. `usesNames`: clients are to use names of hosts. */
export function nodeLines(text: string, asked: string, usesNames: boolean): NodeLine[] {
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
    const host = (usesNames && name) || ip || asked;
    return [{ id, host, port: Number(port), flags, epoch: Number(epoch), ranges, openSlots }];
  });
}

/** Nodes hear of a change one after the other. Each knows best what it is itself, and of two claims that of the later epoch holds. */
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
  // One that has lost all that it claims was replaced, and has not heard of it yet.
  const masters = claiming.filter((line) => owning.has(line.id) || (isOwn(line) && line.ranges.length === 0));
  const openSlots = new Set(masters.flatMap((line) => line.openSlots));
  return { nodes, masters: masters.map(({ id }) => id), owners, openSlots };
}
