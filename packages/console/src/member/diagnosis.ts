/** Runs the checks of `kvctl doctor` on what the members report. */
import {
  diagnose,
  printable,
  shellWord,
  type CheckResult,
  type Diagnosis,
  type ReportedFinding,
} from '@kv/ctl/browser';
import type { Observation } from './observe.js';
import type { RosterMember } from './roster.js';

/** The defaults of `kvctl doctor`. */
const LIMITS = { backupAgeMs: 600_000, verificationAgeMs: 172_800_000 };

const NO_CERTIFICATES = 'a web page cannot read certificates';

/** Two observations of one endpoint. */
export interface Examined {
  readonly url: string;
  readonly before: Observation;
  readonly now: Observation;
}

export function diagnosisOf(examined: readonly Examined[]): Diagnosis {
  const endpoints = examined.map(({ url, before, now: { sample, members, read, backup } }) => {
    const address = url.replace(/^\w+:\/\//, '');
    const place = { url, address, isGiven: true, isTls: url.startsWith('https:') };
    return { ...place, members, before: before.sample, now: sample, read, backup };
  });
  const facts = {
    nowMs: Math.max(...examined.map(({ now }) => now.timeMs)),
    endpoints,
    peerCertificates: [],
    localCertificates: [],
  };
  // A member may not have been asked, so its silence is not a finding. The checks record it as a gap.
  const diagnosis = diagnose(facts, LIMITS, ['member-unreachable']);
  const urls = endpoints.flatMap(({ url, members }) => [
    url,
    ...(members.value ?? []).flatMap(({ clientUrls, peerUrls }) => [...clientUrls, ...peerUrls]),
  ]);
  const hasTls = urls.some((url) => url.startsWith('https:'));
  const corrected = (check: CheckResult): CheckResult => {
    if (check.status === 'ignored') {
      return { ...check, status: 'incomplete', notChecked: ['not all members were examined'] };
    }
    if (check.name !== 'certificates' || !hasTls) return check;
    return { ...check, status: 'incomplete', notChecked: [NO_CERTIFICATES] };
  };
  return { ...diagnosis, checks: diagnosis.checks.map(corrected) };
}

/** The checks learn of a stopped member only from the leader's metrics. On any other member, the table of members has to supply that. */
export function withSilentMembers(
  diagnosis: Diagnosis,
  members: readonly RosterMember[],
): Diagnosis {
  const silent = members.filter(({ state }) =>
    ['Unreachable', 'No response', 'Not connected'].includes(state),
  );
  if (silent.length === 0 || diagnosis.findings.some(({ id }) => id === 'member-down'))
    return diagnosis;
  const added = silent.map(({ id, name, state }): ReportedFinding => ({
    id: 'member-unreachable',
    check: 'members',
    severity: 'warning',
    summary: `Member ${printable(name)} (${id}) ${state === 'Not connected' ? 'has no Raft connection' : 'does not respond'}.`,
    evidence: [`its state in the table of members is "${state}"`],
    advice:
      'Check that it runs, and check the network between the peer URLs. Until it is back, do not restart any other member.',
    steps: [],
    restarts: [],
  }));
  const isCritical = ({ severity }: ReportedFinding): boolean => severity === 'critical';
  const { findings, checks, status } = diagnosis;
  return {
    ...diagnosis,
    status: status === 'ok' ? 'warning' : status,
    findings: [
      ...findings.filter(isCritical),
      ...added,
      ...findings.filter((each) => !isCritical(each)),
    ],
    checks: checks.map((check) =>
      check.name === 'members' ? { ...check, status: 'failed' } : check,
    ),
  };
}

/** Returns the remedy of a finding as a shell command, or an empty string if it has none. */
export function remedyOf({ steps }: ReportedFinding): string {
  return steps
    .map(({ endpoints, args }) =>
      ['kvctl', `--endpoints=${endpoints.join(',')}`, ...args].map(shellWord).join(' '),
    )
    .join(' && ');
}
