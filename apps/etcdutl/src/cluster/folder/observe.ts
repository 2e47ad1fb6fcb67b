/** The workstation's part of an observation: what the folder has for each member, and what responds at that member's client port. */
import { X509Certificate } from 'node:crypto';
import { failure, Hint } from '../../utility.js';
import { splitBundle } from '../certificates/index.js';
import { urlsOf } from '../model/addresses.js';
import type { Description, ListedMember } from '../model/description.js';
import type { Intent, Observation, Sighting, Validity } from '../model/observation.js';
import type { Refusal } from '../plan/operations.js';
import type { Draft } from './draft.js';
import { asRoot, hasRoot } from './keys.js';
import { contentsOf, descriptionOf, staleFileOf } from './render.js';

/** A command that changes something can afford to be patient with a busy member. */
const PATIENCE_MS = 5000;

function validityOf(text: string | undefined): Validity | undefined {
  const [pem] = splitBundle(text);
  if (pem === undefined) return undefined;
  const { validFromDate, validToDate } = new X509Certificate(pem);
  return { notBeforeMs: validFromDate.getTime(), notAfterMs: validToDate.getTime() };
}

const intentOf = (draft: Draft, member: ListedMember, isStale: boolean = false): Intent => ({
  contents: isStale ? undefined : contentsOf(draft, member.name),
  dataId: member.dataId,
  adoptsData: member.adoptsData === true,
  takesOver: member.takesOver !== undefined,
  isEvicted: member.isEvicted === true,
  certificate: validityOf(draft.read(`${member.name}/member.crt`)),
});

/** It asks no machine, so it needs no ssh. */
export async function observeDirectly(
  draft: Draft,
  description: Description,
  patienceMs: number = PATIENCE_MS,
): Promise<Observation> {
  const { dir, nowMs, cluster } = draft.ports;
  const { id: clusterId, version, ancestry = [], supersedesBelow = 0, revoked = [] } = description;
  const isStale = staleFileOf(draft, description) !== undefined;
  const sight = async (member: ListedMember): Promise<Sighting> =>
    hasRoot(draft)
      ? cluster.sight(asRoot(draft, [member]), patienceMs)
      : { state: 'silent', reason: "the folder lacks root's files" };
  const members = await Promise.all(
    description.members.map(async (member) => ({
      name: member.name,
      clientUrl: urlsOf(member).clientUrl,
      peerUrl: urlsOf(member).peerUrl,
      intent: intentOf(draft, member, isStale),
      direct: await sight(member),
      machine: { state: 'not-asked' } as const,
    })),
  );
  const isRecovering =
    description.beforeRestore !== undefined && description.restore?.recovered !== undefined;
  const folder = { dir, clusterId, version, ancestry, supersedesBelow, revoked, isRecovering };
  return { ...folder, nowMs, members };
}

/** Throws if a file that an observation needs is damaged. */
export function requireObservable(draft: Draft): void {
  hasRoot(draft);
  const description = descriptionOf(draft);
  staleFileOf(draft, description);
  for (const member of description.members) intentOf(draft, member);
}

export function requireAccepted(refusal: Refusal | undefined): void {
  if (refusal !== undefined) throw failure(refusal.text, new Hint(refusal.remedy));
}
