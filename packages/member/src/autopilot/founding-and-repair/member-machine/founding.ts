/** Decides whether a founder that has seen no running cluster founds one. Every founding is decided in this file. */
import { nonceWith, partsOfNonce } from '../founding-file.js';
import { sharesUrl } from '../rules.js';
import type { Move } from './moves.js';
import { hasPublished } from './seen-cluster.js';
import {
  clusterExists,
  hasRunBefore,
  LATE_HINT,
  NO_DATA_HINT,
  OTHER_STATE,
  OTHER_STATE_HINT,
  silenceIn,
  STRICT_HINT,
} from './texts.js';
import type { FounderEntry, MemberStep, SeenCluster, Sighting } from './types.js';

/** The pause between two surveys while only an operator can help. */
const STUCK_PAUSE_MS = 1000;

/** Whether the cluster is the one that the flags found, and this process's place in it has not been used as far as anybody knows. */
export function hasUnusedPlace(move: Move, entry: FounderEntry, cluster: SeenCluster): boolean {
  const { clusterId, place } = cluster;
  const isOwn = clusterId === entry.clusterId && place?.id === entry.memberId;
  // Only the founder of a cluster of one can have added the member that has sent this list.
  return isOwn && entry.otherIds.length > 0 && !hasPublished(place) && !move.hasRun;
}

/** Whether a founding is decided by nonces. A founder that is alone has nobody to agree with, unless it must name its initial state. */
export function usesNonces({ memory }: Move, entry: FounderEntry): boolean {
  const isPlain = entry.hasInitialState !== true && memory.record === undefined;
  return entry.isStrict && !(entry.otherIds.length === 0 && isPlain);
}

/** Tells the other founders that this data directory is empty, once its nonce is durable. */
export function offering(move: Move, { clusterId, memberId }: FounderEntry, nonce: string): Move {
  const record = { nonce, nonces: [] };
  const recorded =
    move.memory.record?.nonce === nonce ? move : move.with({ record }, { type: 'record', record });
  // A process that knows of the cluster must go on saying so.
  if (move.knowsCluster) return recorded;
  return recorded.doing({
    type: 'publish',
    standing: { type: 'empty', clusterId, memberId, nonce },
  });
}

/** Takes this member's place in a strict founding that another founder, or an earlier process on this directory, has decided. */
export function followFounding(
  move: Move,
  entry: FounderEntry,
  sightings: readonly Sighting[],
): MemberStep | undefined {
  const { record } = move.memory;
  if (record?.nonce === undefined || move.hasRun) return undefined;
  const { nonce } = record;
  const decided = sightings.flatMap(({ standing }) =>
    standing?.type === 'founded' && standing.clusterId === entry.clusterId ? [standing.nonces] : [],
  );
  const { directory } = partsOfNonce(nonce);
  const isOwn = (each: string): boolean => partsOfNonce(each).directory === directory;
  const nonces = [record.nonces, ...decided].find((each) => each.some(isOwn));
  if (nonces === undefined) return undefined;
  if (nonces.includes(nonce)) return foundStrictly(move, nonces);
  // The others have decided while this directory was building its initial state a second time.
  return (
    renewState(move, entry, nonce) ??
    move.waiting(OTHER_STATE, OTHER_STATE_HINT, STUCK_PAUSE_MS).survey()
  );
}

/** Makes the nonce name the initial state of this process's flags. Returns undefined if it does already. */
function renewState(move: Move, entry: FounderEntry, nonce: string): MemberStep | undefined {
  if (entry.hasInitialState !== true) {
    const plain = nonceWith(nonce, undefined);
    return plain === nonce ? undefined : offering(move, entry, plain).survey();
  }
  if (move.memory.hasPrepared === true) return undefined;
  // Building destroys what was built before, so the nonce must no longer name that.
  return offering(move, entry, nonceWith(nonce, '')).to({ type: 'preparing' }, { type: 'prepare' });
}

export function prepared(move: Move, entry: FounderEntry, state: string): MemberStep {
  const nonce = nonceWith(move.memory.record?.nonce ?? '', state);
  return offering(move.with({ hasPrepared: true }), entry, nonce).survey();
}

/** The peers have not published anything, or the founder would follow them. So they may be a second founding, and prove nothing. */
export function foundBeside(
  move: Move,
  entry: FounderEntry,
  sightings: readonly Sighting[],
): MemberStep {
  return foundUnlessKnown(move.with({ callers: [] }), entry, sightings, undefined);
}

/**
 * Takes an unused place in a cluster whose founding did not wait for this member, so that no nonce says whether it has run. A single peer
 * cannot say that either: it may lag, and this member would then elect it without the writes that it had acknowledged. So every other
 * member must respond. `pickCluster` has chosen the list that knows most.
 */
export function foundLate(
  before: Move,
  { clusterId, members, place }: SeenCluster,
  sightings: readonly Sighting[],
): MemberStep {
  const others = members.filter((member) => member !== place);
  const move = before.learning(others.flatMap(({ peerUrls }) => peerUrls));
  // A member that runs but has sent no list has said nothing about this place.
  const heard = sightings
    .filter(({ standing, cluster }) => standing && (standing.type !== 'founded' || cluster))
    .map(({ url }) => url);
  const silent = others.filter(({ peerUrls }) => !sharesUrl(peerUrls, heard));
  if (silent.length === 0) return move.end({ type: 'found' });
  const urls = silent.flatMap(({ peerUrls }) => peerUrls).join(', ');
  return move
    .remembering({ clusterId })
    .waiting(`these members have not confirmed that this member has never run: ${urls}`, LATE_HINT)
    .survey();
}

