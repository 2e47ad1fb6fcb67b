/**
 * Goal: rewording a message cannot change a retry or a hint. Method: find in the syntax tree of the product's source every comparison of an
 * error's text with words that the source spells out, and allow it only in the table of wire errors and in the files that are listed here.
 */
import ts from 'typescript';
import { expect, it } from 'vitest';
import { placeOf, readPackages, readSources, walk, type SourceFile } from './workspace.js';

/** The table of the texts that cross the wire, with its parts for messages that have parameters. */
const TABLE = /^proto\/src\/(errors|quota-errors|idempotency|go-error-text)\.ts$/;

/** The simulator is a test. It reads what the product prints, as a user would. */
const SIMULATOR = ['tests/simulator'];

/** The files that may match a text, and whose text it is. */
const ALLOWED: Readonly<Record<string, string>> = {
  // These third parties give no code that is specific enough.
  'packages/age/src/identities.ts': 'age-encryption',
  'packages/backup/src/status.ts': 'Node, whose ENOSPC a wrapping error keeps only in its text',
  'packages/backup/src/target/s3-connection.ts': 'the AWS SDK',
  'packages/client/src/transport/grpc-js.ts': 'grpc-js',
  'packages/ctl/src/doctor/gather/target.ts': 'OpenSSL',
  'packages/engine/src/engines.ts': 'the loader of a native module',
  'packages/engine/src/errors.ts': 'RocksDB and LevelDB',
  'packages/rpc/src/client/connection-error.ts': 'OpenSSL',
  'packages/rpc/src/client/tls-problem.ts': 'OpenSSL',
  'packages/rpc/src/tls/handshake.ts': 'OpenSSL',
  'packages/server/src/join/peer-checks.ts': "Node and OpenSSL, and Go's prefixes for TLS",
  'packages/server/src/peers/certificate-refusal.ts': 'OpenSSL',
  'packages/server/src/tls/tls-acceptor.ts': 'OpenSSL',
  'packages/server/src/transport/grpc-js-status.ts': 'grpc-js',
  'apps/etcdutl/src/cluster/machine/check-settings.ts': 'the AWS SDK',
  'apps/etcdutl/src/cluster/machine/server/folders.ts': 'a child process of Node',
  'apps/etcdutl/src/cluster/model/description.ts': 'JSON.parse',
  'apps/etcdutl/src/cluster/remote/programs.ts': 'tar and gzip',
  'apps/etcdutl/src/cluster/remote/ssh.ts': 'sudo',
  'apps/etcdutl/src/unpack.ts': 'zlib',
  // These texts are etcd's or ours.
  'packages/embedded/src/host/transport.ts':
    "etcd's `no leader`; the package does not depend on @kv/proto",
  'packages/server/src/peers/link-failure.ts':
    "Go's words for TLS, by the constants that their writers use",
  'packages/server/src/tls/revocation-guard.ts': "etcd's text, which the same file writes",
  'apps/etcdutl/src/cluster/remote/agent-call.ts': "kvutl's refusal of a command that it lacks",
  'packages/ctl/src/namespace/report.ts':
    'the grammar of a sentence, which it puts into the plural',
};

const TEXT_NAME =
  /^(message|details|cancelReason|reason|error|errors|problem|refusal|failure|stderr|why)$/;
/** The other names also stand for codes, such as a `reason` whose type is a union of literals. */
const MESSAGE_NAME = /^(message|details|cancelReason)$/;
const CONSTANT_NAME = /^[A-Z][A-Z\d_]+$/;
const SEARCH = /^(includes|startsWith|endsWith|indexOf|lastIndexOf|match|matchAll|search)$/;
const TRANSFORM = /^(toLowerCase|toUpperCase|trim\w*|slice|replace|replaceAll|toString)$/;
const EQUALITY = [
  ts.SyntaxKind.EqualsEqualsEqualsToken,
  ts.SyntaxKind.ExclamationEqualsEqualsToken,
];

