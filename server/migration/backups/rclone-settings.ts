/**
 * The environment for rclone. Every flag of rclone has a variable, and users may have set some for their own commands.
 * Those that say how to reach a remote apply. Those that change what a command does or prints do not.
 */

/** `*` stands for any ending. */
const IGNORED_FLAGS = [
  // What is printed.
  ...['progress*', 'dump*', 'help', 'version', 'count', 'discard', 'head', 'offset', 'separator', 'tail'],
  ...['absolute', 'csv', 'dir-slash', 'dirs-only', 'files-only', 'format', 'hash', 'recursive', 'log-file*'],
  // Which files are seen.
  ...['exclude*', 'include*', 'filter*', 'files-from*', 'hash-filter', 'delete-excluded'],
  ...['metadata-exclude*', 'metadata-include*', 'metadata-filter*'],
  ...['max-age', 'min-age', 'max-size', 'min-size', 'max-depth'],
  // What is done.
  ...['dry-run', 'interactive', 'size', 'name-transform', 'backup-dir', 'suffix*', 'compare-dest', 'copy-dest'],
  ...['error-on-no-transfer', 'max-delete*', 'rc'],
];

/** A remote's configuration can set global flags too. */
const RESET_FLAGS = { progress: 'false', dump: '', 'dry-run': 'false', interactive: 'false' };

const IGNORED = new RegExp(`^RCLONE_(?:${IGNORED_FLAGS.map(variableOf).join('|').replaceAll('*', '.*')})$`);

export function rcloneEnvironment(remote: string, given: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const [name] = remote.split(/[,:]/);
  const resets = Object.entries(RESET_FLAGS).map(([flag, value]) => [
    `RCLONE_CONFIG_${name.toUpperCase()}_GLOBAL.${variableOf(flag)}`,
    value,
  ]);
  return {
    ...Object.fromEntries(Object.entries(given).filter(([variable]) => !IGNORED.test(variable))),
    REDISCLI_AUTH: undefined,
    // An encrypted configuration would take its password from standard input, which carries the backup.
    RCLONE_ASK_PASSWORD: 'false',
    ...Object.fromEntries(resets),
  };
}

function variableOf(flag: string): string {
  return flag.toUpperCase().replaceAll('-', '_');
}
