/**
 * The file `member/cluster.json`, which a member with `--autopilot` keeps up to date. The membership is in the store, so without this file a
 * member whose store is unreadable would not know whom to ask for a repair.
 */
import { join } from 'node:path';
import type { FileSystem } from '@kv/wal';
import { errorOf } from '../../ports/errors.js';
import type { ClusterId, MemberId } from '../../ports/ids.js';
import {
  clusterIdIn,
  fieldsOf,
  idIn,
  jsonWithIds,
  parseJson,
  textIn,
  textsIn,
} from '../../ports/json.js';
import { readSmallFile, replaceSmallFile } from '../../ports/small-file.js';
import type { MemberContext } from '../context.js';

const RETRY_MS = 5000;

export interface KnownCluster {
  /** The ids are unknown to a member that has found its data directory empty. */
  readonly clusterId?: ClusterId | undefined;
  readonly memberId?: MemberId | undefined;
  /** The fingerprint of the starting state to which the member's log belongs. */
  readonly fingerprint?: string | undefined;
  /** The peer URLs of the other members. */
  readonly peerUrls: readonly string[];
}

const pathIn = (memberDir: string): string => join(memberDir, 'cluster.json');

/** A file that is missing or damaged names no id and no peer. */
export function readClusterFile(fileSystem: FileSystem, memberDir: string): KnownCluster {
  const fields = fieldsOf(parseJson(readSmallFile(fileSystem, pathIn(memberDir)) ?? ''));
  const clusterId = clusterIdIn(fields['clusterId']);
  const memberId = idIn(fields['memberId']);
  const fingerprint = textIn(fields['fingerprint']);
  return { clusterId, memberId, fingerprint, peerUrls: textsIn(fields['peerUrls']) };
}

export function writeClusterFile(
  fileSystem: FileSystem,
  memberDir: string,
  known: KnownCluster,
): Promise<void> {
  return replaceSmallFile(fileSystem, pathIn(memberDir), `${jsonWithIds(known)}\n`);
}

export class ClusterFile {
  readonly #context: MemberContext;
  #written: string | undefined;
  #writing: Promise<void> | undefined;
  #retryFromMs = -Infinity;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  tick(nowMs: number): void {
    const { state, storage, replica, ports } = this.#context;
    const { clusterId, memberId } = storage.identity;
    // A member that was just added has not learned the membership yet.
    if (state.membership.find(memberId) === undefined) return;
    if (this.#writing !== undefined || nowMs < this.#retryFromMs) return;
    const peerUrls = state.membership.others(memberId).flatMap((member) => member.peerUrls);
    const { fingerprint } = replica.startingState;
    const known = { clusterId, memberId, fingerprint, peerUrls };
    const text = jsonWithIds(known);
    if (text === this.#written) return;
    const { memberDir } = storage.dirs;
    this.#writing = writeClusterFile(ports.fileSystem, memberDir, known)
      .then(
        () => {
          this.#written = text;
        },
        (error: unknown) => {
          this.#retryFromMs = nowMs + RETRY_MS;
          const fields = { path: pathIn(memberDir), error: errorOf(error).message };
          ports.logger.log('warn', 'failed to save the addresses of the peers', fields);
        },
      )
      .finally(() => {
        this.#writing = undefined;
      });
  }

  close(): Promise<void> | undefined {
    return this.#writing;
  }
}
