/**
 * Hints for a failed call, phrased for the command line. A hint is printed on stderr after the `Error:` line, which
 * programs parse. This module is loaded only when a command has failed.
 */
import { fromText, type ByteString } from '@kv/cli';
import { KvError } from '@kv/client/raw';
import { GrpcCode, hasWireText } from '@kv/proto/errors';
import { grantCommands, permissionWords } from './commands/shared/permission-words.js';
import { isAsideRefusal } from './connect/error-text.js';

const SENTENCES: Readonly<Partial<Record<KvError['code'], string>>> = {
  deadline:
    'The cluster did not respond in time: `kvctl endpoint status` shows whether it has a leader; --command-timeout allows more time.',
  connectionRefused:
    'Nothing is listening at that address: check --endpoints, and that the member is running.',
  hostNotFound: 'That host name does not resolve: check --endpoints.',
  tlsRequired:
    'The member uses TLS: write https:// in --endpoints, and give --cacert. For a cluster of `kvutl cluster`, name its folder with --cluster-dir instead.',
  tlsNotSupported:
    'The member does not use TLS: write http:// in --endpoints, and leave out --cacert, --cert and --key.',
  certificateUntrusted:
    "The member's certificate is not signed by a trusted CA: pass the CA certificate with --cacert.",
  certificateExpired:
    "The member's certificate has expired or is not yet valid: renew it, or check the clocks of both machines.",
  certificateNameMismatch:
    "The member's certificate is for another name: use one of the names in the certificate in --endpoints.",
  clientCertificateRefused:
    'The member requires a client certificate signed by a CA in its --trusted-ca-file: give --cert and --key.',
  userEmpty:
    'Authentication is on: give --user name:password, or --user name with --password-file.',
  authFailed: 'Check the name and the password of --user; both are case-sensitive.',
  invalidAuthToken:
    'The token has expired, or belongs to another cluster: get a new one, or give --user instead of --auth-jwt-token.',
  permissionDenied:
    "None of the user's roles covers this key: see `kvctl user get NAME --detail`; root may grant with `kvctl role grant-permission`.",
  noSpace:
    'The store has reached its quota, or a member its memory limit. By default a member compacts old history and clears the alarm by itself, and `kvctl doctor` says whether that will be enough. To give up the recent history too, free space with `kvctl compaction REVISION` and `kvctl defrag`, then `kvctl alarm disarm`. `kvctl endpoint status -w json` shows the current revision.',
  requestTooLarge: 'Split the request, or raise --max-request-bytes of the members.',
  noLeader:
    'The member has no leader: it is cut off from the others, or the cluster has lost its quorum. `kvctl endpoint status`, with all members in --endpoints, shows which still have a leader.',
  unhealthy:
    'After this change too few voters would be connected for a majority: remove a lost member first, and wait a few seconds after a member has started.',
  learnerNotReady:
    'Start the learner if it is not running, wait until `kvctl endpoint status --cluster` shows that it has caught up, and try again.',
  tooManyLearners:
    'Promote or remove the learner that `kvctl member list` shows, or raise --max-learners of the members.',
  peerUrlExists:
    'A member with this peer URL exists already, perhaps from an earlier attempt: see `kvctl member list`.',
  memberNotFound:
    'No member has this id, or it was removed already: `kvctl member list` shows the ids.',
  compacted: 'That revision has been compacted: ask for a newer one, or for the current state.',
};

const OWN_LIMIT =
  'Split the request, or raise the limit of kvctl with --max-request-bytes; members have a separate flag of the same name.';
const NO_CONNECTION =
  'No connection was made: check --endpoints, and whether the member is down, frozen or unreachable. Use its client port, usually 2379, and not its peer port. A member that has just started accepts clients only once its cluster has a leader.';
/** The two causes look the same from here. */
const ASIDE_OR_REFUSED =
  "A member closes the connection if it has stepped aside, as it does without a quorum, or if it refuses --cert as revoked or from another CA: `kvctl doctor` and the member's log say which. Also check that this is its client port.";
const MEMBER_CHANGE_UNKNOWN =
  'The change may have been made, or lost to another one at the same time: see `kvctl member list` before you repeat it. `kvctl endpoint status` shows whether the cluster has a leader.';
