/** A member's folder as one stream: a line of JSON with its small files, and then the bytes of its snapshot. */
import { randomUUID } from 'node:crypto';
import { createReadStream, rmSync } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { formatRecord } from '../model/description.js';
import { snapshotPathOf, type MemberCopy } from '../model/member-copy.js';
import { MANIFEST_FILE } from '../model/member-folder.js';
import { makeFolder } from './files.js';
import { readMemberCopy } from './member-copy.js';

interface Contents {
  /** In base64, by their names. */
  readonly files: Readonly<Record<string, string>>;
  readonly snapshot?: string | undefined;
}

/** A plan only has to know that a one-time secret is present. */
const WITHHELD = Buffer.from('withheld\n');
const NEWLINE = 0x0a;

export async function* packCopy(copy: MemberCopy, isForPlan: boolean): AsyncGenerator<Uint8Array> {
  const files = [
    [MANIFEST_FILE, Buffer.from(formatRecord(copy.manifest))] as const,
    ['etcd.env', Buffer.from(copy.text)] as const,
    ...copy.files,
  ].map(([name, content]) => {
    const isWithheld = isForPlan && copy.manifest.secrets.includes(name);
    return [name, (isWithheld ? WITHHELD : content).toString('base64')] as const;
  });
  const contents: Contents = { files: Object.fromEntries(files), snapshot: copy.snapshot };
  yield Buffer.from(`${JSON.stringify(contents)}\n`);
  const snapshot = snapshotPathOf(copy);
  if (snapshot !== undefined && !isForPlan) yield* createReadStream(snapshot);
}

/** The file has no name while it has contents, so the kernel frees it however this process or the machine ends. */
async function openNameless(folder: string): Promise<FileHandle> {
  makeFolder(folder, 0o700);
  const path = join(folder, `incoming-${randomUUID()}`);
  const file = await open(path, 'wx', 0o600);
  rmSync(path);
  return file;
}

export interface Received extends AsyncDisposable {
  readonly copy: MemberCopy;
}

/** `name` stands for the folder in messages. Only a snapshot uses the disk, that of the folder `spool`. */
export async function unpackCopy(
  chunks: AsyncIterable<Uint8Array>,
  name: string,
  spool: string,
): Promise<Received> {
  await using stack = new AsyncDisposableStack();
  const head: Buffer[] = [];
  let isInHead = true;
  let file: FileHandle | undefined;
  for await (const chunk of chunks) {
    const end: number = isInHead ? chunk.indexOf(NEWLINE) : -1;
    if (isInHead) head.push(Buffer.from(end < 0 ? chunk : chunk.subarray(0, end)));
    isInHead &&= end < 0;
    if (isInHead || end + 1 === chunk.length) continue;
    file ??= stack.use(await openNameless(spool));
    await file.writeFile(chunk.subarray(end + 1));
  }
  const { files, snapshot } = JSON.parse(Buffer.concat(head).toString()) as Contents;
  const contents = new Map(Object.entries(files));
  const copy = readMemberCopy(name, {
    read(path) {
      const text = contents.get(path);
      return text === undefined ? undefined : Buffer.from(text, 'base64');
    },
    has: (path) => contents.has(path) || path === snapshot,
  });
  const owned = stack.move();
  return {
    copy: { ...copy, received: { snapshotPath: file && `/proc/self/fd/${file.fd}` } },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}
