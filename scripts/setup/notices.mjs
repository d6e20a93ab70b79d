/** Collects the licences of the third-party code that the package contains. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { ROOT, SetupError } from './project.mjs';

/** Standard licence texts, named by their SPDX identifiers. */
const LICENSES = join(ROOT, 'scripts', 'setup', 'licenses');
/** For each package, the code of other projects that it contains without their licence files. */
const INLINED = JSON.parse(readFileSync(join(LICENSES, 'inlined.json'), 'utf8'));
const LEGAL_FILE = /^(?:licen[cs]e|copying|notice)/i;
const PACKAGE_DIR = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/;
const INTRODUCTION =
  'Cartwheel contains the following third-party software. The standard licences that the entries name are at the end.';
const SEPARATOR = `\n\n${'='.repeat(80)}\n`;

/** Returns the notices of all packages to which `files` belong. Throws a `SetupError` if a licence is unknown. */
export function noticesOf(files) {
  const dirs = new Set(files.flatMap((file) => PACKAGE_DIR.exec(relative(ROOT, file)) ?? []));
  const entries = [...dirs].sort().flatMap((dir) => entriesOf(join(ROOT, dir)));
  const notices = entries.map(({ title, license, text }) => `${title}\nLicense: ${license}\n\n${text}`);
  const licenses = [...new Set(entries.map(({ license }) => license))]
    .filter((license) => existsSync(standardPath(license)))
    .map((license) => `The ${license} license\n\n${readFileSync(standardPath(license), 'utf8')}`);
  return `${[INTRODUCTION, ...notices, ...licenses].map((text) => text.trimEnd()).join(SEPARATOR)}\n`;
}

function entriesOf(dir) {
  const { name, version, license, author } = JSON.parse(readFileSync(join(dir, 'package.json'), 'utf8'));
  const title = `${name} ${version}`;
  const texts = readdirSync(dir, { withFileTypes: true })
    .filter((entry) => entry.isFile() && LEGAL_FILE.test(entry.name))
    .map((entry) => readFileSync(join(dir, entry.name), 'utf8'));
  const own =
    texts.length > 0
      ? { title, license, text: texts.join('\n') }
      : standardEntry(title, license, author?.name ?? author ?? `the authors of ${name}`);
  const inlined = (INLINED[name] ?? []).map((part) =>
    standardEntry(`${part.name}, in ${name}`, part.license, part.copyright),
  );
  return [own, ...inlined];
}

function standardEntry(title, license, copyright) {
  if (!existsSync(standardPath(license))) {
    throw new SetupError(`${title} has no licence file, and ${relative(ROOT, standardPath(license))} does not exist.`);
  }
  return { title, license, text: `Copyright (c) ${copyright}` };
}

function standardPath(license) {
  return join(LICENSES, `${license}.txt`);
}
