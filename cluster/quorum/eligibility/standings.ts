/**
 * Who is *in*, of all nodes that this one has heard of. A node says "in" of itself, each time with a higher number. Others say "out", with
 * the number of the "in" that this ends. So whatever comes late, or twice, changes nothing. Pure.
 */
import type { NodeId } from '../../ring/ring.js';
import type { FieldReader, FieldWriter } from '../../wire/byte-fields.js';

export interface Standing {
  readonly node: NodeId;
  /** The number of its last "in"; 0: none is known. */
  readonly in: number;
  /** The last "in" that has been ended. */
  readonly out: number;
  /** Since which "in" it has missed nothing: it has what was written before that too. */
  readonly whole: number;
}

/** What somebody says of a node. What is missing has not changed. */
export type Said = Partial<Standing> & Pick<Standing, 'node'>;

/** What is known of a node of which nothing was said. */
const UNKNOWN = { in: 0, out: 0, whole: 0 };

const NODE_ID_BYTES = 20;

export class Standings {
  readonly #byNode = new Map<NodeId, Standing>();
  /** At which news of this node each was changed last. */
  readonly #changedAt = new Map<NodeId, number>();

  isIn(node: NodeId): boolean {
    const standing = this.#byNode.get(node);
    return standing !== undefined && standing.in > standing.out;
  }

  /** Whether somebody has said so, and it has not come in since. */
  isOut(node: NodeId): boolean {
    const { in: last, out } = this.of(node);
    return out > 0 && out >= last;
  }

  of(node: NodeId): Standing {
    return this.#byNode.get(node) ?? { node, ...UNKNOWN };
  }

  /** Whether it is in, and has missed nothing that was acknowledged. */
  isWhole(node: NodeId): boolean {
    const { in: last, out, whole } = this.of(node);
    return last > out && whole === last;
  }

  /** Takes what somebody says of a node, as the news with the number `at`. Returns of what it is news. */
  take({ node, ...said }: Said, at = 1): 'who is in' | 'who is whole' | undefined {
    const known = this.of(node);
    const { in: last, out, whole } = { ...UNKNOWN, ...said };
    const isOfIn = last > known.in || out > known.out;
    if (!isOfIn && whole <= known.whole) return undefined;
    const [nextIn, nextOut, nextWhole] = [
      Math.max(last, known.in),
      Math.max(out, known.out),
      Math.max(whole, known.whole),
    ];
    this.#byNode.set(node, { node, in: nextIn, out: nextOut, whole: nextWhole });
    this.#changedAt.set(node, at);
    return isOfIn ? 'who is in' : 'who is whole';
  }

  /** Writes `count u32 | count × (node 20, in u64, out u64, whole u64)`: what has changed since the news with the number `after`, or all. */
  write(writer: FieldWriter, after = 0): FieldWriter {
    const changed = [...this.#byNode.values()].filter(({ node }) => (this.#changedAt.get(node) ?? 0) > after);
    writer.u32(changed.length);
    for (const { node, in: last, out, whole } of changed) writer.hex(node, NODE_ID_BYTES).u64(last).u64(out).u64(whole);
    return writer;
  }
}

/** Reads what `Standings.write` has written. Throws `MalformedFields`. */
export function readStandings(reader: FieldReader): Standing[] {
  const standings: Standing[] = [];
  for (let left = reader.u32(); left > 0; left--) {
    const node = reader.hex(NODE_ID_BYTES) as NodeId;
    standings.push({ node, in: reader.u64(), out: reader.u64(), whole: reader.u64() });
  }
  return standings;
}
