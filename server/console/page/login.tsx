import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Api, LoginInfo } from '../api-types.js';
import { ApiError, callApi, login, storedLogin, storeLogin } from './api-client.js';

/**
 * Renders its children once the user is logged in, and a login form until then. Skips the form if no password is
 * required.
 */
export function LoggedIn({ children }: { children: (welcome: LoginInfo, logOut: () => void) => ComponentChildren }) {
  const [welcome, setWelcome] = useState(storedLogin);
  /** The form's error message. Undefined, which hides the form, until the passwordless login has been tried. */
  const [message, setMessage] = useState<string>();
  const setLogin = (next: LoginInfo | undefined, reason = ''): void => {
    storeLogin(next);
    setWelcome(next);
    setMessage(reason);
  };
  const logIn = (credentials: Api['login'][0], deniedMessage = ''): Promise<void> =>
    callApi('login', credentials).then(setLogin, (error: unknown) => {
      const isRefused = error instanceof ApiError && error.status === 401;
      setLogin(undefined, isRefused ? deniedMessage : error instanceof Error ? error.message : String(error));
    });
  useEffect(() => {
    if (storedLogin() === undefined) void logIn({});
    login.addEventListener('end', () => {
      storeLogin(undefined);
      void logIn({}, 'Your session has ended.');
    });
  }, []);
  if (welcome !== undefined) {
    return children(welcome, () => {
      callApi('logout', {}).catch(() => undefined);
      // Forget the token at once. Otherwise a refused request in flight would log in again as the default user.
      setLogin(undefined);
    });
  }
  if (message === undefined) return null;
  return (
    <form
      class="card login"
      onSubmit={(event) => {
        event.preventDefault();
        const fields = new FormData(event.currentTarget);
        const credentials = { user: String(fields.get('user') || 'default'), password: String(fields.get('password')) };
        void logIn(credentials, 'Wrong user or password, or the user is disabled.');
      }}
    >
      <h1 class="brand">
        <img src="icon.svg" alt="" />
        Cartwheel
      </h1>
      <p class="quiet">Log in with an ACL user and password.</p>
      <label>
        User
        <input name="user" placeholder="default" autocomplete="username" autocapitalize="none" />
      </label>
      <label>
        Password
        <input name="password" type="password" autocomplete="current-password" />
      </label>
      {message !== '' && (
        <p class="fault" role="alert">
          {message}
        </p>
      )}
      <button type="submit" class="main">
        Log in
      </button>
    </form>
  );
}
