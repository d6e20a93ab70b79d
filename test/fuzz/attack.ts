import type { Prng } from '../simulation/world/prng.js';
import { HostileConnection } from './hostile-connection.js';

/** The node under attack. */
export interface Target {
  readonly port: number;
  /** Reports incorrect behaviour of the node. */
  fail(text: string): void;
}

/** One kind of attack. */
export interface Attack {
  readonly name: string;
  /** Relative probability of being picked. */
  readonly weight: number;
  /** Runs the attack once. Everything it sends is determined by `prng`. */
  run(target: Target, prng: Prng): Promise<void>;
}

/**
 * Opens a connection, runs `use`, reports malformed replies and disconnects. Does nothing if the node refuses the
 * connection.
 */
export async function overConnection(
  target: Target,
  prng: Prng,
  use: (connection: HostileConnection) => Promise<void>,
): Promise<void> {
  const connection = await HostileConnection.open(target.port);
  if (connection === undefined) return;
  await use(connection);
  if (connection.parseError !== undefined) target.fail(connection.parseError);
  disconnect(connection, prng);
}

/** Closes or resets the connection, at random. */
export function disconnect(connection: HostileConnection, prng: Prng): void {
  if (prng.chance(0.3)) connection.reset();
  else connection.end();
}

/** Splits `bytes` at random offsets. */
export function splitRandomly(bytes: Buffer, prng: Prng, piecesMax: number): Buffer[] {
  const offsets = Array.from({ length: prng.below(piecesMax) }, () => prng.below(bytes.length + 1)).sort(
    (a, b) => a - b,
  );
  const bounds = [0, ...offsets, bytes.length];
  return bounds.slice(1).map((end, index) => bytes.subarray(bounds[index], end));
}
