/** Recognizes a file that git or another tool could not merge. */
import { failure, Hint } from '../../utility.js';

export function requireMerged(text: string, path: string): void {
  const marker = /^<{7}( |\r?$)/m.exec(text);
  if (marker === null) return;
  const line = text.slice(0, marker.index).split('\n').length;
  throw failure(
    `${path} has the conflict markers of a merge in line ${line}`,
    new Hint(
      'in cluster.json, keep the higher "version", and the entries of both sides in lists such as "ancestry" and "revoked". In etcd.env, keep the lines of both sides. Of each other file, take one side, and always the same one.',
    ),
  );
}
