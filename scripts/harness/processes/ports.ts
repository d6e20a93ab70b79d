import { randomInt } from 'node:crypto';
import { ATTEMPTS_MAX, PORT_END, PORT_MIN, PortReservations } from '../../../server/embedded/port-reservations.js';

export { listenError } from '../../../server/embedded/port-reservations.js';

const reservations = new PortReservations();

/** Reserves `count` consecutive free ports, plus the same range at each of `offsets`. Returns the first port. */
export async function freePortRange(count: number, ...offsets: number[]): Promise<number> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const first = randomInt(PORT_MIN, PORT_END - Math.max(...offsets) - count);
    const range = Array.from({ length: count }, (_, index) => first + index);
    if (await reservations.reserveAll(range.flatMap((port) => [port, ...offsets.map((offset) => port + offset)])))
      return first;
  }
  throw new Error(`no ${count} free ports in a row from ${PORT_MIN} to ${PORT_END}`);
}

/** Returns `count` distinct free ports, which stay reserved until this process exits. */
export function freePorts(count: number): Promise<number[]> {
  return reservations.reserveFree(count);
}
