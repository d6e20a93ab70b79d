/** A client connects to a further node once it has had this many commands for it. */
export const COMMANDS_BEFORE_LINK = 8;
/** The delay before a failed link is opened again doubles between these bounds. */
export const RELINK_MS_MIN = 500;
export const RELINK_MS_MAX = 30_000;

/** The routes are refreshed after this many commands and this much time, so an idle client sends nothing. */
export const REFRESH_COMMANDS = 16;
export const REFRESH_MS = 1_000;
/** Replaces `REFRESH_MS` while the routes are known to be out of date. */
export const URGENT_REFRESH_MS = 50;
/** Older routes are not used, because they may name a node that has lost contact with the others. */
export const ROUTES_AGE_MS_MAX = 5_000;
/** A link whose node cannot reach enough replicas is not used for this long, in which the home finds a new leader. */
export const AVOID_MS = 5_000;
/** After a user was denied the routes, no client of this process asks for it again for this long. */
export const DENIAL_MS = 600_000;
export const DENIALS_MAX = 1_000;

/** Scripts whose traits a client remembers, and scripts per request for them. */
export const SCRIPTS_MAX = 1_000;
export const ASKED_SCRIPTS_MAX = 64;
/** A request passes at most this many waiting ones, which bounds the work per reply. */
export const PASSED_MAX = 1_024;

/** Silence is counted in ticks, so that a stall of the application does not look like one of a node. */
export const TICK_MS = 500;
export const SILENT_TICKS = 2;
export const PROBE_TICKS = 6;
