/** The same as `engines` in `package.json`, which npm only warns about. */
const MAJOR_MIN = 26;

export const NODE_REQUIREMENT = `Node.js ${MAJOR_MIN} or later`;

/** @param version in the form of `process.version` */
export function isSupportedNode(version: string): boolean {
  return Number.parseInt(version.slice(1), 10) >= MAJOR_MIN;
}
