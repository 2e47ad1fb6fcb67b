/**
 * The test suite that every `BackupTarget` must pass. The caller passes in vitest's functions, because shipped code
 * must not import vitest.
 */
import { foldersOf, scan } from '../target/scan.js';
import type { BackupTarget, ScanRange } from '../target/target.js';

interface Expectation {
  toEqual(expected: unknown): void;
  readonly rejects: { toThrow(expected?: string): Promise<void> };
}

export interface TestFunctions {
  readonly it: (title: string, run: () => Promise<void>) => void;
  readonly expect: (actual: unknown) => Expectation;
}

const { signal } = new AbortController();

async function* chunksOf(...texts: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const text of texts) yield await Promise.resolve(Buffer.from(text));
}

/** Declares the tests. `open` must return a new, empty target on each call. */
export function targetContract(
  open: () => Promise<BackupTarget>,
  { it, expect }: TestFunctions,
): void {
  const contentOf = async (target: BackupTarget, name: string): Promise<string> => {
    const chunks: Uint8Array[] = [];
    for await (const chunk of target.read(name)) chunks.push(chunk);
    return Buffer.concat(chunks).toString();
  };

  it('has nothing before something is written, and names in order after', async () => {
    const target = await open();
    expect(await target.list()).toEqual([]);
    for (const name of ['b/2', 'a/1', 'b/10'])
      await target.write(name, chunksOf('x', name), signal);
    expect(await target.list()).toEqual([
      { name: 'a/1', bytes: 4 },
      { name: 'b/10', bytes: 5 },
      { name: 'b/2', bytes: 4 },
    ]);
    expect((await target.list('b/10')).map(({ name }) => name)).toEqual(['b/2']);
    expect(await contentOf(target, 'b/10')).toEqual('xb/10');
    target.close();
  });

  it('lists its folders, and ranges of one', async () => {
    const target = await open();
    const namesIn = async (range: Partial<ScanRange>): Promise<readonly string[]> => {
      const names: string[] = [];
      for await (const page of scan(target, { folder: 'b', pageFiles: 2, ...range })) {
        names.push(...page.map(({ name }) => name));
      }
      return names;
    };
    expect([await foldersOf(target), await namesIn({})]).toEqual([[], []]);
    for (const name of ['b/3', 'b/1', 'a/1', 'b/4', 'b/2', 'b0/1', 'c'])
      await target.write(name, chunksOf('x'), signal);
    expect(await foldersOf(target)).toEqual(['a', 'b', 'b0']);
    expect(await namesIn({ after: '1', floor: '' })).toEqual(['b/2', 'b/3', 'b/4']);
    expect(await namesIn({ before: '4' })).toEqual(['b/1', 'b/2', 'b/3']);
    expect((await namesIn({ limit: 3 })).length).toEqual(3);
    target.close();
  });

  it('keeps files of any size, empty ones too, and replaces those of the same name', async () => {
    const target = await open();
    const large = Array.from({ length: 9 }, (_, n) => String(n).repeat(1024 * 1024));
    await target.write('large', chunksOf(...large), signal);
    expect((await contentOf(target, 'large')) === large.join('')).toEqual(true);
    await target.write('large', chunksOf(), signal);
    expect(await contentOf(target, 'large')).toEqual('');
    target.close();
  });

  it('shows nothing of a file whose content fails or that is given up', async () => {
    const target = await open();
    const failing = async function* (): AsyncGenerator<Uint8Array> {
      yield* chunksOf('half');
      throw new Error('the log has ended');
    };
    await expect(target.write('a/1', failing(), signal)).rejects.toThrow('the log has ended');
    const ended = AbortSignal.abort(new Error('given up'));
    await expect(target.write('a/2', chunksOf('x'), ended)).rejects.toThrow();
    expect(await target.list()).toEqual([]);
    target.close();
  });

  it('removes files, and does not mind when they have gone', async () => {
    const target = await open();
    await target.write('a/1', chunksOf('x'), signal);
    await target.write('a/2', chunksOf('y'), signal);
    await target.remove('a/1');
    await target.remove('a/1');
    await target.sweep(0);
    expect(await target.list()).toEqual([{ name: 'a/2', bytes: 1 }]);
    await expect(contentOf(target, 'a/1')).rejects.toThrow();
    target.close();
  });
}
