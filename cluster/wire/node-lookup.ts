/** Connects sockets to the system's name lookup through the one `HostResolver` of this process. */
import dns from 'node:dns';
import type { LookupFunction } from 'node:net';
import { nodeClock } from '../ports/node-clock.js';
import { NodeTimers } from '../ports/node-timers.js';
import { HostResolver } from './host-resolver.js';

const resolver = new HostResolver(new NodeTimers(), (host, callback) =>
  dns.lookup(host, { all: true, hints: dns.ADDRCONFIG }, (error, addresses) => callback(error ?? addresses)),
);

/** The name lookup of one socket. */
export class TimedLookup {
  #startedUs: number | undefined;
  #endedUs: number | undefined;

  /** The time that the lookup has taken so far. 0 for an IP address. */
  get elapsedUs(): number {
    return this.#startedUs === undefined ? 0 : (this.#endedUs ?? nodeClock.monotonicUs()) - this.#startedUs;
  }

  /** The `lookup` option of `net.connect` and `tls.connect`. */
  readonly run: LookupFunction = (host, { all }, callback) => {
    this.#startedUs = nodeClock.monotonicUs();
    resolver.resolve(host, (result) => {
      this.#endedUs = nodeClock.monotonicUs();
      if (!Array.isArray(result)) callback(result, []);
      else if (all === true) callback(null, result);
      else callback(null, result[0].address, result[0].family);
    });
  };
}
