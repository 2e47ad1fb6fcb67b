// Names the functions of a bundle, so that a list of them stays useful while the code changes.
import { parseAst } from 'rolldown/parseAst';

const FUNCTIONS = ['FunctionDeclaration', 'FunctionExpression', 'ArrowFunctionExpression'];

/** Returns the name that a declaration, an assignment or a property gives to what it contains, without the bundler's suffix. */
function nameOf(node) {
  const target = node.type === 'AssignmentExpression' ? node.left : (node.id ?? node.key);
  return (target?.name ?? target?.property?.name)?.replace(/\$\d+$/, '');
}

/**
 * Returns each function of a script with the offset of its end. A name looks like `Wal.append`. An anonymous function has the name of the
 * function around it.
 * @returns {{ name: string, end: number }[]}
 */
export function functionsOf(source) {
  const functions = [];
  const visit = (node, outer) => {
    const own = nameOf(node);
    const name = own === undefined || outer.endsWith(`.${own}`) ? outer : `${outer}.${own}`;
    if (FUNCTIONS.includes(node.type)) functions.push({ name: name.slice(1), end: node.end });
    for (const key in node) {
      if (typeof node[key] === 'object' && node[key] !== null) visit(node[key], name);
    }
  };
  visit(parseAst(source), '');
  return functions;
}
