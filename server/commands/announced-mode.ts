import type { Server } from './server.js';

/**
 * Returns the mode reported in `INFO` and `HELLO`. If it is `cluster`, some clients refuse to select databases or send
 * cross-slot commands.
 */
export function announcedMode({ config, node }: Server): 'cluster' | 'standalone' {
  if (config.announceMode !== 'auto') return config.announceMode;
  return node.membership.nodes().length > 1 ? 'cluster' : 'standalone';
}
