/** All limits of the console. */

/** Connections of browsers and scrapers. Beyond, the one that has not asked for longest is closed. */
export const SOCKETS_MAX = 64;
/** A connection that is silent for this long is closed. */
export const SOCKET_IDLE_MS = 60_000;
/** Pages that are logged in. Beyond, the one that has not asked for longest is logged out. */
export const VISITS_MAX = 32;
/** A page that has not asked for this long is logged out. */
export const VISIT_IDLE_MS = 30 * 60_000;
/** Requests of one page that may be under way. */
export const REQUESTS_MAX = 32;

/** The body of a request before the login. */
export const LOGIN_BYTES_MAX = 16 * 1024;
/** The longest string that is shown and merged whole. */
export const VALUE_BYTES_MAX = 2 ** 20;
/** The body of any other request: JSON takes up to six bytes for one of a value. */
export const BODY_BYTES_MAX = 7 * VALUE_BYTES_MAX;
/** All siblings of a key that are shown. Those beyond are cut as elements are. */
export const SIBLINGS_BYTES_MAX = 4 * VALUE_BYTES_MAX;
/** What is shown of an element of a collection. */
export const ELEMENT_BYTES_MAX = 2048;

/** The page looks into a longer collection only after a click: its lead may have to read all of it first. */
export const UNASKED_ELEMENTS_MAX = 20_000;
/** Keys or elements on a page, as far as a scan can tell. */
export const PAGE_SIZE = 50;
/** How many keys one `SCAN` looks at where few match, and how many of these one request sends. */
export const SCAN_COUNT_MAX = 1000;
export const SCANS_MAX = 24;
/** Streams whose groups one request reads. */
export const STREAMS_MAX = 25;
