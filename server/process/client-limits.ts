import type { Config } from '../config/config.js';
import type { Settings } from '../config/settings.js';
import type { ClientLimits } from '../net/connection/limits.js';

/** Returns the client limits as a live object that `CONFIG SET` updates immediately. */
export function clientLimitsOf(settings: Settings): ClientLimits {
  // Plain fields rather than getters, because the limits are read several times per request.
  const limits = limitsOf(settings.config);
  settings.onChange((config) => Object.assign(limits, limitsOf(config)));
  return limits;
}

function limitsOf(config: Config): ClientLimits {
  return {
    bulkBytesMax: config.protoMaxBulkLen,
    argumentsMax: config.protoMaxMultibulkLen,
    queryBufferBytesMax: config.clientQueryBufferLimit,
    clientsMax: config.maxclients,
    idleTimeoutS: config.timeout,
    keepAliveS: config.tcpKeepalive,
    outputBytesMax: config.clientOutputBufferLimit.normal,
    messages: config.clientOutputBufferLimit.pubsub,
  };
}
