/** Runs the checks of `kvctl doctor` on what one member reports. */
import {
  diagnose,
  shellWord,
  type CheckResult,
  type Diagnosis,
  type ReportedFinding,
} from '@kv/ctl/browser';
import type { Observation } from './observe.js';

/** The defaults of `kvctl doctor`. */
const LIMITS = { backupAgeMs: 600_000, verificationAgeMs: 172_800_000 };

const NO_CERTIFICATES = 'a web page cannot read certificates';

export function diagnosisOf(origin: string, before: Observation, now: Observation): Diagnosis {
  const { members, read, backup } = now;
  const isTls = origin.startsWith('https:');
  const place = { url: origin, address: new URL(origin).host, isGiven: true, isTls };
  const endpoint = { ...place, members, before: before.sample, now: now.sample, read, backup };
  const facts = {
    nowMs: now.timeMs,
    endpoints: [endpoint],
    peerCertificates: [],
    localCertificates: [],
  };
  // The other members were not asked, so their silence is not a finding. The checks record it as a gap.
  const diagnosis = diagnose(facts, LIMITS, ['member-unreachable']);
  const urls = (members.value ?? []).flatMap(({ clientUrls, peerUrls }) => [
    ...clientUrls,
    ...peerUrls,
  ]);
  const hasTls = isTls || urls.some((url) => url.startsWith('https:'));
  const corrected = (check: CheckResult): CheckResult => {
    if (check.status === 'ignored') {
      return { ...check, status: 'incomplete', notChecked: ['the other members were not asked'] };
    }
    if (check.name !== 'certificates' || !hasTls) return check;
    return { ...check, status: 'incomplete', notChecked: [NO_CERTIFICATES] };
  };
  return { ...diagnosis, checks: diagnosis.checks.map(corrected) };
}

/** Returns the remedy of a finding as a shell command, or an empty string if it has none. */
export function remedyOf({ steps }: ReportedFinding): string {
  return steps
    .map(({ endpoints, args }) =>
      ['kvctl', `--endpoints=${endpoints.join(',')}`, ...args].map(shellWord).join(' '),
    )
    .join(' && ');
}
