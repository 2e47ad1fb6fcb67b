// Writes one module for each service of the .proto files. It exports the service's methods and every type that they use.
import { basename } from 'node:path';

/** The numbers of `FileDescriptorProto.service` and `ServiceDescriptorProto.method`, by which an image locates comments. */
const SERVICE_FIELD = 6;
const METHOD_FIELD = 2;

/** Returns the messages and enums by their full names, each with its name and module in ts-proto's output and the types of its fields. */
function typesOf(image) {
  const types = new Map();
  const visit = (file, path, messages = [], enums = []) => {
    for (const type of [...messages, ...enums]) {
      const names = [...path, type.name];
      types.set(`.${file.package}.${names.join('.')}`, {
        name: names.join('_'),
        module: `../${file.name.replace(/\.proto$/, '.js')}`,
        isMapEntry: type.options?.mapEntry === true,
        uses: (type.field ?? []).flatMap((field) => field.typeName ?? []),
      });
      visit(file, names, type.nestedType, type.enumType);
    }
  };
  for (const file of image.file) visit(file, [], file.messageType, file.enumType);
  return types;
}

/** Returns one `import` or `export` statement for each module that defines some of `types`. */
function statements(keyword, types) {
  return [...new Set(types.map(({ module }) => module))].map((module) => {
    const names = types.filter((type) => type.module === module).map(({ name }) => name);
    return `${keyword} { ${[...new Set(names)].sort().join(', ')} } from '${module}';`;
  });
}

function moduleOf(file, subject, types) {
  const [service] = file.service;
  const fullName = `${file.package}.${service.name}`;
  const methods = service.method.map((method, at) => {
    const path = [SERVICE_FIELD, 0, METHOD_FIELD, at].join();
    const location = file.sourceCodeInfo.location.find((each) => each.path?.join() === path);
    const [kind, type] = method.clientStreaming
      ? ['bidi', 'BidiMethod']
      : method.serverStreaming
        ? ['serverStream', 'ServerStreamMethod']
        : ['unary', 'UnaryMethod'];
    const key = method.name[0].toLowerCase() + method.name.slice(1);
    const messages = `${types.get(method.inputType).name}, ${types.get(method.outputType).name}`;
    const comment = (location.leadingComments ?? '').trim().replaceAll('\n', '');
    return {
      type,
      declaration: `  /** ${comment} */\n  readonly ${key}: ${type}<${messages}>;`,
      value: `  ${key}: method('${kind}', SERVICE_NAME, '${method.name}', ${messages}),`,
    };
  });
  const direct = service.method.flatMap(({ inputType, outputType }) => [inputType, outputType]);
  const used = new Set(direct);
  for (const name of used) for (const inner of types.get(name).uses) used.add(inner);
  const named = (names) => [...names].map((name) => types.get(name)).filter((t) => !t.isMapEntry);
  return [
    `/** Made by scripts/services.mjs of ${file.name}. */`,
    ...statements('import', named(direct)),
    `import { method } from '../../method.js';`,
    `import type { ${[...new Set(methods.map(({ type }) => type))].join(', ')} } from '../../method.js';`,
    ...statements('export', named(used)),
    `const SERVICE_NAME = '${fullName}';`,
    `/** The methods of \`${fullName}\`. */`,
    `export const ${subject}Service: {`,
    ...methods.map(({ declaration }) => declaration),
    '} = {',
    ...methods.map(({ value }) => value),
    '};\n',
  ].join('\n');
}

/** `image` is the output of `buf build` as JSON. Returns TypeScript by subject, which is the name of the service's .proto file. */
export function serviceModules(image) {
  const types = typesOf(image);
  return image.file
    .filter((file) => file.service !== undefined)
    .map((file) => {
      if (file.service.length > 1) throw new Error(`${file.name} has more than one service`);
      const subject = basename(file.name, '.proto');
      return [subject, moduleOf(file, subject, types)];
    });
}