/** Returns the places where a file matches the text of an error. It follows local variables by name, and knows no types. */
function matchesIn(file: SourceFile): string[] {
  const values = new Map<string, ts.Expression>();
  walk(file, (node) => {
    if (ts.isVariableDeclaration(node) && ts.isIdentifier(node.name) && node.initializer)
      values.set(node.name.text, node.initializer);
  });

  const isText = (node: ts.Node | undefined, name: RegExp, depth = 0): boolean => {
    if (node === undefined || depth > 4) return false;
    const inner = (each: ts.Node | undefined): boolean => isText(each, name, depth + 1);
    if (ts.isIdentifier(node)) return name.test(node.text) || inner(values.get(node.text));
    if (ts.isPropertyAccessExpression(node)) return name.test(node.name.text);
    if (ts.isParenthesizedExpression(node)) return inner(node.expression);
    if (ts.isBinaryExpression(node)) return inner(node.left) || inner(node.right);
    if (ts.isConditionalExpression(node)) return inner(node.whenTrue) || inner(node.whenFalse);
    if (ts.isTemplateExpression(node)) return node.templateSpans.some((s) => inner(s.expression));
    if (!ts.isCallExpression(node)) return false;
    const { expression: callee } = node;
    if (ts.isIdentifier(callee)) return callee.text === 'String' && inner(node.arguments[0]);
    const isTransform = ts.isPropertyAccessExpression(callee) && TRANSFORM.test(callee.name.text);
    return isTransform && inner(callee.expression);
  };

  const resolved = (node: ts.Node): ts.Node =>
    (ts.isIdentifier(node) ? values.get(node.text) : undefined) ?? node;
  const isLiteral = (node: ts.Node): boolean =>
    (ts.isStringLiteralLike(node) && /\w/.test(node.text)) ||
    ts.isTemplateExpression(node) ||
    ts.isRegularExpressionLiteral(node);
  const isConstant = (node: ts.Node): boolean =>
    ts.isIdentifier(node) && CONSTANT_NAME.test(node.text);

  const isEqualToWords = (text: ts.Node, words: ts.Node): boolean =>
    isText(text, MESSAGE_NAME) &&
    isLiteral(resolved(words)) &&
    resolved(words).getText(file.syntax).includes(' ');

  const isMatchingCall = ({ expression, arguments: [argument] }: ts.CallExpression): boolean => {
    if (!ts.isPropertyAccessExpression(expression) || argument === undefined) return false;
    const { expression: receiver, name } = expression;
    if (name.text === 'test' || name.text === 'exec')
      return (
        isText(argument, TEXT_NAME) && /[a-z]{3}/i.test(resolved(receiver).getText(file.syntax))
      );
    const isWords = isConstant(argument) || isLiteral(resolved(argument));
    if (SEARCH.test(name.text) && isWords && isText(receiver, TEXT_NAME)) return true;
    const isList = isConstant(receiver) || ts.isArrayLiteralExpression(receiver);
    return isList && /^(has|get|includes)$/.test(name.text) && isText(argument, MESSAGE_NAME);
  };

  const isMatch = (node: ts.Node): boolean => {
    if (ts.isCallExpression(node)) return isMatchingCall(node);
    if (ts.isSwitchStatement(node)) return isText(node.expression, MESSAGE_NAME);
    if (!ts.isBinaryExpression(node) || !EQUALITY.includes(node.operatorToken.kind)) return false;
    return isEqualToWords(node.left, node.right) || isEqualToWords(node.right, node.left);
  };

  const places: string[] = [];
  walk(file, (node) => {
    if (isMatch(node)) places.push(placeOf(file, node));
  });
  return places;
}

const product = readPackages()
  .filter(({ dir }) => !SIMULATOR.includes(dir))
  .flatMap(({ dir }) => readSources(dir))
  .filter(({ path, isTest }) => !isTest && path.includes('/src/') && !TABLE.test(path));

it('decides by the text of an error only in the table and in the listed files', () => {
  const places = product.filter(({ path }) => !(path in ALLOWED)).flatMap(matchesIn);
  expect(places, 'give the error a field, or use hasWireText of @kv/proto/errors').toEqual([]);
});

it('lists only files that match a text', () => {
  const matching = product.filter((file) => matchesIn(file).length > 0).map(({ path }) => path);
  expect(Object.keys(ALLOWED).filter((path) => !matching.includes(path))).toEqual([]);
});

const planted = (text: string): string[] =>
  matchesIn({
    ...{ path: 'planted.ts', text, lineCount: 1, isTest: false },
    syntax: ts.createSourceFile('planted.ts', text, ts.ScriptTarget.ES2022),
  });

it.each([
  "error.message.includes('this follower')",
  "message.toLowerCase().startsWith('no leader')",
  "error.details === 'etcdserver: no leader'",
  "'no leader' !== errorOf(error).message",
  '/future|compacted/.test(error.details)',
  'PATTERNS.some((pattern) => pattern.test(String(error)))',
  "const text = `${url}: ${error.message}`; text.endsWith('closed')",
  "const words = 'no leader'; failure.reason.includes(words)",
  'error.message.includes(NO_LEADER)',
  'RENEWABLE.has(error.details)',
  "switch (error.message) { case 'no leader': }",
])('finds the planted match %s', (text) => {
  expect(planted(text)).toEqual(['planted.ts:1']);
});

it.each([
  "error.code === 'noLeader' || error.reason === 'noConnection'",
  "hasWireText(error.message, 'steppedAside')",
  "findWireErrorKey(error.message) === 'noLeader'",
  'error.message === idempotencyErrors.reused.message',
  "error.message === '' || error.message !== lastMessage",
  "path.startsWith('/v3/')",
])('allows %s', (text) => {
  expect(planted(text)).toEqual([]);
});
