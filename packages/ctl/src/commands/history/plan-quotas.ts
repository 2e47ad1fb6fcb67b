/** Reads the quotas that a plan touches, and builds the messages about them. */
import { quote, type ByteString } from '@kv/cli';
import { isQuotaExceeded, parseQuotaError } from '@kv/proto/quota-errors';
import { quotasService } from '@kv/proto/quotas';
import { serverMessageOf } from '../../changes/apply.js';
import { secondsAt, sharesOf, type Limit, type Share } from '../../changes/quotas.js';
import type { Step } from '../../changes/store.js';
import { errorText } from '../../connect/error-text.js';
import { counted } from '../../doctor/judge/text.js';
import { shellBytes } from '../../print/words.js';
import { quotaRows } from '../../top/quotas.js';
import type { Cluster } from './cluster.js';

/** A plan that takes longer than this at a write rate says so before it begins. */
const SILENT_SECONDS = 2;

/** Returns none if the quotas cannot be read, as from etcd. The server enforces them anyway, so that must not stop a plan. */
export async function readShares(
  { client, settings }: Cluster,
  steps: readonly Step[],
): Promise<readonly Share[]> {
  const request = { prefix: new Uint8Array(), serializable: false, withHistory: false };
  const rows = await client
    .call(quotasService.list, request, settings)
    .then(quotaRows)
    .catch(() => []);
  // The use of a quota that is being counted is unknown, and only its rate applies.
  const quotas = rows.map((row) =>
    row.state === 'counting' ? { ...row, maxBytes: 0, maxKeys: 0 } : row,
  );
  return sharesOf(quotas, steps);
}

/** Why a plan cannot go on, and what has to be done before it can. */
export interface Obstacle {
  readonly problem: ByteString;
  readonly remedy?: ByteString;
}

function setCommand(prefix: ByteString, flag: string): ByteString {
  const word = shellBytes(prefix);
  return `\`kvctl quota set ${prefix.startsWith('-') ? `${flag} -- ${word}` : `${word} ${flag}`}\``;
}

/** Returns undefined if no limit is exceeded. */
export function obstacleOfLimits(limits: readonly Limit[]): Required<Obstacle> | undefined {
  if (limits.length === 0) return undefined;
  const facts = limits.map(
    ({ quota, unit, max, needed }) =>
      `${quote(quota.prefix)} is limited to ${counted(max, unit.slice(0, -1))}, and would have ${needed}`,
  );
  const commands = limits.map(({ quota, unit, needed }) =>
    setCommand(quota.prefix, `--${unit}=${needed}`),
  );
  return {
    problem: `the plan does not fit a quota: ${facts.join('; ')}`,
    remedy: `Raise the quota as root with ${commands.join(' and ')}`,
  };
}

/** The server advises deleting keys from a full prefix, but those may be the very keys that the plan has just restored. */
export function obstacleOfError(error: unknown): Obstacle {
  const message = serverMessageOf(error);
  if (!isQuotaExceeded(message)) return { problem: errorText(error) };
  const { fact, prefix, unit } = parseQuotaError(message);
  const command = setCommand(prefix, unit === 'keys' ? '--keys=NUMBER' : '--bytes=SIZE');
  return {
    problem: fact,
    remedy: `Do not make room by removing keys that the plan writes. Raise the quota as root with ${command}`,
  };
}

/**
 * Prints one line about the write rate, and returns the `onWait` of the run. A member delays a write without telling the client, so the
 * line comes at once if the plan is known to take long, and otherwise at the first refusal.
 */
export function announceRate(
  shares: readonly Share[],
  print: (line: ByteString) => void,
): (message: string) => void {
  let isAnnounced = false;
  const announce = (prefix: ByteString, detail: string): void => {
    if (isAnnounced) return;
    isAnnounced = true;
    const command = setCommand(prefix, '--bytes-per-second=0');
    print(
      `Waiting for the write rate of ${quote(prefix)}${detail}. Root can lift it with ${command}.\n`,
    );
  };
  const [slowest] = shares
    .map(({ quota, steps }) => {
      const seconds = steps.reduce((sum, step) => sum + secondsAt(quota, step), 0);
      return { quota, seconds };
    })
    .sort((a, b) => b.seconds - a.seconds);
  if (slowest !== undefined && slowest.seconds > SILENT_SECONDS) {
    const { quota, seconds } = slowest;
    announce(
      quota.prefix,
      `: at ${quota.maxBytesPerSecond} bytes per second, the plan takes about ${Math.round(seconds)} seconds`,
    );
  }
  return (message) => {
    announce(parseQuotaError(message).prefix, '');
  };
}
