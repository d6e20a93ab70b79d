import type { Server } from './server.js';

/**
 * What this node calls itself in `INFO` and `HELLO`. Some clients refuse databases, and commands for keys of several slots, where
 * they read `cluster`.
 */
export function announcedMode({ config, node }: Server): 'cluster' | 'standalone' {
  if (config.announceMode !== 'auto') return config.announceMode;
  return node.membership.nodes().length > 1 ? 'cluster' : 'standalone';
}
