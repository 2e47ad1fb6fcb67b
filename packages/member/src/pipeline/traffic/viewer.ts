/** What the caller of `kv.admin.v1.Top` may see. Every question is answered from the current roles, so a change takes effect at once. */
import type { AuthState } from '@kv/auth';
import type { KeyRange } from '@kv/mvcc';

export class Viewer {
  readonly #auth: Pick<AuthState, 'isEnabled' | 'isAdmin' | 'may'>;
  readonly #user: string | undefined;

  /** `user` is undefined if authentication was disabled when the call arrived. Such a viewer sees nothing once it is enabled. */
  constructor(auth: Pick<AuthState, 'isEnabled' | 'isAdmin' | 'may'>, user: string | undefined) {
    this.#auth = auth;
    this.#user = user;
  }

  get isRestricted(): boolean {
    return this.#auth.isEnabled && (this.#user === undefined || !this.#auth.isAdmin(this.#user));
  }

  /** A range counts only if all of it is readable. Otherwise its bytes would reveal the size of the rest. */
  seesKeys(range: KeyRange): boolean {
    if (!this.#auth.isEnabled) return true;
    return this.#user !== undefined && this.#auth.may(this.#user, 'read', range);
  }

  seesClient(user: string | undefined): boolean {
    return (user !== undefined && user === this.#user) || !this.isRestricted;
  }
}
