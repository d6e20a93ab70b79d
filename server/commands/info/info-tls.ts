/** `INFO tls`: which connections are encrypted, the certificates in use, and handshake failure counts. */

import type { CertificateInfo } from '../../net/tls/credentials.js';
import { daysLeft } from '../../net/tls/expiry-monitor.js';
import type { Server } from '../server.js';
import type { InfoField, InfoSection } from './info-section.js';

const MS_PER_S = 1000;

function tlsFields(server: Server): InfoField[] {
  const { security, config, clock } = server;
  const { clients, peers, links } = security.certificates;
  const nowMs = clock.nowMs();
  const linkFields: InfoField[] = [
    ['tls_link_handshakes', security.links.admitted],
    ['tls_link_handshakes_failed', security.links.refused],
    ['tls_link_handshakes_pending', security.links.pending],
  ];
  return [
    ['tls_port', config.tlsPort],
    ['tls_cluster', config.tlsCluster],
    ['tls_auth_clients', config.tlsAuthClients],
    ['tls_connected_clients', server.clientSurvey.totals().secure],
    ['tls_handshakes', security.clients.admitted],
    ['tls_handshakes_failed', security.clients.refused],
    ['tls_handshakes_pending', security.clients.pending],
    ['tls_cluster_handshakes', security.peers.admitted],
    ['tls_cluster_handshakes_failed', security.peers.refused],
    ['tls_cluster_handshakes_pending', security.peers.pending],
    ['tls_cluster_plaintext_links', security.plaintextLinks],
    ['tls_reloads', security.reloads],
    ['tls_reloads_failed', security.failedReloads],
    ...certificateFields('tls_certificate', clients, nowMs),
    ...certificateFields('tls_cluster_certificate', peers, nowMs),
    ...certificateFields('tls_link_certificate', links, nowMs),
    ...(links === undefined ? [] : linkFields),
  ];
}

function certificateFields(name: string, certificate: CertificateInfo | undefined, nowMs: number): InfoField[] {
  if (certificate === undefined) return [];
  return [
    [`${name}_subject`, certificate.subject],
    [`${name}_sha256`, certificate.fingerprint],
    [`${name}_not_after`, Math.trunc(certificate.notAfterMs / MS_PER_S)],
    [`${name}_days_left`, daysLeft(certificate, nowMs)],
  ];
}

export const tlsSection: InfoSection = { name: 'tls', isDefault: true, fields: tlsFields };
