/** Founds the cluster again from one copy. It is a restore of a snapshot, with the machines that exist. */
import { formatSupersession } from '@kv/backup';
import { errorOf } from '@kv/base';
import { failure, Hint } from '../../utility.js';
import { etcdIdOf } from '../folder/check.js';
import type { Draft } from '../folder/draft.js';
import { BACKUP_KEY_FILE, withBackupTarget } from '../folder/keys.js';
import { FETCHED_COPY, type Tried } from '../folder/ports.js';
import { withoutRestore } from '../folder/prepared-restore.js';
import { descriptionOf } from '../folder/render.js';
import { knownRevisionOf, placeSnapshot, withBump, writeFounding } from '../folder/restore.js';
import type { Copy, ExportOrder } from '../model/copies.js';
import { reborn, type Description } from '../model/description.js';
import type { Candidate } from '../plan/candidates.js';
import { applyFolder } from '../remote/apply.js';
import type { Findings, Reader } from './gather.js';
import type { Acting } from './resume.js';
import type { Refounding } from './wording.js';

export interface RefoundOptions {
  /** The snapshot file, if the plan has no other source. */
  readonly from?: string | undefined;
  readonly target: string | undefined;
  readonly seenRevision?: number | undefined;
}

function trySnapshot(draft: Draft, from: string): Promise<Tried> {
  const keys = draft.read(BACKUP_KEY_FILE);
  const targets = { target: undefined, formerTarget: undefined, settings: {} };
  return draft.ports.trySnapshot({ from, keys, skipsHashCheck: false, ...targets });
}

function orderOf(
  draft: Draft,
  candidate: Candidate,
  { settings, target = '' }: Reader,
): ExportOrder {
  const { last } = candidate.copy;
  if (candidate.kind === 'disk')
    return { from: 'disk', folder: candidate.copy.folder, last, settings };
  const keys = draft.read(BACKUP_KEY_FILE) ?? '';
  return { from: 'backup', target, history: candidate.id, last, settings, keys };
}

/** Brings the first usable one of these equal copies into the folder, and restores it as a test. */
async function fetchFirst(
  draft: Draft,
  { members, restore }: Description,
  sources: readonly Candidate[],
  { readers }: Findings,
  { print }: Acting,
): Promise<{ tried: Tried; source: Candidate }> {
  const attempts = sources.flatMap(
    (source): { source: Candidate; fetch: () => Promise<string> }[] => {
      if (source.kind === 'prepared') {
        const path = draft.shown(`${members[0]?.name ?? ''}/${restore?.snapshot?.name ?? ''}`);
        return [{ source, fetch: () => Promise.resolve(path) }];
      }
      return (readers.get(source) ?? []).map((reader) => ({
        source,
        async fetch() {
          await reader.examiner.exportCopy(
            orderOf(draft, source, reader),
            draft.shown(FETCHED_COPY),
          );
          return draft.shown(FETCHED_COPY);
        },
      }));
    },
  );
  const problems = new Set<string>();
  for (const { source, fetch } of attempts) {
    print(`Fetching and testing ${source.id}.`);
    try {
      return { tried: await trySnapshot(draft, await fetch()), source };
    } catch (error) {
      problems.add(`${source.id}: ${errorOf(error).message}`);
    } finally {
      draft.ports.files.remove(FETCHED_COPY);
    }
  }
  throw failure(
    ['the chosen copy cannot be restored, so no data were touched:', ...problems].join('\n'),
    new Hint('correct that, and repeat the command. To accept an older copy, name it with --from.'),
  );
}

/** Another cluster may share the backup's target. So only those count that the folder describes, or that its own members have run. */
async function supersededIds(present: Description, { sites }: Findings): Promise<string[]> {
  const described = [present, withoutRestore(present)].map(
    async ({ etcdId, members, token }) => etcdId ?? (await etcdIdOf(members, token)),
  );
  const found = sites.flatMap(({ disk }) =>
    disk?.label?.startsWith(`${present.id}/`) === true && !disk.isSetAside ? [disk.etcdId] : [],
  );
  return [...new Set([...(await Promise.all(described)), ...found])].filter(Boolean);
}

const summaryOf = ({ etcdId, identity, last, committed, timeMs }: Copy): Copy => ({
  etcdId,
  identity,
  last,
  committed,
  timeMs,
});

/** The old members must be stopped. No machine's data are touched before the copy has been tested, and every founder has accepted its plan. */
export async function refound(
  draft: Draft,
  present: Description,
  findings: Findings,
  plan: Refounding,
  { from = '', target, seenRevision = 0, ...acting }: RefoundOptions & Acting,
): Promise<Description> {
  const old = withoutRestore(present);
  const members = plan.founders.map(({ member }) => reborn(member, member, draft.ports.newId()));
  const next =
    target === undefined
      ? { ...old, members }
      : await withBackupTarget(draft, { ...old, members }, target);
  const { tried, source } =
    plan.sources === 'file'
      ? { tried: await trySnapshot(draft, from), source: undefined }
      : await fetchFirst(draft, present, plan.sources, findings, acting);
  const revisions = findings.ranking.all.map(({ candidate }) =>
    candidate.kind === 'history' ? candidate.copy.highestRevision : candidate.copy.last.revision,
  );
  const known = knownRevisionOf(
    present,
    Math.max(knownRevisionOf(old), seenRevision, ...revisions),
  );
  const { restore, lines } = await withBump({ ...tried, lines: [] }, next, known);
  const ids = await supersededIds(present, findings);
  placeSnapshot(draft, next, tried);
  await writeFounding(draft, present, {
    next,
    restore: { ...restore, recovered: source && summaryOf(source.copy) },
    highestRevision: known,
    supersedes: (by) => ids.map((clusterId) => formatSupersession({ clusterId, by })),
  });
  for (const line of lines) acting.print(line);
  const consent = { setsAside: true };
  await applyFolder(draft, { ...acting, names: [], isDryRun: false, consent }).catch(
    (error: unknown) => {
      throw failure(
        errorOf(error).message,
        new Hint(
          "the recovery is not complete. It has stopped the old members, and deleted no data. Remove the cause, and repeat this command. To go on without a machine, add --without NAME. If the backup's target is gone, name a new one with --backup.",
        ),
      );
    },
  );
  return descriptionOf(draft);
}