const MEMBER_CHANGE_PATH = /^\/etcdserverpb\.Cluster\/Member(Add|Remove|Update|Promote)$/;
const WRITE_UNKNOWN = 'The write may have been applied despite this error.';
const KEY_WRITE_PATH = /^\/etcdserverpb\.KV\/(Put|DeleteRange|Txn)$/;
const WRONG_PURPOSE =
  "The member's certificate may not be used by a server: give it a --cert-file with the extended key usage serverAuth.";
const READ_ONLY =
  'Give that cluster in --endpoints. `kvctl undo` still reads the old state from this follower if you name it with --follower.';
const SOURCE_UNKNOWN =
  "`kvctl trial` says why. `kvctl get --consistency=s` reads the follower's own copy, which may be out of date.";
const USERS_MISSING =
  'The follower needs --follow-user or --follow-cert of a user with the role root at its source. If it has one, wait until it has taken a snapshot. `kvctl trial` without --user shows its state. If the source is lost or the follower has stopped following, read, save or promote the follower as the owner of its data directory, with --endpoints=unix://DATA_DIR/member/owner/socket and no credentials.';
const STEPPED_ASIDE =
  'This member has stepped aside, and `kvctl doctor` says why. Give the other members in --endpoints, or in ETCDCTL_ENDPOINTS if you use that. If none is left, `get --consistency=s`, `member list --consistency=s` and `snapshot save --consistency=s` still work with this endpoint alone.';
const ADDRESS_ALONE =
  'A member that has stepped aside accepts kvctl only if it is alone in --endpoints.';
const TRANSFER_UNFINISHED =
  'The target did not take over in time. It may be down, behind, or waiting for its disk: `kvctl doctor` shows its health, and `kvctl endpoint status` shows which member leads now.';
const MEMBER_SILENT =
  'The member did not respond in time: `kvctl doctor` shows whether its disk is slow or stalled; --command-timeout allows more time.';
/** A member serves these requests without a leader. */
const LOCAL_PATH = /^\/etcdserverpb\.Maintenance\/(Snapshot|Defragment|Hash|HashKV|Status)$/;
const COMPACTED_ALREADY =
  'The history is already compacted at that revision or a later one, so there was nothing to do.';
const ROOT_NEEDED = 'This needs a user with the role root.';

function noConnectionSentence({ unconnected = [] }: KvError): string {
  const problems = unconnected.map(({ endpoint, message }) => `${endpoint}: ${message}`).join('; ');
  const has = (wanted: (typeof unconnected)[number]['obstacle'], scheme = ''): boolean =>
    unconnected.some(
      ({ endpoint, obstacle }) => obstacle === wanted && endpoint.startsWith(scheme),
    );
  if (has('wrongPurpose')) return WRONG_PURPOSE;
  // The error of a proxy names its variable, and has a remedy of its own.
  if (has('proxy')) return `${problems}.`;
  if (has('nameLookup')) return `${problems}. Check the name servers of this machine.`;
  if (has('accessDenied', 'unix'))
    return `${problems}. This user may not open that socket: run the command as the user who runs the member.`;
  if (has('closedByServer', 'https:')) return `${problems}. ${ASIDE_OR_REFUSED}`;
  return NO_CONNECTION;
}

/** Returns the hint for an error whose code has several causes. */
function sentenceFor(error: KvError): string | undefined {
  const { code, grpcCode, message, methodPath, reason } = error;
  if (hasWireText(message, 'followerReadOnly')) return READ_ONLY;
  if (hasWireText(message, 'followerNotCurrent')) return SOURCE_UNKNOWN;
  if (hasWireText(message, 'followerLacksUsers')) return USERS_MISSING;
  if (isAsideRefusal(message)) return STEPPED_ASIDE;
  if (code === 'deadline' && reason === 'noConnection') return noConnectionSentence(error);
  if (code === 'deadline' && MEMBER_CHANGE_PATH.test(methodPath ?? ''))
    return MEMBER_CHANGE_UNKNOWN;
  if (code === 'deadline' && methodPath === '/etcdserverpb.Maintenance/MoveLeader')
    return TRANSFER_UNFINISHED;
  if (code === 'deadline' && LOCAL_PATH.test(methodPath ?? '')) return MEMBER_SILENT;
  if (code === 'compacted' && methodPath === '/etcdserverpb.KV/Compact') return COMPACTED_ALREADY;
  // A member refuses a large request with INVALID_ARGUMENT.
  if (code === 'requestTooLarge' && grpcCode === GrpcCode.resourceExhausted) return OWN_LIMIT;
  if (code === 'permissionDenied' && methodPath?.startsWith('/etcdserverpb.Maintenance/') === true)
    return ROOT_NEEDED;
  return SENTENCES[code];
}

