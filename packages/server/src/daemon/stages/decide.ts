/** The second stage of a start: it computes the plan from the flags and from what was found. It does no I/O. */
import type { StartPhase } from '@kv/member';
import type { DaemonConfig } from '../../config/daemon-config.js';
import type { FollowConfig } from '../../config/follow.js';
import type { JoinSettings } from '../../join/credentials.js';
import type { DataDirState } from '../data-dir.js';
import { StoreReplaced } from '../store-replaced.js';
import type { StartOptions } from './options.js';

export interface Plan {
  /** `starting` means that the WAL names the member and its cluster. In the other phases, the member has yet to get its identity. */
  readonly phase: Extract<StartPhase, 'starting' | 'founding' | 'joining'>;
  /** `handed` is set if the previous daemon of this process has staged a new store. */
  readonly follow:
    | { readonly settings: FollowConfig; readonly handed: StoreReplaced['handed'] | undefined }
    | undefined;
  /** What happens if the directory turns out to be etcd's, which is checked under the lock. */
  readonly takeover: 'convert' | 'refuse';
  /** A member that has a WAL knows its cluster. As in etcd, only an ignored token causes a warning. */
  readonly discovery: 'run' | 'skip' | 'warn';
  /** A member with a WAL needs this too: it may still be a learner, or lose its WAL in a repair. */
  readonly join: JoinSettings | undefined;
  /** Whether a founding begins with a restored backup or with the user root, instead of an empty store. */
  readonly buildsInitialState: boolean;
  /** The damage to repair before the member is opened. */
  readonly repair: Error | undefined;
  /** Whether the start is refused beside a peer that is too old. A member that restarts within its process has been running. */
  readonly checksPeerReleases: boolean;
  /** Whether the member is embedded in an application. See `standalone.ts`. */
  readonly isStandalone: boolean;
}

export function decide(
  {
    member,
    daemon,
    failure,
    isStandalone = false,
  }: Pick<StartOptions, 'member' | 'daemon' | 'failure' | 'isStandalone'>,
  found: DataDirState,
): Plan {
  // A follower gets its WAL together with its first store, before the member is opened.
  const hasLog = found.hasLog || daemon.follow !== undefined;
  const withoutLog = member.initialClusterState === 'new' ? 'founding' : 'joining';
  const handed = failure instanceof StoreReplaced ? failure.handed : undefined;
  return {
    phase: hasLog ? 'starting' : withoutLog,
    follow: daemon.follow && { settings: daemon.follow, handed },
    takeover: isStandalone ? 'refuse' : 'convert',
    discovery: discoveryOf(daemon.discovery, hasLog),
    join: daemon.join,
    buildsInitialState: daemon.initialState !== undefined,
    repair: damageOf(failure),
    checksPeerReleases:
      failure === undefined &&
      !member.forceNewCluster &&
      daemon.follow === undefined &&
      !isStandalone,
    isStandalone,
  };
}

/** A follower's daemon also ends with an error to make way for a new store, but that is no damage. */
export function damageOf(failure: Error | undefined): Error | undefined {
  return failure instanceof StoreReplaced ? undefined : failure;
}

function discoveryOf({ type }: DaemonConfig['discovery'], hasLog: boolean): Plan['discovery'] {
  if (hasLog) return type === 'token' ? 'warn' : 'skip';
  return type === 'none' ? 'skip' : 'run';
}
