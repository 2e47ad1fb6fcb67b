/** The network and the clocks of a `World`: who reaches whom, who therefore serves, and what the workstation sees of it. */
import { X509Certificate } from 'node:crypto';
import type { Sighting, Validity } from '../cluster/model/observation.js';
import { areLinked, type Tls } from './cluster-links.js';
import type { State, World } from './cluster-world.js';

/** The workstation reaches the client ports and sshd through different firewalls. */
export const WORKSTATION = 'workstation';
export const SSH = 'ssh';

export interface Faults {
  /** Pairs that cannot reach each other. A member is named by its client URL. */
  readonly cuts: readonly (readonly [string, string])[];
  /** The members whose processes are frozen. */
  readonly hung: readonly string[];
  /** The right time, and by how much the clock of each machine is ahead of it. */
  readonly nowMs: number;
  readonly offsetsMs: Readonly<Record<string, number>>;
}

const validities = new Map<string, Validity>();

export function validityOf(cert: string): Validity {
  let validity = validities.get(cert);
  if (validity === undefined) {
    const { validFromDate, validToDate } = new X509Certificate(cert);
    validity = { notBeforeMs: validFromDate.getTime(), notAfterMs: validToDate.getTime() };
    validities.set(cert, validity);
  }
  return validity;
}

export const isCut = ({ faults }: State, a: string, b: string): boolean =>
  faults?.cuts.some((pair) => pair.includes(a) && pair.includes(b) && a !== b) === true;

export const isHung = ({ faults }: State, url: string): boolean =>
  faults?.hung.includes(url) === true;

export const reaches = (state: State, from: string, url: string): boolean =>
  !isCut(state, from, url) && !isHung(state, url);

/** Whether the clock of the machine at `url` accepts the certificate. */
export const isTimely = ({ faults }: State, url: string, tls: Tls | undefined): boolean =>
  faults === undefined ||
  tls === undefined ||
  validityOf(tls.cert).notBeforeMs <= faults.nowMs + (faults.offsetsMs[url] ?? 0);

export function areConnected(state: State, a: string, b: string): boolean {
  const [ofA, ofB] = [state.running.get(a), state.running.get(b)];
  return (
    areLinked(ofA, ofB) &&
    reaches(state, a, b) &&
    reaches(state, b, a) &&
    isTimely(state, a, ofB) &&
    isTimely(state, b, ofA)
  );
}

/** Returns the client URLs of the members that are part of a quorum, beginning with the leader. */
export function servingIn(state: State): string[] {
  const voters = state.members
    .filter(({ isLearner }) => !isLearner)
    .map(({ clientUrls }) => clientUrls[0] ?? '');
  for (const leader of voters
    .filter((url) => state.running.has(url) && !isHung(state, url))
    .sort()) {
    const followers = voters.filter((url) => url !== leader && areConnected(state, leader, url));
    if (followers.length + 1 > voters.length / 2) return [leader, ...followers];
  }
  return [];
}

export function sightOf({ state, nowMs }: World, url: string, tls: Tls): Sighting {
  const member = state.running.get(url);
  if (!reaches(state, WORKSTATION, url)) return { state: 'silent', reason: 'no response' };
  if (member === undefined) {
    const isWaiting = state.machines.get(url)?.isWaiting === true;
    return { state: isWaiting ? 'waits' : 'closed', reason: 'down' };
  }
  const isEarly = validityOf(member.cert).notBeforeMs > nowMs || !isTimely(state, url, tls);
  if (isEarly || !areLinked(member, tls)) return { state: 'refused', reason: 'bad certificate' };
  const serving = servingIn(state);
  const isLeader = serving[0] === url;
  return {
    state: 'responds',
    hasQuorum: serving.includes(url),
    isLeader,
    isLearner: false,
    etcdId: state.etcdId,
    revision: state.revision,
    roster: state.members.map(({ name, peerUrls, isLearner, clientUrls: [other = ''] }) => ({
      name,
      peerUrls,
      isLearner,
      isLeader: serving.includes(url) && serving[0] === other,
      isLinked: other === url || areConnected(state, url, other),
    })),
  };
}