/** `first` is what the previous survey of a strict founding has collected. */
export function foundUnlessKnown(
  before: Move,
  entry: FounderEntry,
  sightings: readonly Sighting[],
  first: readonly string[] | undefined,
): MemberStep {
  const move = heedPeers(before, entry, sightings);
  const { flags, memory } = move;
  const checkBackup = (nonces?: readonly string[]): MemberStep =>
    move.to(
      { type: 'checkingBackup', nonces },
      // A restore gives the cluster another id than the one that follows from the flags.
      { type: 'checkBackup', clusterId: entry.clusterId, isAny: entry.isStrict },
    );
  if (flags.hasBackup && memory.backup === undefined) return checkBackup();
  if (move.knowsCluster) return neverFound(move, sightings);
  // A listed founder that has just dialled this one may be founding too, or may run the cluster. Only its response can tell.
  if (!entry.isStrict && memory.callers.length > 0) {
    return move
      .waiting(`${memory.callers.join()} has connected to this member, but does not respond yet`)
      .survey();
  }
  if (!usesNonces(move, entry)) return move.end({ type: 'found' });
  const { nonces, missing } = collect(move, entry, sightings);
  if (missing.length > 0) {
    const reason = `the founding waits until these members respond that they are empty: ${missing.join(', ')}`;
    const hasMajority = 2 * nonces.length > entry.otherIds.length + 1;
    const reported = hasMajority ? move.doing({ type: 'reportMajority' }) : move;
    return reported.waiting(reason, STRICT_HINT).survey();
  }
  // The state is built only now, so that a member which has merely lost its data never restores a backup.
  const renewing = renewState(move, entry, memory.record?.nonce ?? '');
  if (renewing !== undefined) return renewing;
  const states = new Set(nonces.map((nonce) => partsOfNonce(nonce).state));
  if (states.size > 1) {
    const waiting =
      entry.hasInitialState === true && states.has('')
        ? move.waiting('the other founders are still building the initial state')
        : move.waiting(OTHER_STATE, OTHER_STATE_HINT);
    return waiting.survey();
  }
  // The responses of one survey are of different moments. If two surveys agree, all founders were empty at one moment between them.
  if (first?.join() === nonces.join()) return foundStrictly(move, nonces);
  return flags.hasBackup ? checkBackup(nonces) : move.survey(nonces);
}

export function backupChecked(
  before: Move,
  entry: FounderEntry,
  address: string | undefined,
  nonces: readonly string[] | undefined,
): MemberStep {
  const move = before.with({ backup: { address } });
  if (address === undefined) return move.survey(nonces);
  // The peers may have started since the survey, and written this backup. So they are asked again before the member gives up.
  return (move.knowsCluster ? move : move.remembering({ clusterId: entry.clusterId })).survey();
}

/** Notes the signs of a cluster that are weaker than a list of its members. */
function heedPeers(move: Move, entry: FounderEntry, sightings: readonly Sighting[]): Move {
  const { flags, memory } = move;
  if (move.knowsCluster) return move;
  if (memory.callers.some((url) => !flags.listedUrls.includes(url))) {
    return move.remembering({ peerUrls: memory.urls });
  }
  const isKnown = sightings.some(
    ({ standing }) =>
      standing?.type === 'known' && (standing.clusterId ?? entry.clusterId) === entry.clusterId,
  );
  return isKnown ? move.remembering({ clusterId: entry.clusterId }) : move;
}

function neverFound(move: Move, sightings: readonly Sighting[]): MemberStep {
  const { flags, memory } = move;
  const { formerId } = memory.known;
  if (!flags.repairs && formerId !== undefined) return move.refuse(hasRunBefore(flags, formerId));
  const address = memory.backup?.address;
  const refusal = clusterExists(flags, memory.known.clusterId, address);
  if (memory.urls.length === 0) return move.refuse(refusal);
  const silence = silenceIn(sightings);
  return address === undefined && flags.keptOriginal === undefined
    ? move.waiting(silence, NO_DATA_HINT).survey()
    : move.waiting(`${refusal.message}, and ${silence}`, refusal.hint, STUCK_PAUSE_MS).survey();
}

/** Returns the nonces of the empty founders, and the peer URLs that have not responded as one. */
function collect(
  { flags, memory }: Move,
  { clusterId, otherIds }: FounderEntry,
  sightings: readonly Sighting[],
): { readonly nonces: readonly string[]; readonly missing: readonly string[] } {
  const empty = sightings.flatMap(({ url, standing }) =>
    standing?.type === 'empty' && standing.clusterId === clusterId ? [{ url, ...standing }] : [],
  );
  const others = otherIds.map((id) => empty.find(({ memberId }) => memberId === id)?.nonce);
  const nonces = [memory.record?.nonce, ...others].filter((nonce) => nonce !== undefined);
  if (nonces.length > otherIds.length) return { nonces: nonces.sort(), missing: [] };
  const hasOtherFlags = (listed: string): boolean =>
    sightings.some(
      ({ url, standing }) => url === listed && (standing?.clusterId ?? clusterId) !== clusterId,
    );
  const silent = flags.listedUrls
    .filter((listed) => !empty.some(({ url }) => url === listed))
    .map((url) => (hasOtherFlags(url) ? `${url} (it runs with another list or token)` : url));
  return { nonces, missing: silent.length > 0 ? silent : flags.listedUrls };
}

function foundStrictly(move: Move, nonces: readonly string[]): MemberStep {
  const record = { nonce: move.memory.record?.nonce, nonces };
  return move.with({ record }, { type: 'record', record }).end({ type: 'found' });
}
