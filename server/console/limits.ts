/** The limits of the console. Those of pages and excerpts are in `types/view/limits.ts`. */

/** Maximum connections from browsers and metrics scrapers. At the limit, the least recently used is closed. */
export const SOCKETS_MAX = 64;
/** Idle timeout of a connection. */
export const SOCKET_IDLE_MS = 60_000;
/** Maximum console sessions. At the limit, the least recently used is logged out. */
export const SESSIONS_MAX = 32;
/** Idle timeout of a session. */
export const SESSION_IDLE_MS = 30 * 60_000;
/** Maximum in-flight requests per session. */
export const REQUESTS_MAX = 32;

/** Maximum body size of a login request. */
export const LOGIN_BYTES_MAX = 16 * 1024;
/** Largest string value that is shown in full and can be edited. */
export const VALUE_BYTES_MAX = 2 ** 20;
/** Maximum body size of an authenticated request. JSON escaping can expand each value byte to six. */
export const BODY_BYTES_MAX = 7 * VALUE_BYTES_MAX;
/** Total bytes of a key's siblings shown in full. Further siblings are truncated to `ELEMENT_BYTES_MAX`. */
export const SIBLINGS_BYTES_MAX = 4 * VALUE_BYTES_MAX;
/** Documents are truncated to this size for display. */
export const DOCUMENT_BYTES_MAX = 8 * VALUE_BYTES_MAX;
/** Maximum rows under one branch of a document. More members or items are grouped into ranges. */
export const TREE_CHILDREN_MAX = 100;

/** Larger collections load only after a click, because the key's leader may have to read the entire collection. */
export const AUTOLOAD_ELEMENTS_MAX = 20_000;
/** Maximum `COUNT` of one `SCAN`, and maximum `SCAN` calls per request. */
export const SCAN_COUNT_MAX = 1000;
export const SCANS_MAX = 24;
/** Lower, because `SCAN … SIBLINGS` examines up to ten times `COUNT` keys. */
export const SIBLING_SCANS_MAX = 7;
/** Maximum streams in one request for consumer groups. */
export const STREAMS_MAX = 25;

/** An element with a longer name cannot be changed, because each page carries its elements' names in full. */
export const ID_BYTES_MAX = 64 * 1024;
/** Maximum inputs of one form, such as the fields and values of a stream entry. */
export const VALUES_MAX = 1001;
/** Longest version of a key. A version grows with the number of siblings. */
export const VERSION_CHARS_MAX = 32 * 1024;
/** Attempts at a change while other clients change other parts of the key. */
export const CHANGE_ATTEMPTS_MAX = 50;
/** A thousand years. */
export const TTL_SECONDS_MAX = 1000 * 365 * 86_400;
/** Longer JSON text is edited without indentation. */
export const INDENTED_BYTES_MAX = 64 * 1024;
/** Keys of one deletion by pattern, which the page holds in memory. */
export const MATCHES_MAX = 200_000;
/** Keys per request of a deletion by pattern, and the size of their names beyond which a request takes no more. */
export const DELETE_BATCH_MAX = 250;
export const DELETE_BATCH_BYTES = VALUE_BYTES_MAX / 2;

/** Search results per page, the fields shown of each, and the size to which their values are truncated. */
export const RESULTS_PER_PAGE = 20;
export const RESULT_FIELDS_MAX = 6;
export const RESULT_BYTES_MAX = 200;
