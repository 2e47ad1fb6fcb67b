/** Reads the error with which a member has exited as an operator would, and returns what it tells them to do. */

export type Advice =
  /** Start the member with the name that the cluster knows. */
  | { readonly type: 'useName'; readonly name: string }
  /** Start the member with `--initial-cluster-state=existing` and the current list of members. */
  | { readonly type: 'join' }
  /** Add the member, and start it with the flags that `member add` prints. Its data directory stays as it is. */
  | { readonly type: 'add' }
  /** Remove the member if it still is one, add it, and start it with an empty data directory. */
  | { readonly type: 'replace' };

/** The manual gives the remedy for these errors, if they do not give it themselves. */
const NEEDS_REPLACEMENT =
  /permanently removed|cannot repair this member|already been bootstrapped|member remove/;

/** Returns undefined if the error advises nothing, so that the member is just started again. */
export function adviceIn(error: Error): Advice | undefined {
  const text = `${error.message} ${'hint' in error ? String(error.hint) : ''}`;
  const name = /has the name "([^"]+)".*start it with the (name|flags)/.exec(text)?.[1];
  if (name !== undefined) return { type: 'useName', name };
  if (NEEDS_REPLACEMENT.test(text)) return { type: 'replace' };
  if (text.includes('member add')) return { type: 'add' };
  const isMisconfigured =
    /--initial-cluster-state=existing|error validating peerURLs|correct --initial-cluster/;
  return isMisconfigured.test(text) ? { type: 'join' } : undefined;
}

/** Whether the cluster has refused a repair because the member has had too many. */
export function isOverLimit({ message }: Error): boolean {
  return /repaired \d+ times|has begun \d+ times/.test(message);
}
