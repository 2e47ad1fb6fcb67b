/** Finds the machines that a new founding would give up without having seen their data. It does no I/O. */
import { urlsOf } from '../model/addresses.js';
import type { Voter } from '../model/copies.js';
import { votersIn, type Scene, type Site } from './recovery.js';

/** A machine that is silent may be dead, cut off, booting, or refusing the login. Only the operator knows which. */
export interface Unexamined {
  readonly name: string;
  readonly place: string;
  /** Whether the operator has declared it lost, with `--without` or by giving its member another machine. */
  readonly isNamed: boolean;
}

const isHomeOf = (
  { id, name, peerUrls }: Voter,
  { member, role, disk, installed }: Site,
): boolean =>
  disk?.memberId === id ||
  (member.name === name &&
    (role !== 'same' ||
      (peerUrls?.some((url) => [urlsOf(member).peerUrl, installed?.peerUrl].includes(url)) ??
        true)));

/** The voters on the newest disk for which the folder has no machine, as when it is an outdated copy. */
export const strangersIn = ({ ranking, sites }: Scene): Voter[] =>
  (votersIn(ranking) ?? []).filter(
    (voter) => voter.name !== '' && !sites.some((site) => isHomeOf(voter, site)),
  );

export const placeOfVoter = ({ peerUrls: [url = ''] = [] }: Voter): string =>
  URL.parse(url)?.hostname ?? 'an unknown machine';

export function unexaminedOf(scene: Scene, without: readonly string[]): Unexamined[] {
  const silent = scene.sites
    .filter(({ role, machine }) => role !== 'new' && machine.state !== 'seen')
    .map(({ member: { name }, place, role }) => ({
      name,
      place,
      isNamed: role === 'former' || without.includes(name),
    }));
  const strangers = strangersIn(scene)
    .filter(({ name }) => !silent.some((each) => each.name === name))
    .map((voter) => ({
      name: voter.name,
      place: placeOfVoter(voter),
      isNamed: without.includes(voter.name),
    }));
  return [...silent, ...strangers];
}
