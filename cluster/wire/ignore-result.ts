import type { WriteWaiter } from '../storage/replica/replica.js';
import type { ReplyHandler } from './peer.js';

/** Ignores the result of a write. For repairs: if one is lost, the next read repairs again. */
export const IGNORE_RESULT: ReplyHandler & WriteWaiter = {
  isDecided: true,
  putReplied: () => undefined,
  getReplied: () => undefined,
  forwardReplied: () => undefined,
  failed: () => undefined,
  stored: () => undefined,
};
