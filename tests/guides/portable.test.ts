/** Goal: a reader on macOS can follow the README and the guides. Method: search their commands for what macOS lacks. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '@kv/harness';
import { expect, it } from 'vitest';

const BASH_4 =
  /\b(declare|local) -[An]|\b(mapfile|readarray|coproc|wait -n)\b|\|&|&>>|(,,|\^\^|\[-\d\])\}/;
const GNU =
  /--backup=|\b(sed -i|stat -c|date (-u )?-d|grep -\w*P|head -n -|base64 -w|nproc)|(?<!-)\btimeout \d/;

/** The guide for kubeadm runs on a node of Kubernetes. */
const pages = globSync(['README.md', 'docs/guides/*.md'], { cwd: ROOT }).filter(
  (path) => !path.endsWith('kubeadm.md'),
);

it.each(pages)('%s runs on macOS', (path) => {
  const text = readFileSync(join(ROOT, path), 'utf8');
  // The blocks that the runner leaves out are those for systemd and the like.
  const commands = text.match(/(?<!<!-- not run:.*\s+)^```sh$[^]*?^```/gm)?.join('\n') ?? '';
  expect(commands.split('\n').filter((line) => BASH_4.test(line) || GNU.test(line))).toEqual([]);
  // macOS has no other loopback address than 127.0.0.1.
  expect(commands).not.toMatch(/127\.0\.0\.(?!1\b)/);
});
