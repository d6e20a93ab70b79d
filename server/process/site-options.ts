/** Derives the options for links between sites from the current settings. */
import { resolve } from 'node:path';
import { compileExactGlob } from '../../cluster/bytes/glob.js';
import type { Log } from '../../cluster/ports/log.js';
import type { PeerAddress, Transport } from '../../cluster/ports/transport.js';
import type { SiteOptions } from '../../cluster/sites/site-node.js';
import { spaceOf } from '../../cluster/storage/disk/node-free-space.js';
import { type Config, WILDCARDS } from '../config/config.js';
import { parseLinkAddress } from '../config/option-groups/sites.js';
import type { Settings } from '../config/settings.js';
import { linkSecrets } from './secret-file.js';

const RETAINED_DISK_SHARE = 0.1;

/**
 * A node without link options needs these too, because other nodes may link its site. Rejects with `ConfigError` if the
 * secret file is unusable.
 */
export async function siteOptionsOf(settings: Settings, transport: Transport, log: Log): Promise<SiteOptions> {
  const { databases, dir, linkBind, linkLogBytes, linkPort, linkSecretFile, peerBind, siteName } = settings.config;
  const secrets = linkSecretFile === '' ? undefined : linkSecrets(resolve(dir, linkSecretFile), log);
  const defaultRetainBytes = await diskShare(dir);
  let channels = settings.config.linkChannels.map(compileExactGlob);
  settings.onChange(({ linkChannels }) => {
    channels = linkChannels.map(compileExactGlob);
  });
  return {
    name: siteName,
    listen: linkPort === 0 ? undefined : { host: linkBind || peerBind, port: linkPort },
    transport,
    logBytesMax: linkLogBytes,
    databaseCount: databases,
    get address() {
      return advertisedAddress(settings.config);
    },
    get secrets() {
      return secrets?.() ?? [];
    },
    get retainBytesMax() {
      return settings.config.linkRetainBytes || defaultRetainBytes;
    },
    isLinkedChannel: (channel) => channels.some((matches) => matches(channel.toString('latin1'))),
  };
}

function advertisedAddress({ announceHost, linkAddress, linkBind, linkPort }: Config): PeerAddress | undefined {
  if (linkAddress !== '') return parseLinkAddress(linkAddress);
  const host = linkBind === '' || WILDCARDS.has(linkBind) ? announceHost : linkBind;
  return linkPort === 0 ? undefined : { host, port: linkPort };
}

/** A disk of unknown size sets no limit, because reaching the limit removes a site. */
async function diskShare(dir: string): Promise<number> {
  const space = await spaceOf(dir)().catch(() => undefined);
  return Math.floor((space?.allBytes ?? 0) * RETAINED_DISK_SHARE) || Number.MAX_SAFE_INTEGER;
}
