/** Makes a test of each guide: its shell blocks run against the packed archive, in an empty folder and without Node. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { needs, ROOT } from '@kv/harness';
import { afterAll, beforeAll, describe, it } from 'vitest';
import { GROUPS, GUIDES } from './groups.js';
import { parseGuide, type Guide } from './page.js';
import { archiveSkipReason, linkSystemTools, provideArchive, PROVIDERS } from './programs.js';
import { findNamespaceCommand, runBlocks } from './shell.js';

/** A guide takes less than a minute on a quiet machine. This limit only stops one that hangs. */
const GUIDE_MS_MAX = 240_000;
/** This includes packing, and the wait for other guides. */
const TEST_MS_MAX = 30 * 60_000;

/** The folder for a transcript of each guide, if a writer has asked for them. */
const TRANSCRIPTS = process.env['KV_GUIDE_TRANSCRIPTS'];

const namespace = findNamespaceCommand();

/** Without namespaces, all guides would use the same ports. With them, more than two clusters at once would starve each other. */
let freeSlots = namespace === undefined ? 1 : 2;
const waiting: (() => void)[] = [];

async function inSlot<T>(work: () => Promise<T>): Promise<T> {
  if (freeSlots > 0) freeSlots--;
  else await new Promise<void>((resolve) => waiting.push(resolve));
  try {
    return await work();
  } finally {
    const next = waiting.shift();
    if (next === undefined) freeSlots++;
    else next();
  }
}

/** Outside a namespace, a guide's commands would reach an etcd that already runs on this machine, and could destroy its data. */
async function requireFreePorts(): Promise<void> {
  for (const port of [2379, 2380]) {
    const server = createServer().listen(port, '0.0.0.0');
    await once(server, 'listening').catch((cause: unknown) => {
      throw new Error(`Without a network namespace, the guides need port ${port}.`, { cause });
    });
    await once(server.close(), 'close');
  }
}

function defineTests(names: readonly string[]): void {
  let folder: string;
  let archive: string;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'kv-guides-'));
    linkSystemTools(join(folder, 'tools'));
    archive = await provideArchive(folder);
  }, TEST_MS_MAX);

  afterAll(() => {
    rmSync(folder, { recursive: true, force: true });
  });

  for (const page of names.map((name) => `${name}.md`)) {
    let guide: Guide;
    try {
      guide = parseGuide(readFileSync(join(GUIDES, page), 'utf8'));
    } catch (error) {
      it(page, () => {
        throw error;
      });
      continue;
    }
    const suffix = guide.needs.length === 0 ? '' : ` (needs ${guide.needs.join(', ')})`;
    const providers = guide.needs.map((name) => PROVIDERS[name]);
    const skipReasons = providers.map(({ skipReason }) => skipReason());

    it.concurrent(page + suffix, { ...needs(...skipReasons), timeout: TEST_MS_MAX }, async () => {
      const extras = mkdtempSync(join(folder, 'extras-'));
      const env: Record<string, string> = {
        PATH: [join(archive, 'bin'), extras, join(folder, 'tools')].join(':'),
        ARCHIVE: archive,
        LANG: 'C.UTF-8',
        KV_WARM_UP: 'off',
        // A guide that forgets its S3 credentials must not ask the machine's cloud provider for some.
        AWS_EC2_METADATA_DISABLED: 'true',
      };
      const blocks = [...guide.blocks];
      for (const { provide } of providers) {
        const provision = await provide(folder);
        Object.assign(env, provision.env);
        if (provision.script !== undefined)
          blocks.unshift({ line: 0, script: provision.script, prints: [] });
        for (const path of provision.programs ?? [])
          symlinkSync(path, join(extras, basename(path)));
      }
      const failure = await inSlot(async () => {
        if (namespace === undefined) await requireFreePorts();
        const transcript =
          TRANSCRIPTS === undefined ? undefined : resolve(ROOT, TRANSCRIPTS, `${page}.txt`);
        return runBlocks(blocks, { namespace, env, timeoutMs: GUIDE_MS_MAX, transcript });
      });
      if (failure !== undefined) throw new Error(`docs/guides/${page}: ${failure}`);
    });
  }
}

export function describeGuides(group: keyof typeof GROUPS): void {
  describe('the guide', needs(archiveSkipReason()), () => {
    defineTests(GROUPS[group]);
  });
}
