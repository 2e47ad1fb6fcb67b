/**
 * The file `member/conflict`, which says that this member holds committed writes that its cluster lacks. While it exists, nothing repairs the
 * member. It is separate from `finding.json`, because that file makes older releases repair the member.
 */
import { join } from 'node:path';
import { fieldsOf, parseJson, textIn } from '@kv/base';
import type { FileSystem } from '@kv/wal';
import { idIn, jsonWithIds, type MemberId } from '../../ports/ids.js';
import { hasFile, readSmallFile, replaceSmallFile } from '../../ports/small-file.js';

export class ConflictFile {
  readonly path: string;
  readonly #fileSystem: FileSystem;

  constructor(fileSystem: FileSystem, memberDir: string) {
    this.#fileSystem = fileSystem;
    this.path = join(memberDir, 'conflict');
  }

  /** Returns the recorded evidence, unless there is no file or it was left by another member. An unreadable file counts. */
  read(self?: MemberId): string | undefined {
    const text = readSmallFile(this.#fileSystem, this.path);
    if (text === undefined) return undefined;
    const { member, evidence } = fieldsOf(parseJson(text));
    if (self !== undefined && (idIn(member) ?? self) !== self) return undefined;
    return textIn(evidence) ?? `${this.path} records a conflict`;
  }

  /** Without evidence, removes the file. */
  async write(self: MemberId, evidence: string | undefined): Promise<void> {
    if (evidence !== undefined) {
      await replaceSmallFile(
        this.#fileSystem,
        this.path,
        `${jsonWithIds({ member: self, evidence })}\n`,
      );
    } else if (hasFile(this.#fileSystem, this.path)) this.#fileSystem.remove(this.path);
  }
}
