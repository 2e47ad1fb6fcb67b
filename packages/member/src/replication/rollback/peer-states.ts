/**
 * The latest durable state that this member has seen of each peer. The states are saved in the file `member/peer-states`, so that the member
 * still recognizes a rolled-back peer after its own restart.
 *
 * The file is overwritten in place and never synced, so it does not compete with the WAL for the disk. That is safe, because an old or
 * missing file only makes this member know less, and a checksum reveals a torn one.
 *
 * A restore reuses the member ids, and an operator may replace the WAL and the store but leave this file. So the file begins with the
 * member's own state, and is ignored if the WAL has not reached that state.
 */
import { join } from 'node:path';
import type { FileSystem } from '@kv/wal';
import { crc32c } from '@kv/wire/crc32c';
import { utf8 } from '../../ports/buffer.js';
import { errorOf } from '../../ports/errors.js';
import type { MemberId } from '../../ports/ids.js';
import type { Logger } from '../../ports/logger.js';
import { hasFile, readSmallFile, writeText } from '../../ports/small-file.js';
import {
  decodeState,
  encodeState,
  exceeds,
  merged,
  NOTHING,
  type DurableState,
} from './durable-state.js';

const PEER_STATES_NAME = 'peer-states';

/** The limit on the number of peers, without which senders with ever new ids could use up the memory. */
export const PEERS_MAX = 256;

export interface PeerStatesParts {
  readonly fileSystem: FileSystem;
  readonly memberDir: string;
  readonly logger: Logger;
  readonly identity: { readonly clusterId: bigint; readonly memberId: MemberId };
  /** Returns the durable state of this member's own log. */
  readonly ownState: () => DurableState;
  readonly isRemoved: (id: MemberId) => boolean;
}

export class PeerStates {
  readonly #parts: PeerStatesParts;
  readonly #path: string;
  readonly #states: Map<MemberId, DurableState>;
  #isSaved = true;
  #isFailing = false;

  constructor(parts: PeerStatesParts) {
    this.#parts = parts;
    this.#path = join(parts.memberDir, PEER_STATES_NAME);
    this.#states = new Map(this.#load());
  }

  of(id: MemberId): DurableState {
    return this.#states.get(id) ?? NOTHING;
  }

  saw(id: MemberId, state: DurableState): void {
    const known = this.#states.get(id);
    if (known === undefined ? this.#states.size >= PEERS_MAX : !exceeds(state, known)) return;
    this.#states.set(id, merged(state, known ?? NOTHING));
    this.#isSaved = false;
  }

  /** Writes the file if a state has changed. A failure is logged, and the next call tries again. */
  save(): void {
    if (this.#isSaved) return;
    const { fileSystem, identity, ownState, isRemoved } = this.#parts;
    for (const id of this.#states.keys()) if (isRemoved(id)) this.#states.delete(id);
    const states = [[identity.memberId, ownState()] as const, ...this.#states];
    const line = states.map(([id, state]) => encodeState(id, state)).join(' ');
    try {
      const file = fileSystem.open(
        this.#path,
        hasFile(fileSystem, this.#path) ? 'update' : 'create',
      );
      try {
        // The end of a longer text may remain behind these two lines, where it is never read.
        writeText(file, `${line}\n${this.#checksum(line)}\n`);
      } finally {
        file.close();
      }
      this.#isSaved = true;
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing) this.#warn('failed to save the states of the peers', error);
      this.#isFailing = true;
    }
  }

  #load(): readonly (readonly [MemberId, DurableState])[] {
    try {
      const text = readSmallFile(this.#parts.fileSystem, this.#path) ?? '';
      const [line = '', checksum] = text.split('\n');
      if (checksum !== this.#checksum(line)) return [];
      const [own, ...peers] = line.split(' ').map(decodeState);
      if (own !== undefined && !exceeds(own[1], this.#parts.ownState())) {
        return peers.filter((entry) => entry !== undefined);
      }
      // Overwrite the file before the new log has come as far as the old one.
      this.#isSaved = false;
      return [];
    } catch (error) {
      this.#warn('failed to read the states of the peers', error);
      return [];
    }
  }

  /** The checksum covers the ids, so a file that was copied from another member is ignored. */
  #checksum(line: string): string {
    const { clusterId, memberId } = this.#parts.identity;
    return crc32c(utf8(`${clusterId} ${memberId} ${line}`)).toString(16);
  }

  #warn(message: string, error: unknown): void {
    this.#parts.logger.log('warn', message, { path: this.#path, error: errorOf(error).message });
  }
}
