/**
 * The authenticated identity behind a request. It is determined before the request reaches its service, and is written
 * into the header of the request's log entry.
 */

export interface Caller {
  /** The name of the user, who existed when the request arrived. */
  readonly user: string;
  /**
   * The auth revision at which the user was authenticated. If users or roles change before the request is applied, the
   * permission check for its keys fails.
   */
  readonly authRevision: number;
}
