/**
 * The Redis version that Cartwheel implements. Clients detect features from the announced version, which
 * `announce-version` controls.
 */
export const REDIS_VERSION = '8.8.0';
