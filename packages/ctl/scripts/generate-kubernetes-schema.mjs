// Writes src/kubernetes/generated-schema.ts from Kubernetes' Go modules, which `go` downloads. The protobuf descriptors give the number and the type of each
// field. The tags of the Go structs give what the descriptors lack: the name in JSON, inlining, and whether a zero value is omitted.
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

const NEWEST = 'v0.37.4';

/** The oldest comes first. Older releases add the kinds and fields that were removed since, because a store may still hold them. */
const MODULES = [
  ['k8s.io/api@v0.24.17', '*/*'],
  ['k8s.io/api@v0.34.3', '*/*'],
  [`k8s.io/api@${NEWEST}`, '*/*'],
  [`k8s.io/apimachinery@${NEWEST}`, 'pkg/apis/meta/v1'],
  [`k8s.io/apiextensions-apiserver@${NEWEST}`, 'pkg/apis/apiextensions/*'],
  [`k8s.io/kube-aggregator@${NEWEST}`, 'pkg/apis/apiregistration/*'],
];

const SCALARS = {
  string: 'string',
  bytes: 'bytes',
  bool: 'bool',
  int32: 'int',
  int64: 'int',
  double: 'double',
};

/** The messages that have a JSON form of their own. src/kubernetes/special-types.ts implements each of them. */
const SPECIAL = {
  Time: 'time',
  MicroTime: 'microTime',
  Quantity: 'quantity',
  IntOrString: 'intOrString',
  FieldsV1: 'json',
  RawExtension: 'json',
  JSON: 'json',
};

/** These show one of their fields in place of themselves. */
const UNIONS = /^JSONSchemaPropsOr/;

const withoutComments = (file) => readFileSync(file, 'utf8').replace(/^\s*\/\/.*\n/gm, '');
const bareName = (name) => name.slice(name.lastIndexOf('.') + 1);

/** Fields by number, for each message by its full name. */
const messages = new Map();
/** The Go source of each message's fields. */
const structs = new Map();
/** The full name of the message, for each API version and kind. */
const kinds = new Map();

function readField([, label, protoType, protoName, number], struct, protoPackage) {
  const lines = struct.split('\n').filter((line) => /\bjson:"(?!-")/.test(line));
  const goName = (line) => /^\s*(?:\w+\.)?(\w+)/.exec(line)[1].toLowerCase();
  const line =
    lines.find((each) => new RegExp(`protobuf:"\\w+,${number}[,"]`).test(each)) ??
    lines.find((each) => goName(each) === protoName.toLowerCase());
  if (line === undefined) return undefined;
  const [name, ...options] = /json:"([^"]*)"/.exec(line)[1].split(',');
  const isEmbedded = /^\s*[\w.]+\s+`/.test(line);
  const isPointer = /^\s*\w+\s+\*/.test(line);
  const shape = { optional: '', repeated: '[]' }[label] ?? '{}';
  const full = protoType.includes('.')
    ? protoType.replace(/^\./, '')
    : `${protoPackage}.${protoType}`;
  const type = SCALARS[protoType] ?? SPECIAL[bareName(full)] ?? full;
  const omitsEmpty = options.includes('omitempty');
  const isNullable = isPointer || shape !== '' || protoType === 'bytes';
  const omitsZero =
    options.includes('omitzero') ||
    (omitsEmpty && !isPointer && shape === '' && protoType in SCALARS);
  const mark = omitsZero ? '?' : isNullable && !omitsEmpty ? '!' : '';
  return { name: name || (isEmbedded ? '...' : protoName), type, suffix: shape + mark };
}

function readPackage(folder) {
  const proto = withoutComments(join(folder, 'generated.proto'));
  const go = globSync(join(folder, '*.go'))
    .filter((file) => !/(_test|\.pb|generated.*)\.go$/.test(file))
    .map(withoutComments)
    .join('\n');
  const protoPackage = /^package (.*);/m.exec(proto)[1];
  const group = /\bGroupName = "(.*)"/.exec(go)[1];
  const apiVersion = [group, bareName(protoPackage)].filter(Boolean).join('/');
  for (const [, name, body] of proto.matchAll(/^message (\w+) \{\n([^]*?)^\}/gm)) {
    if (name in SPECIAL) continue;
    const full = `${protoPackage}.${name}`;
    const struct =
      new RegExp(`^type ${name} struct \\{\\n([^]*?)^\\}`, 'm').exec(go)?.[1] ??
      // An alpha version may define a type as that of version v1, which has been read before it.
      structs.get(full.replace(/v\w+(?=\.\w+$)/, 'v1')) ??
      '';
    structs.set(full, struct);
    const isUnion = UNIONS.test(name) || new RegExp(`^type ${name} \\[\\]`, 'm').test(go);
    const fields = messages.get(full)?.fields ?? new Map();
    const problems = [];
    if (!isUnion && new RegExp(`^func \\(\\w+ \\*?${name}\\) MarshalJSON`, 'm').test(go)) {
      problems.push('it has a JSON form of its own');
    }
    const FIELD = /^\s*(optional|repeated|map<string,) ([\w.]+)>? (\w+) = (\d+)/gm;
    for (const match of body.matchAll(FIELD)) {
      const field = isUnion
        ? readField(match, `X x \`json:"=" protobuf:"x,${match[4]}"\``, protoPackage)
        : readField(match, struct, protoPackage);
      if (field === undefined) problems.push(`its field ${match[3]} has no JSON name`);
      else fields.set(Number(match[4]), field);
    }
    messages.set(full, { fields, problems });
    if (/\.TypeMeta\b/.test(struct) && /\.ObjectMeta\b/.test(struct)) {
      kinds.set(`${apiVersion} ${name}`, full);
    }
  }
}

