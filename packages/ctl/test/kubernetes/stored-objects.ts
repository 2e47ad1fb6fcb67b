/** Objects that kube-apiserver 1.34 has stored, each with the JSON that it returned for the same object. */
import { readFileSync } from 'node:fs';

export const KUBERNETES_OBJECTS = readFileSync(
  new URL('../../testdata/kubernetes-objects.jsonl', import.meta.url),
  'utf8',
)
  .trim()
  .split('\n')
  .map(
    (line) => JSON.parse(line) as { key: string; value: string; object: Record<string, unknown> },
  )
  .map((each) => ({ ...each, value: Buffer.from(each.value, 'base64') }));
