/** Gathers the facts of `kvctl doctor` from one member. */
import type { CallSettings } from '@kv/client/browser';
import {
  backupOf,
  failed,
  membersIn,
  metricsOf,
  offsetOf,
  parseMetrics,
  statusOf,
  textOf,
  type Backup,
  type Families,
  type Member,
  type Observed,
  type Page,
  type Sample,
  type Status,
} from '@kv/ctl/browser';
import { clusterService } from '@kv/proto/cluster';
import { maintenanceService } from '@kv/proto/maintenance';
import { nowMs } from '../data/clock.js';
import { addressedTo } from './kvctl.js';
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

async function getPage(session: Session, path: string, query: string): Promise<Observed<Page>> {
  const sentMs = nowMs();
  try {
    const response = await session.getPage(path.slice(1) + query, AbortSignal.timeout(TIMEOUT_MS));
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

/** The page asks the member that it shows, unless it names one of kvctl's endpoints. */
const settingsFor = (endpoint: string | undefined): CallSettings => ({
  timeoutMs: TIMEOUT_MS,
  ...addressedTo(endpoint),
});

async function confirmQuorum(
  session: Session,
  { value: status, failure }: Observed<Status>,
  endpoint: string | undefined,
): Promise<Observed<true>> {
  if (failure !== undefined) return { failure };
  if (!status.hasLeader) return failed('other', 'it knows no leader');
  if (status.isLearner) return failed('absent', 'a learner serves no linearizable reads');
  // Unlike the read of a key, this needs no permission, so it adds no refusals to the audit log.
  return session.client.raw
    .call(clusterService.memberList, { linearizable: true }, settingsFor(endpoint))
    .then(
      () => ({ value: true }),
      () => failed('other', 'a linearizable read did not complete'),
    );
}

/** Observes the member that the page shows. Never rejects. A member that had no backup at the `previous` observation is not asked for one again. */
export const observe = (
  session: Session,
  previous: Observation | undefined,
): Promise<Observation> =>
  observeAt(session, undefined, previous, () => Promise.resolve({ value: session.status.value }));

/** Like `observe`, for one of kvctl's endpoints. */
export function observeEndpoint(
  session: Session,
  endpoint: string,
  previous: Observation | undefined,
): Promise<Observation> {
  const status = session.client.raw.call(maintenanceService.status, {}, settingsFor(endpoint)).then(
    (response): Observed<Status> => ({ value: statusOf(response) }),
    () => failed('unreachable', 'it did not report its status'),
  );
  return observeAt(session, endpoint, previous, () => status);
}

async function observeAt(
  session: Session,
  endpoint: string | undefined,
  previous: Observation | undefined,
  latestStatus: () => Promise<Observed<Status>>,
): Promise<Observation> {
  const query = endpoint === undefined ? '' : `?endpoint=${encodeURIComponent(endpoint)}`;
  const [page, members, read, backup] = await Promise.all([
    getPage(session, '/metrics', query).then((result) => ({ result, timeMs: nowMs() })),
    observed(
      session.client.raw
        .call(clusterService.memberList, { linearizable: false }, settingsFor(endpoint))
        .then(membersIn),
    ),
    latestStatus().then((status) => confirmQuorum(session, status, endpoint)),
    previous?.backup.failure?.kind === 'absent'
      ? previous.backup
      : getPage(session, '/_kv/backup', query).then(backupOf),
  ]);
  const text = textOf(page.result, '/metrics');
  const families = parseMetrics(text.value ?? '');
  const sample: Sample = {
    status: await latestStatus(),
    metrics: text.failure === undefined ? metricsOf(families) : text,
    clock: page.result.failure === undefined ? page.result.value.clock : page.result,
  };
  return { timeMs: page.timeMs, sample, families, members, read, backup };
}
