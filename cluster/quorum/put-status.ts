/** `status` of a PUT_REPLY. Append-only. */
export const PUT_STORED = 0;
export const PUT_STORE_FAILED = 1;
export const PUT_CLOCK_DRIFT = 2;
export const PUT_OVERLOADED = 3;
/** Stored, but the node holds more than the object includes. Only a PUT_COMPARED gets this status. */
export const PUT_STORED_WITH_MORE = 4;
/** The sender wrote as the key's leader, but is ineligible. */
export const PUT_LEADER_INELIGIBLE = 5;
