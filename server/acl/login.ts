import type { User } from './user.js';

/**
 * The authentication state of a connection. `AccessControl` keeps the flags up to date, so that the hot path needs to
 * read nothing else.
 */
export class Login {
  /** Whether a login has succeeded, or none was needed when the connection began. */
  isAuthenticated = false;
  /** Whether ACL checks can be skipped: the user has full access and needs no further authentication. */
  isUnrestricted = false;
  /** Whether the client must authenticate before running other commands. */
  needsAuth = true;

  constructor(public user: User) {}
}
