/** Defines the two symbols that the client needs and that Safari lacks. It must be imported before the client. */
for (const name of ['dispose', 'asyncDispose']) {
  if (!(name in Symbol)) Object.defineProperty(Symbol, name, { value: Symbol(name) });
}
