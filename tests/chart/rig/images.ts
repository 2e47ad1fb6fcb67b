/** Packs and unpacks container images. */
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { succeed } from '@kv/harness';

const PATIENT = { timeoutMs: 3_600_000 };

export interface Image {
  /** The folder with the image's files. Containers never change it. */
  readonly root: string;
  /** Variables, as `NAME=value`. */
  readonly env: readonly string[];
  /** Folders of this machine that belong to the image too, by their path in it. */
  readonly folders?: Readonly<Record<string, string>> | undefined;
  readonly entrypoint?: readonly string[] | undefined;
  readonly command?: readonly string[] | undefined;
}

/** Packs the image of a built checkout into the empty folder `out`, and returns its file. This needs the package registries. */
export async function packImage(checkout: string, out: string): Promise<string> {
  const script = join(checkout, 'scripts', 'package', 'main.mjs');
  const flags = ['--only=image', `--arch=${process.arch}`, `--out=${out}`];
  await succeed(process.execPath, [script, ...flags], PATIENT);
  return join(out, readdirSync(out).find((name) => name.endsWith('.image.tar')) ?? '');
}

/** Unpacks an image file into `target`. To save time, `file` may instead be a folder that was the target before. */
export async function unpackImage(file: string, target: string): Promise<Image> {
  const isNew = !statSync(file).isDirectory();
  const folder = isNew ? target : file;
  const root = join(folder, 'root');
  const read = (name: string): unknown => JSON.parse(readFileSync(join(folder, name), 'utf8'));
  if (isNew) {
    mkdirSync(root, { recursive: true });
    await succeed('tar', ['-xf', file, '-C', folder], PATIENT);
  }
  const [manifest] = read('manifest.json') as [{ Config: string; Layers: string[] }];
  for (const layer of isNew ? manifest.Layers : []) {
    await succeed('tar', ['-xf', join(folder, layer), '-C', root], PATIENT);
    rmSync(join(folder, layer));
  }
  const { config } = read(manifest.Config) as {
    config: { Env: string[]; Entrypoint?: string[]; Cmd?: string[] };
  };
  return { root, env: config.Env, entrypoint: config.Entrypoint, command: config.Cmd };
}

/**
 * Returns our image with the daemon of another built checkout. The folder of an earlier release lacks the parts that its own image would need.
 * `work` is an empty folder.
 */
export function withDaemonOf(checkout: string, image: Image, work: string): Image {
  const bin = join(work, 'bin');
  mkdirSync(bin);
  const [interpreter] = readFileSync(join(image.root, 'usr/local/bin/etcd'), 'utf8').split('\n');
  const launcher = `${interpreter ?? ''}\nimport('/opt/checkout/apps/etcd/dist/main.js');\n`;
  writeFileSync(join(bin, 'etcd'), launcher, { mode: 0o755 });
  const env = image.env.map((variable) => variable.replace(/^PATH=/, 'PATH=/opt/bin:'));
  return { ...image, env, folders: { '/opt/bin': bin, '/opt/checkout': checkout } };
}
