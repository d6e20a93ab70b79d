/** Redis's name for a JSON document. Unlike other collections, a document always stays in one row. */
export const JSON_TYPE = 'ReJSON-RL';
/** Name prefix of the elements that hold a document's root. Of several, the greatest name wins. */
export const JSON_ROOT = 'R';
