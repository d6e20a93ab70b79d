/** The applications of the benchmark. Each is loaded on demand, in a process of its own. */
import type { Life } from './programs/life.js';

export interface Application {
  readonly name: string;
  /** The keys that its ACL user may access. */
  readonly keyPattern: string;
  /** Divides the backlog of a library that is slow even on Redis. */
  readonly backlogDivisor?: number;
  /** Whether it needs Ruby or Python. */
  readonly isExternal?: boolean;
  readonly load: () => Promise<(life: Life) => Promise<void>>;
}

export const SHARED_CONNECTION: Application = {
  name: 'shared',
  keyPattern: 'shop:*',
  load: async () => (await import('./programs/shared-connection.js')).runSharedConnection,
};

export const APPLICATIONS: readonly Application[] = [
  SHARED_CONNECTION,
  { name: 'brpop', keyPattern: 'queue:*', load: async () => (await import('./programs/brpop.js')).runBrpop },
  { name: 'sessions', keyPattern: 'sess:*', load: async () => (await import('./programs/sessions.js')).runSessions },
  {
    name: 'rate-limiter',
    keyPattern: 'rlflx:*',
    load: async () => (await import('./programs/rate-limiter.js')).runRateLimiter,
  },
  {
    name: 'redlock',
    keyPattern: 'account:*',
    backlogDivisor: 4,
    load: async () => (await import('./programs/locks.js')).runRedlock,
  },
  {
    name: 'bottleneck',
    keyPattern: 'b_*',
    backlogDivisor: 20,
    load: async () => (await import('./programs/bottleneck.js')).runBottleneck,
  },
  {
    name: 'socket.io',
    keyPattern: 'socket.io*',
    load: async () => (await import('./programs/socket-io.js')).runSocketIo,
  },
  {
    name: 'sidekiq',
    keyPattern: '*',
    isExternal: true,
    load: async () => (await import('./programs/external-queues.js')).runSidekiq,
  },
  {
    name: 'celery',
    keyPattern: '*',
    backlogDivisor: 10,
    isExternal: true,
    load: async () => (await import('./programs/external-queues.js')).runCelery,
  },
  { name: 'bullmq', keyPattern: 'bull:*', load: async () => (await import('./programs/bullmq.js')).runBullMq },
  {
    name: 'groupmq',
    keyPattern: 'groupmq:*',
    backlogDivisor: 4,
    load: async () => (await import('./programs/groupmq.js')).runGroupMq,
  },
];