for (const [module, folders] of MODULES) {
  const json = execFileSync('go', ['mod', 'download', '-json', module], { cwd: tmpdir() });
  const files = globSync(join(JSON.parse(json).Dir, folders, 'generated.proto'));
  for (const file of files.sort()) readPackage(dirname(file));
}

const reachable = new Set(kinds.values());
for (const full of reachable) {
  const { fields, problems } = messages.get(full) ?? { problems: ['it has no descriptor'] };
  if (problems.length > 0) throw new Error(`Cannot describe ${full}: ${problems.join(', ')}.`);
  for (const { type } of fields.values()) if (type.includes('.')) reachable.add(type);
}

function textOf(full, names) {
  return [...messages.get(full).fields]
    .sort(([a], [b]) => a - b)
    .map(([number, { name, type, suffix }]) => {
      const typeText = type === 'string' ? '' : `:${names.get(type) ?? type}`;
      return `${number}:${name}${typeText}${suffix}`;
    })
    .join(' ');
}

// Most messages are the same in all versions of a group. They share a name until a difference in their fields tells them apart.
let names = new Map([...reachable].sort().map((full) => [full, bareName(full)]));
for (let count = 0; count !== new Set(names.values()).size;) {
  count = new Set(names.values()).size;
  const variants = new Map();
  const nameOf = (full) => {
    const [bare, text] = [bareName(full), textOf(full, names)];
    variants.set(bare, [...new Set([...(variants.get(bare) ?? []), text])]);
    const position = variants.get(bare).indexOf(text);
    return position === 0 ? bare : `${bare}_${position + 1}`;
  };
  names = new Map([...names.keys()].map((full) => [full, nameOf(full)]));
}

const table = (entries) =>
  [...new Set(entries.map(([name, text]) => `  '${name}': '${text}',\n`))].sort().join('');

writeFileSync(
  new URL('../src/kubernetes/generated-schema.ts', import.meta.url),
  `// Generated by scripts/generate-kubernetes-schema.mjs for Kubernetes up to 1.${NEWEST.split('.')[1]}. Do not edit. schema.ts explains the notation.

export const KINDS: Readonly<Record<string, string>> = {
${table([...kinds].map(([kind, full]) => [kind, names.get(full)]))}};

export const MESSAGES: Readonly<Record<string, string>> = {
${table([...names].map(([full, name]) => [name, textOf(full, names)]))}};
`,
);
