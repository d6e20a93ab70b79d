/**
 * Types for the part of Redlock that tests and benchmarks use. The package ships types, but its `exports` hide them
 * from the compiler.
 */
declare module 'redlock' {
  import type { Cluster, Redis } from 'ioredis';

  interface Settings {
    /** -1 retries forever. */
    readonly retryCount: number;
    readonly retryDelay: number;
    readonly retryJitter: number;
  }

  export class Lock {
    constructor(redlock: Redlock, resources: string[], value: string, attempts: readonly never[], expiration: number);
    readonly resources: string[];
    readonly value: string;
    readonly expiration: number;
    release(): Promise<unknown>;
    extend(durationMs: number): Promise<Lock>;
  }

  export default class Redlock {
    constructor(clients: Iterable<Redis | Cluster>, settings?: Partial<Settings>);
    on(event: 'error', listener: (error: Error) => void): this;
    acquire(resources: string[], durationMs: number, settings?: Partial<Settings>): Promise<Lock>;
    using<T>(resources: string[], durationMs: number, routine: () => Promise<T>): Promise<T>;
  }
}
