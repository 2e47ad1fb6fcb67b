/** Finds ZooKeeper, which is optional. */
import { existsSync, readdirSync } from 'node:fs';

export interface Installation {
  readonly jarsDir: string;
  readonly version: string;
}

/** Returns the installation, or one line that says what is missing. */
export function findZooKeeper(jarsDir: string, hasJava: boolean): Installation | string {
  if (!hasJava) return 'Java is not installed';
  const version = (existsSync(jarsDir) ? readdirSync(jarsDir) : [])
    .map((name) => /^zookeeper-(3\.10\.\d+)\.jar$/.exec(name)?.[1])
    .find((found) => found !== undefined);
  if (version !== undefined) return { jarsDir, version };
  return `the jars of ZooKeeper 3.10 are not in ${jarsDir}; \`mvn -f bench/zookeeper/pom.xml dependency:copy-dependencies -DoutputDirectory=${jarsDir}\` fetches them`;
}
