/** Says in one finding what the cluster lacks of the production recipe. It is only a note, because a cluster may have reasons to differ. */
import { argumentOf, FIXED_SETTINGS, type RecipePart } from '@kv/base/recipe';
import { everyMetrics, memberTimeMs, type Cluster, type Responder } from './cluster.js';
import type { Metrics } from './facts.js';
import type { FindingId, Notes } from './finding.js';
import { isReportedAsPlain } from './tls.js';
import { isTlsUrl } from './urls.js';
import { RECENT_COMPACTION_MS } from './space.js';

/** The summary names this setting by itself, because a cluster that lacks only this one does have mutual TLS. */
const ON_GATEWAY = 'client certificates on /v3/';
type Part = RecipePart | typeof ON_GATEWAY;

/** These findings already say that the part is missing, and how to add it. */
const REPORTED_BY: Partial<Record<Part, readonly FindingId[]>> = {
  autopilot: ['autopilot-partial'],
  compaction: ['compaction-missing'],
  'encrypted backup': ['backup-recipients-differ'],
};

const PORTS = [
  ['mutual TLS for clients', 'clientUrls', ['client-cert-auth']],
  ['mutual TLS between members', 'peerUrls', ['peer-client-cert-auth', 'peer-cert-allowed-cn']],
] as const;

type Examined = Responder & { readonly metrics: Metrics };
type Lack = readonly [part: Part, evidence: string];

/** `found` has the findings of the other checks, including those that the user ignores. */
export function checkRecipe(cluster: Cluster, notes: Notes, found: ReadonlySet<FindingId>): void {
  const members = everyMetrics(cluster, notes);
  for (const { label, metrics } of members) {
    if (metrics.recipeFlags === undefined)
      notes.gap(`${label} runs a release that does not report all its settings`);
  }
  const lacks = [...lacksOfAccess(cluster, members), ...lacksOfFeatures(cluster, members)].filter(
    ([part]) => REPORTED_BY[part]?.some((id) => found.has(id)) !== true,
  );
  if (lacks.length === 0) return;
  const parts = [...new Set(lacks.map(([part]) => part))];
  // The finding lists no restarts, because a script that followed them could not heed the exceptions.
  notes.find({
    id: 'recipe',
    summary: `The cluster lacks these parts of the production recipe: ${parts.join(', ')}.`,
    evidence: lacks.map(([, evidence]) => evidence),
    advice: `For production, follow "The production recipe" in the manual, which has the order of the steps and the exceptions.${
      parts.includes('stepping aside')
        ? ' Do not set --step-aside if a client knows only one endpoint, as with kubeadm.'
        : ''
    }${
      parts.includes(ON_GATEWAY)
        ? ' Do not set --gateway-cert-auth if an HTTP proxy presents the certificate of a user on behalf of others.'
        : ''
    }`,
  });
}

function* lacksOfAccess(cluster: Cluster, members: readonly Examined[]): Iterable<Lack> {
  const listed = cluster.members ?? [];
  for (const [part, field, flags] of PORTS) {
    if (isReportedAsPlain(listed, field)) continue;
    const plain = members.filter(({ state }) =>
      listed.some((member) => member.id === state.id && !member[field].every(isTlsUrl)),
    );
    yield* lackOf(cluster, part, plain, `TLS at a ${field === 'peerUrls' ? 'peer' : 'client'} URL`);
    const secure = members.filter((member) => !plain.includes(member));
    for (const flag of flags) yield* lackOf(cluster, part, without(secure, flag), `--${flag}`);
  }
  // The flag has no effect on a member that demands no certificates, and that lack is reported already.
  const demanding = members.filter(({ metrics }) => metrics.recipeFlags?.['client-cert-auth']);
  const accepting = demanding.filter(({ metrics }) => metrics.recipeFlags?.['gateway-cert-auth']);
  // The flag is named only beside a member that has it. Gateway clients then fail now and then.
  const refusing =
    accepting.length > 0
      ? demanding.filter((member) => !accepting.includes(member))
      : without(demanding, 'gateway-cert-auth');
  yield* lackOf(cluster, ON_GATEWAY, refusing, '--gateway-cert-auth');
  // Authentication is replicated, so a member that is catching up may not have it yet.
  const states = members.map(({ metrics }) => metrics.hasAuthentication);
  if (states.includes(false) && !states.includes(true)) {
    yield ['authentication', 'authentication is off, so every client may do everything'];
  }
}

function* lacksOfFeatures(cluster: Cluster, members: readonly Examined[]): Iterable<Lack> {
  for (const setting of FIXED_SETTINGS) {
    const { part, flag } = setting;
    const lacking = without(members, flag);
    const isCompactedByClient =
      part === 'compaction' &&
      lacking.length === members.length &&
      members.some(
        (each) =>
          memberTimeMs(cluster, each) - (each.metrics.compactedAtMs ?? 0) < RECENT_COMPACTION_MS,
      );
    if (!isCompactedByClient) yield* lackOf(cluster, part, lacking, argumentOf(setting));
    if (members.some(({ endpoint }) => endpoint.disabledFeatures?.value?.includes(flag))) {
      yield [part, `\`kvctl feature list\` shows ${flag} as disabled`];
    }
  }
  // A member without any backup is the subject of backup-missing or backup-partial.
  const unencrypted = members.filter(
    ({ endpoint: { backup } }) =>
      backup.value !== undefined && backup.value.encryption?.recipients === undefined,
  );
  yield* lackOf(cluster, 'encrypted backup', unencrypted, '--backup-recipient');
}

/** Returns the members that certainly lack the flag. */
const without = (members: readonly Examined[], flag: string): readonly Examined[] =>
  members.filter(
    ({ metrics }) =>
      (flag === 'autopilot' ? metrics.hasAutopilot : metrics.recipeFlags?.[flag]) === false,
  );

function lackOf(
  cluster: Cluster,
  part: Part,
  lacking: readonly Examined[],
  what: string,
): readonly Lack[] {
  if (lacking.length === 0) return [];
  const isEverywhere = lacking.length === cluster.members?.length;
  const place = isEverywhere ? 'every member' : lacking.map(({ label }) => label).join(', ');
  return [[part, `${what} is missing on ${place}`]];
}
