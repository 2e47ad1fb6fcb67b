// Turns the .proto files into src/gen: buf compiles, ts-proto (local, no network) writes TypeScript. Two runs, because proto2
// and proto3 need different options (see the two templates).
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { asGo } from './as-go.mjs';
import { descriptorTables } from './descriptors.mjs';
import { jsonSchema } from './json-schema.mjs';
import { serviceModules } from './services.mjs';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const require = createRequire(import.meta.url);

/**
 * The launcher of @bufbuild/buf. It finds the binary in the optional package of this platform by itself, so neither an install script nor
 * node_modules/.bin is needed.
 */
const buf = join(dirname(require.resolve('@bufbuild/buf/package.json')), 'bin', 'buf');

function run(args, stdout = 'inherit') {
  const ran = spawnSync(process.execPath, [buf, ...args], {
    cwd: root,
    stdio: ['inherit', stdout, 'inherit'],
    maxBuffer: 1 << 26,
    // The templates start ts-proto with `node`: the same one that runs this script.
    env: {
      ...process.env,
      PATH: `${dirname(process.execPath)}${delimiter}${process.env.PATH ?? ''}`,
    },
  });
  if (ran.error !== undefined) throw ran.error;
  if (ran.status !== 0) process.exit(ran.status ?? 1);
  return ran.stdout;
}

function filesBelow(folder, ending) {
  return readdirSync(join(root, folder), { recursive: true })
    .filter((name) => name.endsWith(ending))
    .map((name) => join(folder, name));
}

const proto2 = filesBelow('etcd', '.proto').filter((path) =>
  /^syntax = "proto2";$/m.test(readFileSync(join(root, path), 'utf8')),
);

run(['generate']);
run([
  'generate',
  '--template',
  'buf.gen.proto2.yaml',
  ...proto2.flatMap((path) => ['--path', path]),
]);

for (const path of filesBelow('src/gen', '.ts')) {
  const file = join(root, path);
  writeFileSync(file, asGo(readFileSync(file, 'utf8')));
}

const image = JSON.parse(run(['build', '-o', '-#format=json'], 'pipe').toString());
writeFileSync(join(root, 'src/gen/descriptors.ts'), descriptorTables(image));
writeFileSync(join(root, 'src/gen/json-schema.ts'), jsonSchema(image));
mkdirSync(join(root, 'src/gen/services'));
for (const [subject, text] of serviceModules(image)) {
  writeFileSync(join(root, 'src/gen/services', `${subject}.ts`), text);
}
