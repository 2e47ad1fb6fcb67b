/** This file stays outside of the daemon's bundle, so that the packages of OpenTelemetry are looked for among the dependencies of this package. */
export function importPackage(name: string): Promise<unknown> {
  return import(name);
}