/** The messages of these errors name the endpoint and its problem. Those of the others come from OpenSSL. */
const TELLING_REASONS: ReadonlySet<KvError['code']> = new Set([
  'connectionRefused',
  'hostNotFound',
  'tlsRequired',
  'tlsNotSupported',
]);

/** What was missing, and the command that grants it. */
function permissionSentence({ denied, methodPath }: KvError): ByteString | undefined {
  if (denied === undefined) return undefined;
  const user = denied.user === undefined ? 'This user' : `User ${fromText(denied.user)}`;
  if (methodPath?.startsWith('/etcdserverpb.Lease/') === true)
    return `${user} needs permission for each key that the lease holds.`;
  const { needs } = denied;
  const [first] = needs;
  if (first === undefined) {
    // Without a name, the caller was identified by its certificate, and root may then have no password.
    const other =
      denied.user === undefined ? ", or that user's certificate with --cert and --key" : '';
    return `${user} needs the role root for this: pass a user that has it with --user${other}.`;
  }
  const what =
    needs.length === 1
      ? `needs permission to ${permissionWords(first.access, first)}; root can grant it`
      : 'lacks a permission; root can grant what this needs';
  return `${user} ${what} to a role of the user: ${grantCommands(needs)}.`;
}

/** Returns the hint for an error, or undefined if there is nothing to add to its message. Never throws. */
export function remedyOf(error: unknown): ByteString | undefined {
  const advice = adviceFor(error);
  if (!isUnknownWrite(error)) return advice;
  return advice === undefined ? WRITE_UNKNOWN : `${WRITE_UNKNOWN} ${advice}`;
}

/** The outermost error has the outcome of the whole call. Its causes describe single attempts. */
function isUnknownWrite(error: unknown): boolean {
  for (let at = error; at instanceof Error; at = at.cause) {
    if (at instanceof KvError)
      return at.outcome === 'unknown' && KEY_WRITE_PATH.test(at.methodPath ?? '');
  }
  return false;
}

function adviceFor(error: unknown): ByteString | undefined {
  const failure = innermost(error);
  if (failure === undefined) return undefined;
  const permission = permissionSentence(failure);
  if (permission !== undefined) return permission;
  const sentence = sentenceFor(failure);
  if (sentence === undefined) return undefined;
  const reason = TELLING_REASONS.has(failure.code) ? `${failure.message}. ` : '';
  const isUnconnected = sentence === NO_CONNECTION || failure.code === 'connectionRefused';
  const alone = isUnconnected && mayBeAside(error) ? ` ${ADDRESS_ALONE}` : '';
  return fromText(`${reason}${sentence}${alone}`);
}

/** Whether several endpoints have failed, and something may be listening at one of them. */
function mayBeAside(error: unknown): boolean {
  for (let at = error; at instanceof Error; at = at.cause) {
    const { unconnected = [] } = at instanceof KvError ? at : {};
    if (unconnected.length > 1) return unconnected.some(({ code }) => code !== 'connectionRefused');
  }
  return false;
}

/**
 * Returns the most specific error in the chain of causes. For a timeout, that is the connection failure behind it, and
 * for a refusal, the error that names the missing permission.
 */
function innermost(error: unknown): KvError | undefined {
  let found: KvError | undefined;
  for (let at = error; at instanceof Error; at = at.cause) {
    if (at instanceof KvError && found?.denied === undefined) found = at;
  }
  return found;
}
