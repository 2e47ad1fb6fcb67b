/** Gathers the facts of `kvctl doctor` from the one member that a page may ask. */
import {
  backupOf,
  failed,
  membersIn,
  metricsOf,
  offsetOf,
  parseMetrics,
  textOf,
  type Backup,
  type Families,
  type Member,
  type Observed,
  type Page,
  type Sample,
} from '@kv/ctl/browser';
import { clusterService } from '@kv/proto/cluster';
import { nowMs } from '../data/clock.js';
import { problemText } from './problems.js';
import type { Session } from './session.js';

const TIMEOUT_MS = 4000;
/** With this status, kvctl or a proxy reports that the member did not respond. */
const BAD_GATEWAY = 502;

export interface Observation {
  readonly timeMs: number;
  readonly sample: Sample;
  readonly families: Families;
  readonly members: Observed<readonly Member[]>;
  readonly read: Observed<true>;
  readonly backup: Observed<Backup>;
}

async function getPage(session: Session, path: string): Promise<Observed<Page>> {
  const sentMs = nowMs();
  try {
    const response = await session.getPage(path.slice(1), AbortSignal.timeout(TIMEOUT_MS));
    if (response.status === BAD_GATEWAY) return failed('unreachable', `${path} did not respond`);
    const clock = offsetOf(response.headers.get('date') ?? undefined, sentMs, nowMs());
    return { value: { status: response.status, text: await response.text(), clock } };
  } catch {
    return failed('unreachable', `${path} did not respond`);
  }
}

const observed = <T>(work: Promise<T>): Promise<Observed<T>> =>
  work.then(
    (value) => ({ value }),
    (error: unknown) => failed('other', problemText(error)),
  );

async function confirmQuorum(session: Session): Promise<Observed<true>> {
  const { hasLeader, isLearner } = session.status.value;
  if (!hasLeader) return failed('other', 'it knows no leader');
  if (isLearner) return failed('absent', 'a learner serves no linearizable reads');
  // Unlike the read of a key, this needs no permission, so it adds no refusals to the audit log.
  const settings = { timeoutMs: TIMEOUT_MS };
  return session.client.raw
    .call(clusterService.memberList, { linearizable: true }, settings)
    .then(
      () => ({ value: true }),
      () => failed('other', 'a linearizable read did not complete'),
    );
}

/** Never rejects. A member that had no backup at the `previous` observation is not asked for one again. */
export async function observe(
  session: Session,
  previous: Observation | undefined,
): Promise<Observation> {
  const list = { linearizable: false };
  const [page, members, read, backup] = await Promise.all([
    getPage(session, '/metrics').then((result) => ({ result, timeMs: nowMs() })),
    observed(
      session.client.raw
        .call(clusterService.memberList, list, { timeoutMs: TIMEOUT_MS })
        .then(membersIn),
    ),
    confirmQuorum(session),
    previous?.backup.failure?.kind === 'absent'
      ? previous.backup
      : getPage(session, '/_kv/backup').then(backupOf),
  ]);
  const text = textOf(page.result, '/metrics');
  const families = parseMetrics(text.value ?? '');
  const sample: Sample = {
    status: { value: session.status.value },
    metrics: text.failure === undefined ? metricsOf(families) : text,
    clock: page.result.failure === undefined ? page.result.value.clock : page.result,
  };
  return { timeMs: page.timeMs, sample, families, members, read, backup };
}
