/** Status codes of a PUT_REPLY. They are part of the wire format: only append new ones. 4 is retired. */
export const PUT_STORED = 0;
export const PUT_STORE_FAILED = 1;
export const PUT_CLOCK_DRIFT = 2;
export const PUT_OVERLOADED = 3;
/** The sender wrote as the key's leader, but is ineligible. */
export const PUT_LEADER_INELIGIBLE = 5;
