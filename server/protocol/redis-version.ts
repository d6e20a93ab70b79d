/** The version of Redis that we follow. Clients choose features by what `announce-version` makes of it. */
export const REDIS_VERSION = '8.8.0';
