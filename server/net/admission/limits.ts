/** How long the requests of some clients may keep the others waiting. */

/**
 * Time for the requests of one client at a stretch, and of all clients in one turn, in µs. A request that has begun runs
 * to its end.
 */
export const CLIENT_TURN_US = 2_500;
export const CLIENTS_TURN_US = 20_000;
/**
 * Heavy clients, which have used up their time in an earlier turn and want more, share this time of each turn. So light
 * clients wait no longer than this.
 */
export const GREEDY_TURN_US = 4_000;
/** How many waiting requests of a client are passed on before others get their turn. */
export const REQUESTS_A_TURN = 32;

/** A command asks for this many keys at once. If it has more, they are asked for in batches of the second figure. */
export const KEYS_AT_ONCE = 1024;
export const KEYS_A_BATCH = 256;
/** Most bytes of the values that a command with several keys asks for at once, estimated from earlier ones. */
export const BYTES_AT_ONCE = 4 * 1024 * 1024;
/** The least length of a value that is assumed for that. */
export const VALUE_BYTES_GUESSED = 32 * 1024;
